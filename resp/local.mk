# Floor 1: RESP2/RESP3: requests are read, replies written. Uses base/.

noinst_LIBRARIES += resp/libresp.a
resp_libresp_a_SOURCES = \
	resp/ahead.c resp/ahead.h \
	resp/command.c resp/command.h \
	resp/double_text.c resp/double_text.h \
	resp/info_text.c resp/info_text.h \
	resp/scan.h \
	resp/slice.h \
	resp/words.c resp/words.h \
	resp/writer.c resp/writer.h

# What reads replies: tests and the load generator do.
check_LIBRARIES += tests/lib/libreader.a
tests_lib_libreader_a_SOURCES = tests/lib/reader.c tests/lib/reader.h
READER = tests/lib/libreader.a
if FUZZERS_ENABLED
tests/lib/reader.o: AM_CFLAGS += $(FUZZ_CFLAGS)
endif

QUICK_TESTS += tests/unit/resp/check_resp_ahead
tests_unit_resp_check_resp_ahead_LDADD = $(TEST_LIBS) $(UP_TO_RESP)

QUICK_TESTS += tests/unit/resp/check_resp_words
tests_unit_resp_check_resp_words_SOURCES = tests/unit/resp/check_resp_words.c $(RESP_SHOW)
tests_unit_resp_check_resp_words_LDADD = $(READER) $(TEST_LIBS) $(UP_TO_RESP)
tests_unit_resp_check_resp_words_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/resp/check_resp_command
tests_unit_resp_check_resp_command_SOURCES = tests/unit/resp/check_resp_command.c $(RESP_SHOW)
tests_unit_resp_check_resp_command_LDADD = $(READER) $(TEST_LIBS) $(UP_TO_RESP)
tests_unit_resp_check_resp_command_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/resp/check_resp_reader
tests_unit_resp_check_resp_reader_SOURCES = tests/unit/resp/check_resp_reader.c $(RESP_SHOW)
tests_unit_resp_check_resp_reader_LDADD = $(READER) $(TEST_LIBS) $(UP_TO_RESP)
tests_unit_resp_check_resp_reader_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/resp/check_resp_writer
tests_unit_resp_check_resp_writer_SOURCES = tests/unit/resp/check_resp_writer.c $(RESP_SHOW)
tests_unit_resp_check_resp_writer_LDADD = $(READER) $(TEST_LIBS) $(UP_TO_RESP)
tests_unit_resp_check_resp_writer_LDFLAGS = $(OOM_LDFLAGS)

RESP_SHOW = tests/unit/resp_show.c tests/unit/resp_show.h

EXTRA_PROGRAMS += tests/fuzz/fuzz_resp_command
tests_fuzz_fuzz_resp_command_LDADD = $(UP_TO_RESP)
tests_fuzz_fuzz_resp_command_LDFLAGS = $(FUZZ_LDFLAGS)

EXTRA_PROGRAMS += tests/fuzz/fuzz_resp_reader
tests_fuzz_fuzz_resp_reader_LDADD = $(READER) $(UP_TO_RESP)
tests_fuzz_fuzz_resp_reader_LDFLAGS = $(FUZZ_LDFLAGS)

EXTRA_DIST += \
	tests/fuzz/corpus/fuzz_resp_command/bad_length \
	tests/fuzz/corpus/fuzz_resp_command/bad_marker \
	tests/fuzz/corpus/fuzz_resp_command/inline \
	tests/fuzz/corpus/fuzz_resp_command/multibulk \
	tests/fuzz/corpus/fuzz_resp_command/peer \
	tests/fuzz/corpus/fuzz_resp_command/unauthenticated \
	tests/fuzz/corpus/fuzz_resp_reader/attribute \
	tests/fuzz/corpus/fuzz_resp_reader/deep \
	tests/fuzz/corpus/fuzz_resp_reader/resp2 \
	tests/fuzz/corpus/fuzz_resp_reader/resp3 \
	tests/fuzz/corpus/fuzz_resp_reader/streamed
