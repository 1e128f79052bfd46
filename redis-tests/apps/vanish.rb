# A Sidekiq worker for vanish.py, which adds its own jobs. usage: SENTINELS='HOST...' sidekiq -r ./vanish.rb
require "sidekiq"

$stdout.sync = true
nodes = ENV["SENTINELS"].split.map { |host| { host: host, port: 7101 } }

class Report
  include Sidekiq::Worker

  def perform(began)
    $stdout.write("done #{began}\n")
  end
end

Sidekiq.configure_server do |config|
  config.redis = { url: "redis://mymaster", sentinels: nodes, role: :master, network_timeout: 1 }
  config.logger.level = Logger::FATAL
  config.on(:startup) do
    Thread.new do
      loop do
        sleep 0.1
        Report.perform_async(Time.now.to_f)
      rescue Redis::BaseConnectionError
        next
      end
    end
  end
end
