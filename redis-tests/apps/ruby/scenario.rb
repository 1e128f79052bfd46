# What every scenario in this folder shares. Run one with: ruby NAME.rb HOST PORT DATABASE
require "timeout"

HOST = ARGV[0] || "127.0.0.1"
PORT = (ARGV[1] || 6379).to_i
REDIS = "redis://#{HOST}:#{PORT}/#{ARGV[2] || 0}"
NAME = File.basename($PROGRAM_NAME, ".rb")
# The names of all keys begin with it, where the package allows that. It has no hash tag.
UNIQUE = "#{NAME}-#{Process.pid}-#{Time.now.to_i}"

# Runs a scenario, prints "ok NAME" or "FAIL NAME: reason", and ends the process.
def scenario(&body)
  Timeout.timeout(30, &body)
  puts "ok #{NAME}"
  $stdout.flush
  exit!(0)
rescue Exception => error # rubocop:disable Lint/RescueException
  line = error.backtrace&.find { |l| l.include?("#{NAME}.rb") }.to_s[/:(\d+)/, 1] || "?"
  puts "FAIL #{NAME}: #{error.class}: #{error.message}".gsub(/\s+/, " ")[0, 250] + " (line #{line})"
  $stdout.flush
  exit!(1)
end

def same(expected, found)
  raise "expected #{expected.inspect}, found #{found.inspect}" unless expected == found
end

def eventually(what)
  400.times { return if yield; sleep 0.05 }
  raise "timed out waiting until #{what}"
end
