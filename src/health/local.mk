# The table of problems, and the rules that find them. The server and the tools share it.

noinst_LIBRARIES += src/health/libhealth.a
src_health_libhealth_a_SOURCES = \
	src/health/diagnosis.c src/health/diagnosis.h \
	src/health/problems.c src/health/problems.h \
	src/health/rehearsals.c src/health/rehearsals.h \
	src/health/report.c src/health/report.h \
	src/health/spread_text.c src/health/spread_text.h

check_PROGRAMS += tests/unit/health/check_diagnosis
tests_unit_health_check_diagnosis_LDADD = $(TEST_LIBS) src/health/libhealth.a $(UP_TO_VALUES)
