# redynamo-tools: a file for each subcommand.

bin_PROGRAMS += src/redynamo-tools
src_redynamo_tools_SOURCES = src/redynamo-tools.c src/tools/tool.h \
	src/tools/connection.c src/tools/connection.h \
	src/tools/tool_convert.c
src_redynamo_tools_LDADD = $(UP_TO_STORE) $(SSL_LIBS)
src_redynamo_tools_LDFLAGS = $(LTO_LDFLAGS)

# The sqlite engine through the sqlite3 shell, and redynamo-tools convert.
check_PROGRAMS += redis-tests/check_sqlite
redis_tests_check_sqlite_LDADD = $(REDIS_TEST_LIBS)
