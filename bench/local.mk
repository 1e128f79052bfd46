# Benchmarks: built by "make bench", never part of make check but for the tests of their parts,
# bench/regress and bench/growth.

# The load generator's parts, and what the tests of them need.
check_LIBRARIES += bench/libbench.a
bench_libbench_a_SOURCES = \
	bench/generator/histogram.c bench/generator/histogram.h \
	bench/generator/keys.c bench/generator/keys.h \
	bench/generator/values.c bench/generator/values.h \
	bench/generator/load_batch.c bench/generator/load_batch.h \
	bench/generator/load_conf.c bench/generator/load_conf.h \
	bench/generator/load_dial.c bench/generator/load_dial.h \
	bench/generator/load_run.c bench/generator/load_run.h \
	bench/generator/replies.c bench/generator/replies.h

BENCH_LIBS = bench/libbench.a $(READER) src/net/libnet.a $(UP_TO_RESP) $(URING_LIBS) -lm

EXTRA_PROGRAMS += bench/store bench/load bench/limits
bench_store_SOURCES = bench/store.c
bench_store_LDADD = $(UP_TO_STORE) -lm
bench_load_SOURCES = bench/generator/load.c
bench_load_LDADD = $(BENCH_LIBS)

bench_limits_SOURCES = bench/limits.c bench/echo.c bench/echo.h
bench_limits_LDADD = $(BENCH_LIBS)

RIG_FILES = bench/rig.c bench/rig.h bench/stepped_clock.c bench/stepped_clock.h

# Instruction counts of the hot paths, compared with committed ones. Sanitized they would say nothing.
EXTRA_PROGRAMS += bench/hotpath
bench_hotpath_SOURCES = bench/hotpath.c $(RIG_FILES)
bench_hotpath_LDFLAGS = $(LTO_LDFLAGS) -Wl,--wrap=timerfd_settime
bench_hotpath_LDADD = bench/libbench.a $(UP_TO_SERVER) $(JEMALLOC_LIBS)
if PLAIN
check_DATA += bench/hotpath
TESTS += bench/regress
endif
dist_check_SCRIPTS += bench/regress
EXTRA_DIST += bench/instructions.txt

# Whether a command costs more as its key grows.
EXTRA_PROGRAMS += bench/meter
bench_meter_SOURCES = bench/meter.c $(RIG_FILES)
bench_meter_LDFLAGS = -Wl,--wrap=timerfd_settime -Wl,--wrap=collection_read
bench_meter_LDADD = bench/libbench.a $(UP_TO_SERVER) $(JEMALLOC_LIBS)
if PLAIN
check_DATA += bench/meter
TESTS += bench/growth
endif
dist_check_SCRIPTS += bench/growth
EXTRA_DIST += bench/growth.txt

# After "all", which has a make of its own: side by side the two would compile the same files.
bench: all
	$(MAKE) $(AM_MAKEFLAGS) bench/store bench/load bench/limits
.PHONY: bench
EXTRA_DIST += bench/chores bench/collections bench/cpu bench/figures bench/large-keys bench/queue bench/recovery bench/regions bench/room bench/sizes bench/spread bench/stalls bench/run bench/peers bench/lib

check_PROGRAMS += \
	tests/unit/bench/check_bench_histogram \
	tests/unit/bench/check_bench_keys \
	tests/unit/bench/check_bench_load
tests_unit_bench_check_bench_histogram_LDADD = $(TEST_LIBS) $(BENCH_LIBS)
tests_unit_bench_check_bench_keys_LDADD = $(TEST_LIBS) $(BENCH_LIBS)
tests_unit_bench_check_bench_load_LDADD = $(TEST_LIBS) $(BENCH_LIBS)

# The program against servers. It is a test from outside, so that it lies with those.
check_PROGRAMS += redis-tests/connections/check_load
redis_tests_connections_check_load_LDADD = $(REDIS_TEST_LIBS)
EXTRA_redis_tests_connections_check_load_DEPENDENCIES = bench/load
