# compat: reads what release 0.2.0 has stored of collections, and converts it.
# Its subfolders are in the libraries of the floors that they belong to (scripts/tidy).

noinst_LIBRARIES += compat/libcompat.a
compat_libcompat_a_SOURCES = \
	compat/compat.c compat/compat.h \
	compat/conversion.c compat/conversion.h \
	compat/conversion_write.c \
	compat/hidden.h \
	compat/old_packed.c compat/old_packed.h \
	compat/old_counter.c compat/old_counter.h \
	compat/old_patch.c compat/old_patch.h \
	compat/old_row.c compat/old_row.h \
	compat/old_format.h \
	compat/page.c compat/page.h \
	compat/page_key.c compat/page_key.h \
	compat/translate.c compat/translate.h

SHOWN_TEXT = tests/unit/shown_text.c tests/unit/shown_text.h

dist_check_SCRIPTS += tests/models/conversion.py
if PLAIN
TESTS += tests/models/conversion.py
endif

QUICK_TESTS += tests/unit/compat/check_old_rows
tests_unit_compat_check_old_rows_SOURCES = tests/unit/compat/check_old_rows.c $(SHOWN_TEXT)
tests_unit_compat_check_old_rows_LDADD = $(TEST_LIBS) $(UP_TO_VALUES)
tests_unit_compat_check_old_rows_LDFLAGS = $(OOM_LDFLAGS)
EXTRA_DIST += tests/unit/old_rows.txt

EXTRA_PROGRAMS += tests/fuzz/fuzz_old_row
tests_fuzz_fuzz_old_row_LDADD = $(UP_TO_VALUES)
tests_fuzz_fuzz_old_row_LDFLAGS = $(FUZZ_LDFLAGS)
EXTRA_DIST += \
	tests/fuzz/corpus/fuzz_old_row/markers \
	tests/fuzz/corpus/fuzz_old_row/counters \
	tests/fuzz/corpus/fuzz_old_row/kinds \
	tests/fuzz/corpus/fuzz_old_row/layers \
	tests/fuzz/corpus/fuzz_old_row/patch
