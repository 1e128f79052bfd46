# Floor 5: the programs. Flags, signals, wiring; no logic.

bin_PROGRAMS += src/redynamo-server
nodist_src_redynamo_server_SOURCES = src/commit.c
src_redynamo_server_SOURCES = src/redynamo-server.c src/commit.h src/server/clients/opening.c src/server/clients/opening.h
src_redynamo_server_LDADD = $(UP_TO_SERVER) $(JEMALLOC_LIBS)
src_redynamo_server_LDFLAGS = $(LTO_LDFLAGS)
QUICK_SCRIPT_TESTS += tests/linked
dist_check_SCRIPTS += tests/linked

# The commit, for INFO. The file is written only when it changes. A tarball has the commit in scripts/COMMIT.
EXTRA_DIST += .gitattributes scripts/COMMIT scripts/commit
CLEANFILES += src/commit.c
TESTS += tests/commit
dist_check_SCRIPTS += tests/commit
.PHONY: look-at-commit
src/commit.c: look-at-commit
	@$(MKDIR_P) $(@D) && text="const char commit_name[] = \"$$($(srcdir)/scripts/commit)\";" && \
	    { grep -qsxF "$$text" $@ || printf '#include "commit.h"\n%s\n' "$$text" >$@; }
dist-hook:
	rm -f $(distdir)/scripts/COMMIT && $(srcdir)/scripts/commit >$(distdir)/scripts/COMMIT

# The sample goes to the documents: an installation never touches anybody's configuration.
dist_doc_DATA = redynamo.conf

# What the server makes of configuration files, seen from outside.
check_PROGRAMS += redis-tests/server/check_saved_config
redis_tests_server_check_saved_config_LDADD = $(REDIS_TEST_LIBS)

# Guards that are open, who runs into them, and who may read what a node writes.
QUICK_TESTS += redis-tests/server/check_guards
redis_tests_server_check_guards_LDADD = $(REDIS_TEST_LIBS)

# What the logs of healthy nodes say.
check_PROGRAMS += redis-tests/server/check_log_lines
redis_tests_server_check_log_lines_LDADD = $(REDIS_TEST_LIBS)

# Each setting that can be changed takes effect.
check_PROGRAMS += redis-tests/server/check_settings
redis_tests_server_check_settings_LDADD = $(REDIS_TEST_LIBS)
