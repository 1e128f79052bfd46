/* The databases of a cluster, joined from what each member lists in INFO databases. */
#ifndef RD_TOOLS_STATUS_REPORT_DATABASES_H
#define RD_TOOLS_STATUS_REPORT_DATABASES_H

#include "tools/status/cluster_report.h"

/* Prints a table with a row for each database in use, and an empty line; nothing if there is
 * none. */
void report_databases_print(const struct cluster_report *report);

/* Prints the same as the items of a JSON array. */
void report_databases_print_json(const struct cluster_report *report);

/* Likewise the objects of the array "rehearsal". */
void report_databases_print_rehearsals(const struct cluster_report *report);

/* Prints `before`, and a text of a report as a string of JSON. It has no control characters. */
void report_print_string(const char *before, const char *text);

/* True if a member is about to replace sizes that are older than `age_ms`, and all that were asked
 * have answered, so that asking again is quick. */
bool report_databases_are_pending(const struct cluster_report *report, int64_t age_ms);

#endif
