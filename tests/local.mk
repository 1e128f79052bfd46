# Tests: what is shared by all. Each test is declared in the local.mk of the floor it tests.
#
# A unit test of module resp/writer is tests/unit/resp/check_writer.c, one program with its own main, and
# three lines in resp/local.mk (the source is found by the program's name):
#
#   check_PROGRAMS += tests/unit/resp/check_writer
#   tests_unit_resp_check_writer_LDADD = $(TEST_LIBS) $(UP_TO_RESP)
#   tests_unit_resp_check_writer_LDFLAGS = $(OOM_LDFLAGS)      # only if it includes tests/lib/oom.h
#
# UP_TO_<FLOOR> (see Makefile.am) links that floor and those below, nothing else. A test of more files says
# so with tests_unit_resp_check_writer_SOURCES. OOM_LDFLAGS (configure.ac) sends the program's own allocations
# through tests/lib/oom.c. Data files a test reads go to EXTRA_DIST, and the test
# finds them under the environment variable TOP_SRCDIR
# (TOP_BUILDDIR: the programs). `make check` runs every check_PROGRAMS, in parallel
# with -j, and scripts/tidy; one alone: make check TESTS=tests/unit/resp/check_writer.
# A script as a test: dist_check_SCRIPTS += path/name and TESTS += path/name.
#
# A fuzzer of the same module is tests/fuzz/fuzz_writer.c with LLVMFuzzerTestOneInput and
#
#   EXTRA_PROGRAMS += tests/fuzz/fuzz_writer
#   tests_fuzz_fuzz_writer_LDADD = $(UP_TO_RESP)
#   tests_fuzz_fuzz_writer_LDFLAGS = $(FUZZ_LDFLAGS)
#
# built by `make fuzzers` after configure --enable-fuzzers CC=clang. Its seeds, if any, are files in
# tests/fuzz/corpus/fuzz_writer/, listed in EXTRA_DIST.

TEST_LIBS = tests/lib/libtest.a $(CHECK_LIBS)

check_LIBRARIES += tests/lib/libtest.a
tests_lib_libtest_a_SOURCES = \
	tests/lib/certificates.c tests/lib/certificates.h \
	tests/lib/oom.c tests/lib/oom.h \
	tests/lib/run.c tests/lib/run.h

TESTS += $(check_PROGRAMS)
dist_check_SCRIPTS += scripts/manual scripts/tidy scripts/tidy-selftest
if PLAIN
TESTS += scripts/manual
endif
EXTRA_DIST += replication/values/cargo.h scripts/tidy.allow tests/lib/make-certificates

AM_TESTS_ENVIRONMENT = \
	TOP_SRCDIR='$(abs_top_srcdir)'; export TOP_SRCDIR; \
	TOP_BUILDDIR='$(abs_top_builddir)'; export TOP_BUILDDIR; \
	CC='$(CC)'; export CC; \
	CK_DEFAULT_TIMEOUT=60; export CK_DEFAULT_TIMEOUT; \
	TIDY_CPPFLAGS='$(AM_CPPFLAGS) $(LUA_CFLAGS)'; export TIDY_CPPFLAGS; \
	TIDY_BUILD='$(abs_top_builddir)'; export TIDY_BUILD;

check_PROGRAMS += redis-tests/connections/check_large
redis_tests_connections_check_large_LDADD = $(REDIS_TEST_LIBS)
check_PROGRAMS += tests/unit/sim/check_sim_large
tests_unit_sim_check_sim_large_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
