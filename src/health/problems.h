/* The one table of what can be wrong in a cluster. `redynamo-tools status`, the status page, the
 * metric redynamo_problem, its alerts and doc/reference/problems.md are all made from it.
 *
 * To add a problem, add its code here, its row to problems.c and its rule to diagnosis.c. Then
 * UPDATE_DOCS=1 with tests/unit/health/check_diagnosis writes the manual's page again. */
#ifndef RD_HEALTH_PROBLEMS_H
#define RD_HEALTH_PROBLEMS_H

#include "base/buf.h"

enum problem_severity {
    SEVERITY_CRITICAL,  /* requests fail, or data is in danger */
    SEVERITY_ATTENTION, /* the cluster serves, but no further node should be stopped */
    SEVERITY_WARNING    /* a risk that does no harm yet: all is well nevertheless */
};

enum problem_code {
    PROBLEM_NOT_SERVING,
    PROBLEM_NO_QUORUM,
    PROBLEM_NO_MAJORITY,
    PROBLEM_SECOND_CLUSTER,
    PROBLEM_YOUNGER_CLUSTER,
    PROBLEM_OTHER_CLUSTER,
    PROBLEM_CLONE,
    PROBLEM_REGION_DOWN,
    PROBLEM_SPREAD_HELD,
    PROBLEM_MAXMEMORY_FULL,
    PROBLEM_DISK_FULL,
    PROBLEM_DISK_REJECTS_WRITES,
    PROBLEM_CORRUPT_ROWS,
    PROBLEM_CERTIFICATE_EXPIRED,
    PROBLEM_MEMBER_DOWN,
    PROBLEM_MEMBER_SUSPECT,
    PROBLEM_MEMBER_NOT_ASKED,
    PROBLEM_MEMBERS_UNREACHED,
    PROBLEM_NO_VOTE,
    PROBLEM_DISK_LOW,
    PROBLEM_DISK_ERRORS,
    PROBLEM_DISK_NOT_SYNCED,
    PROBLEM_DISK_BEHIND,
    PROBLEM_SLOW_DISK,
    PROBLEM_SLOW_NETWORK,
    PROBLEM_CLOCK_WRONG,
    PROBLEM_OUTDATED_VIEW,
    PROBLEM_MEMBER_REMOVED,
    PROBLEM_MEMBERSHIP_CHANGING,
    PROBLEM_REPLICAS_CHANGING,
    PROBLEM_PARTITIONS_MOVING,
    PROBLEM_KEYS_MOVING,
    PROBLEM_SPREAD_REFUSALS,
    PROBLEM_REPAIRING,
    PROBLEM_REGION_BEHIND,
    PROBLEM_HINTS_PENDING,
    PROBLEM_HINTS_LOST,
    PROBLEM_WEAK_QUORUM,
    PROBLEM_EMPTY_AND_ALONE,
    PROBLEM_PARTIAL_EVICTION,
    PROBLEM_UNEVEN_DATABASES,
    PROBLEM_HISTORY_STOPPED,
    PROBLEM_HISTORY_TOO_SHORT,
    PROBLEM_BACKUP_MISSED,
    PROBLEM_IMPORT_RUNNING,
    PROBLEM_STEPPED_DOWN,
    PROBLEM_NO_SECRET,
    PROBLEM_PLAIN_LINKS,
    PROBLEM_SHORT_SECRET,
    PROBLEM_CERTIFICATE_EXPIRES,
    PROBLEM_CODES
};

/* In an advice, a rule fills in the node or region that these stand for. */
#define PROBLEM_BLANK_NODE "NODE-ID"
#define PROBLEM_BLANK_REGION "REGION-NAME"

struct problem_row {
    const char *code; /* for programs: it never changes */
    enum problem_severity severity;
    const char *meaning, *advice; /* plain text, without the last full stop */
    const char *manual;           /* a page, as "operate/tls.md"; NULL: there is none */
    bool has_own_advice;          /* each finding says more exactly what to do */
};

/* The row of a code. Static. */
const struct problem_row *problem_row(enum problem_code code);

/* "critical", "attention" or "warning". Static. */
const char *problem_severity_name(enum problem_severity severity);

/* Appends the text of doc/reference/problems.md. Error: RD_ENOMEM. */
enum rd_err problems_markdown(struct buf *out);

#endif
