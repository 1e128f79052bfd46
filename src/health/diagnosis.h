/* Finds the problems (problems.h) that a report on a cluster shows. The tool and the nodes run
 * these same rules, so they agree whenever they have the same figures. */
#ifndef RD_HEALTH_DIAGNOSIS_H
#define RD_HEALTH_DIAGNOSIS_H

#include "health/problems.h"
#include "health/report.h"

#define FINDING_TEXT_BYTES 1280

/* One problem that the cluster has now. */
struct finding {
    enum problem_code code;
    char subject[REPORT_ADDRESS_BYTES]; /* a member's address, or a region; empty: the cluster */
    char text[FINDING_TEXT_BYTES];      /* what is wrong and what to do, in whole sentences */
};

struct diagnosis {
    struct finding *findings; /* owned; causes come before their effects, and warnings last */
    size_t count;
};

/* Judges a report that has at least one member. Error: RD_ENOMEM. Free with diagnosis_free. */
enum rd_err diagnosis_make(const struct cluster_report *report, struct diagnosis *out);

/* True if it is only a warning. */
bool diagnosis_is_warning(const struct finding *finding);

/* True if there is nothing but warnings. */
bool diagnosis_is_well(const struct diagnosis *diagnosis);

/* "All is well." or "Needs attention:". Static. */
const char *diagnosis_headline(const struct diagnosis *diagnosis);

/* Frees what it owns. */
void diagnosis_free(struct diagnosis *diagnosis);

#endif
