/* The rules that find problems. A rule says what is wrong; the table adds what to do. */
#include "health/diagnosis.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "replication/core/node_conf.h"
#include "replication/values/quorum_warnings.h"
#include "replication/values/ring/database_name.h"

#define LOW_RESERVES 3    /* with less free space than so many reserves the node's log warns, too */
#define UNEVEN_KEYS 1000  /* with fewer on each node it does not matter where they are */
#define LONG_HOLD_MS 1500 /* a hold that can be cancelled has been by then */
#define BEHIND_MS 10000   /* from so much on a region needs attention */
#define OLD_CUT_S 120     /* a node that has restarted may be a minute behind with it */
#define OLD_BACKUP_S 93600 /* 26 hours: a daily one has been missed */
#define SHORT_ID_HEX 8
#define DATABASE_NAMES_BYTES 256

/* An examination under way. */
struct exam {
    const struct cluster_report *report;
    const struct report_member *member; /* that is being examined */
    struct diagnosis found;
    enum rd_err err; /* the first */
};

/* ---- findings -------------------------------------------------------------------------------- */

/* Cuts off what has no room. */
__attribute__((format(printf, 2, 3))) static void append(struct finding *finding,
                                                         const char *format, ...) {
    const size_t len = strlen(finding->text);
    va_list args;
    va_start(args, format);
    (void)vsnprintf(finding->text + len, sizeof finding->text - len, format, args);
    va_end(args);
}

static void append_advice(const struct exam *exam, struct finding *finding) {
    const struct problem_row *row = problem_row(finding->code);
    const char *node = strstr(row->advice, PROBLEM_BLANK_NODE);
    const char *region = strstr(row->advice, PROBLEM_BLANK_REGION);
    if (node != NULL) {
        append(finding, ". %.*s%.*s%s", (int)(node - row->advice), row->advice, SHORT_ID_HEX,
               exam->member->id, node + strlen(PROBLEM_BLANK_NODE));
    } else if (region != NULL) {
        append(finding, ". %.*s%s%s", (int)(region - row->advice), row->advice, finding->subject,
               region + strlen(PROBLEM_BLANK_REGION));
    } else if (!row->has_own_advice) {
        append(finding, ". %s", row->advice);
    }
    if (row->manual != NULL) {
        append(finding, " (doc/%s)", row->manual);
    }
    append(finding, ".");
}

static bool is_known(const struct diagnosis *found, const struct finding *finding) {
    for (size_t i = 0; i < found->count; i++) {
        if (strcmp(found->findings[i].text, finding->text) == 0) {
            return true;
        }
    }
    return false;
}

/* What several members say alike is noted once. */
static void note(struct exam *exam, struct finding *finding) {
    struct diagnosis *found = &exam->found;
    append_advice(exam, finding);
    if (exam->err != RD_OK || is_known(found, finding)) {
        return;
    }
    struct finding *grown = realloc(found->findings, (found->count + 1) * sizeof *grown);
    if (grown == NULL) {
        exam->err = RD_ENOMEM;
        return;
    }
    found->findings = grown;
    found->findings[found->count++] = *finding;
}

/* Notes a problem of a region, or with an empty `subject` of the cluster. */
__attribute__((format(printf, 4, 5))) static void
say_of(struct exam *exam, const char *subject, enum problem_code code, const char *format, ...) {
    struct finding finding = {.code = code};
    va_list args;
    va_start(args, format);
    (void)vsnprintf(finding.text, sizeof finding.text, format, args);
    va_end(args);
    (void)snprintf(finding.subject, sizeof finding.subject, "%s", subject);
    note(exam, &finding);
}

/* Notes a problem of the member that is being examined. Its address begins the sentence. */
__attribute__((format(printf, 3, 4))) static void say(struct exam *exam, enum problem_code code,
                                                      const char *format, ...) {
    char text[FINDING_TEXT_BYTES];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    say_of(exam, exam->member->address, code, "%s %s", exam->member->address, text);
}

/* ---- what needs attention -------------------------------------------------------------------- */

static bool is_removed(const struct report_member *member) {
    return strcmp(member->status, "removed") == 0;
}

static void check_absence(struct exam *exam) {
    const struct report_member *member = exam->member;
    if (is_removed(member)) {
        return;
    }
    if (strcmp(member->state, "down") == 0) {
        say(exam, PROBLEM_MEMBER_DOWN, "is down");
    } else if (strcmp(member->state, "up") != 0) {
        say(exam, PROBLEM_MEMBER_SUSPECT, "is not responding");
    } else if (!member->answered) {
        say(exam, PROBLEM_MEMBER_NOT_ASKED, "is up, but could not be asked: %s", member->error);
    }
}

static void check_membership(struct exam *exam) {
    const struct report_member *member = exam->member;
    if (is_removed(member)) {
        say(exam, PROBLEM_MEMBER_REMOVED,
            "was removed, and the others are taking over its partitions");
    } else if (member->figures[FIGURE_DISK_BEHIND] > 0) {
        say(exam, PROBLEM_DISK_BEHIND, "has a disk that went back in time, and is catching up");
    } else if (member->answered && strcmp(member->status, "member") != 0) {
        say(exam, PROBLEM_MEMBERSHIP_CHANGING, "is %s", member->status);
    } else if (member->figures[FIGURE_TRANSFERS_IN] + member->figures[FIGURE_TRANSFERS_OUT] > 0) {
        say(exam, PROBLEM_PARTITIONS_MOVING, "has partitions to move");
    } else if (strcmp(member->recovery, "repair") == 0) {
        say(exam, PROBLEM_REPAIRING, "is repairing many keys");
    }
}

static void say_closed(struct exam *exam) {
    const char *reason = exam->member->closed_reason;
    say(exam, PROBLEM_NOT_SERVING, "serves no requests%s%s", reason[0] != 0 ? ": " : ". ",
        reason[0] != 0 ? reason : problem_row(PROBLEM_NOT_SERVING)->advice);
}

static void check_other_cluster(struct exam *exam) {
    const char *other = exam->member->other_cluster;
    const char *age = exam->member->other_cluster_age;
    if (strcmp(age, NODE_OLDER_CLUSTER) == 0) {
        say(exam, PROBLEM_SECOND_CLUSTER,
            "has founded a second cluster: its seed also names the older cluster %s. It is not "
            "ready, and serves no standalone port",
            other);
    } else if (strcmp(age, NODE_YOUNGER_CLUSTER) == 0) {
        say(exam, PROBLEM_YOUNGER_CLUSTER, "shares its seeds with a younger cluster, %s", other);
    } else if (other[0] != 0) {
        say(exam, PROBLEM_OTHER_CLUSTER, "is taken for a member by another cluster, %s", other);
    }
}

/* Writes the names of the member's failing databases of one kind. Returns how many they are. */
static uint32_t name_failing(const struct report_member *member, bool is_strict,
                             char out[DATABASE_NAMES_BYTES]) {
    struct database_set found = {0};
    for (uint32_t at = database_set_next(&member->failing, 0); at < DATABASE_MOST;
         at = database_set_next(&member->failing, at + 1)) {
        if (database_set_has(&member->strict, at) == is_strict) {
            (void)database_set_add(&found, at);
        }
    }
    database_names(&found, out, DATABASE_NAMES_BYTES);
    return found.count;
}

/* A whole database is in one partition. Further partitions hold sharded or spread keys. */
static void check_quorums(struct exam *exam) {
    const int64_t partitions = exam->member->figures[FIGURE_PARTITIONS_WITHOUT_QUORUM];
    char names[DATABASE_NAMES_BYTES];
    const uint32_t databases = name_failing(exam->member, false, names);
    if (partitions > databases) {
        say(exam, PROBLEM_NO_QUORUM,
            "has no quorum in %" PRId64 " partition%s, whose requests fail%s%s", partitions,
            partitions == 1 ? "" : "s", databases > 0 ? ". They hold database " : "", names);
    } else if (partitions > 0) {
        say(exam, PROBLEM_NO_QUORUM, "has no quorum in database %s, whose requests fail", names);
    }
}

/* A node of the last release only counts them. */
static void check_strict_majorities(struct exam *exam) {
    const int64_t count = exam->member->figures[FIGURE_STRICT_WITHOUT_MAJORITY];
    char names[DATABASE_NAMES_BYTES];
    if (name_failing(exam->member, true, names) > 0) {
        say(exam, PROBLEM_NO_MAJORITY, "has no majority in strict database %s, whose requests fail",
            names);
    } else if (count > 0) {
        say(exam, PROBLEM_NO_MAJORITY,
            "has no majority in %" PRId64 " of the strict databases, whose requests fail", count);
    }
}

static void check_service(struct exam *exam) {
    const struct report_member *member = exam->member;
    const int64_t members_up = exam->report->members[0].figures[FIGURE_MEMBERS_UP];
    const int64_t *figures = member->figures;
    check_other_cluster(exam);
    if (member->closed_reason[0] != 0 || figures[FIGURE_CLUSTER_OPEN] == 0) {
        say_closed(exam);
    } else {
        check_quorums(exam);
        check_strict_majorities(exam);
    }
    if (figures[FIGURE_MEMBERS_UP] < members_up) {
        say(exam, PROBLEM_MEMBERS_UNREACHED,
            "reaches only %" PRId64 " of the %" PRId64 " members that are up",
            figures[FIGURE_MEMBERS_UP], members_up);
    }
    if (member->refused_clone[0] != 0) {
        say(exam, PROBLEM_CLONE, "refuses a clone of node %s", member->refused_clone);
    }
    if (member->without_vote.count > 0) {
        char names[DATABASE_NAMES_BYTES];
        database_names(&member->without_vote, names, sizeof names);
        say(exam, PROBLEM_NO_VOTE, "has no vote yet in strict database %s", names);
    }
    if (member->has_certificate && member->certificate_days < 0) {
        say(exam, PROBLEM_CERTIFICATE_EXPIRED,
            "has an expired TLS certificate, so new connections fail");
    }
}

static void check_hints(struct exam *exam) {
    const int64_t hints = exam->member->figures[FIGURE_HINTS_PENDING];
    if (hints > 0) {
        say(exam, PROBLEM_HINTS_PENDING, "keeps %" PRId64 " hint%s", hints, hints == 1 ? "" : "s");
    }
}

static void check_machine(struct exam *exam) {
    const int64_t *figures = exam->member->figures;
    if (figures[FIGURE_SLOW_NETWORK] > 0) {
        say(exam, PROBLEM_SLOW_NETWORK, "has a slow network");
    }
    if (figures[FIGURE_CLOCKS_WRONG] > 0) {
        say(exam, PROBLEM_CLOCK_WRONG, "sees a clock that is a second or more off");
    }
}

static void check_storage(struct exam *exam) {
    const int64_t *figures = exam->member->figures;
    if (figures[FIGURE_DISK_FULL] > 0) {
        say(exam, PROBLEM_DISK_FULL, "has a full disk");
    } else if (figures[FIGURE_STORE_WRITABLE] == 0) {
        say(exam, PROBLEM_DISK_REJECTS_WRITES, "has a disk that rejects writes");
    } else if (figures[FIGURE_DISK_FREE_BYTES] >= 0 &&
               figures[FIGURE_DISK_FREE_BYTES] <
                   LOW_RESERVES * figures[FIGURE_DISK_RESERVE_BYTES]) {
        say(exam, PROBLEM_DISK_LOW, "is low on disk space");
    }
    if (figures[FIGURE_MARKS_PENDING] > 0) {
        say(exam, PROBLEM_DISK_NOT_SYNCED, "has not synced its disk since a member connected");
    }
    if (figures[FIGURE_SLOW_DISK] > 0) {
        say(exam, PROBLEM_SLOW_DISK, "has a slow disk");
    }
    if (exam->member->full.count > 0) {
        char names[DATABASE_NAMES_BYTES];
        database_names(&exam->member->full, names, sizeof names);
        say(exam, PROBLEM_MAXMEMORY_FULL,
            "is above the limit of database %s and has nothing to evict, so writes there get -OOM",
            names);
    } else if (figures[FIGURE_MAXMEMORY_FULL] > 0) {
        say(exam, PROBLEM_MAXMEMORY_FULL,
            "is above maxmemory and has nothing to evict, so writes get -OOM");
    }
    if (figures[FIGURE_STORE_ERRORS] > 0) {
        say(exam, PROBLEM_DISK_ERRORS, "has had %" PRId64 " disk errors since its start",
            figures[FIGURE_STORE_ERRORS]);
    }
    if (figures[FIGURE_CORRUPT_ROWS] > 0) {
        say(exam, PROBLEM_CORRUPT_ROWS, "has read damaged rows");
    }
}

static void check_silent_regions(struct exam *exam) {
    for (size_t i = 0; i < exam->report->region_count; i++) {
        const struct report_region *region = &exam->report->regions[i];
        if (region->nodes_up == 0) {
            say_of(exam, region->name, PROBLEM_REGION_DOWN, "Region %s is cut off, or down",
                   region->name);
        }
    }
}

static void check_lagging_regions(struct exam *exam) {
    for (size_t i = 0; i < exam->report->region_count; i++) {
        const struct report_region *region = &exam->report->regions[i];
        if (region->nodes_up != 0 && region->behind_ms >= BEHIND_MS) {
            say_of(exam, region->name, PROBLEM_REGION_BEHIND, "Region %s is %" PRId64 " s behind",
                   region->name, region->behind_ms / 1000);
        }
    }
}

static void check_replica_change(struct exam *exam) {
    const struct report_member *first = &exam->report->members[0];
    if (first->replicas_waits_for[0] != 0) {
        say_of(exam, "", PROBLEM_REPLICAS_CHANGING,
               "The replicas are changing to %s. Step: %s, waiting for node %.*s", first->replicas,
               first->replicas_step, SHORT_ID_HEX, first->replicas_waits_for);
    }
}

/* The member that another one names may itself wait for a third. */
static bool is_awaited(const struct cluster_report *report, const struct report_member *member) {
    const bool waits_itself =
        member->spread_waits_for[0] != 0 && strcmp(member->spread_waits_for, member->id) != 0;
    for (size_t i = 0; i < report->count && !waits_itself; i++) {
        const struct report_member *other = &report->members[i];
        if (other->figures[FIGURE_SPREAD_HELD_MS] >= LONG_HOLD_MS &&
            strcmp(other->spread_waits_for, member->id) == 0) {
            return true;
        }
    }
    return false;
}

static void check_hold(struct exam *exam) {
    if (is_awaited(exam->report, exam->member)) {
        say(exam, PROBLEM_SPREAD_HELD,
            "holds up a change of spread prefixes%s, so commands on those keys wait",
            exam->member->figures[FIGURE_HINTS_PENDING] > 0 ? " until it has delivered its hints"
                                                            : "");
    }
}

static void check_moving_keys(struct exam *exam) {
    const struct report_member *troubled = NULL;
    bool is_changing = false;
    int64_t moved = 0;
    for (size_t i = 0; i < exam->report->count; i++) {
        const struct report_member *member = &exam->report->members[i];
        const int64_t *figures = member->figures;
        is_changing |= figures[FIGURE_SPREAD_CHANGING] > 0;
        if (figures[FIGURE_SPREAD_KEYS_MOVED] > 0 && figures[FIGURE_SPREAD_HELD_MS] <= 0 &&
            cluster_report_checked(moved) >= 0) {
            moved += figures[FIGURE_SPREAD_KEYS_MOVED];
        }
        troubled = member->spread_trouble[0] != 0 ? member : troubled;
    }
    if (is_changing && troubled != NULL) {
        say_of(exam, "", PROBLEM_KEYS_MOVING,
               "Spread prefixes are changing: %" PRId64
               " keys have moved, and %s will try others again: %s",
               moved, troubled->address, troubled->spread_trouble);
    } else if (is_changing) {
        say_of(exam, "", PROBLEM_KEYS_MOVING,
               "Spread prefixes are changing: %" PRId64 " keys have moved", moved);
    }
}

static void check_spread_refusals(struct exam *exam) {
    for (size_t i = 0; i < exam->report->count; i++) {
        const char *refused = exam->report->members[i].spread_refused;
        if (refused[0] != 0) {
            say_of(exam, "", PROBLEM_SPREAD_REFUSALS,
                   "Commands fail, mostly with -CROSSSLOT, because %s is spread", refused);
        }
    }
}

/* ---- warnings -------------------------------------------------------------------------------- */

/* Each member has an R and W of its own, but most say the same. One that joins or leaves has a
 * layout that is not going to last. */
static void check_layout(struct exam *exam) {
    const struct report_member *member = exam->member;
    const size_t nodes = exam->report->count;
    const bool has_region = member->region[0] != 0;
    const int64_t replicas = has_region ? member->region_replicas : member->n;
    char text[QUORUM_WARNING_BYTES];
    if (replicas < 0 || member->r < 1 || member->w < 1 || strcmp(member->status, "member") != 0) {
        return;
    }
    const struct quorum_layout layout = {.region = has_region ? member->region : NULL,
                                         .nodes = (uint32_t)nodes,
                                         .n = (uint32_t)member->n,
                                         .replicas = (uint32_t)least((uint64_t)replicas, nodes),
                                         .r = (uint32_t)member->r,
                                         .w = (uint32_t)member->w};
    for (enum quorum_warning kind = 0; kind < QUORUM_WARNING_COUNT; kind++) {
        if (quorum_warnings_find(&layout, kind, text)) {
            say_of(exam, member->region, PROBLEM_WEAK_QUORUM, "%s", text);
        }
    }
}

/* A member's share of the partitions says little where whole databases have most of the keys. */
static void check_whole_databases(struct exam *exam) {
    int64_t fewest = INT64_MAX;
    int64_t most_keys = 0;
    int64_t sharded = 0;
    for (size_t i = 0; i < exam->report->count; i++) {
        const struct report_member *member = &exam->report->members[i];
        const int64_t whole = member->figures[FIGURE_WHOLE_KEYS];
        if (whole < 0 || strcmp(member->status, "member") != 0 ||
            member->partitions == member->figures[FIGURE_PARTITIONS]) {
            continue;
        }
        fewest = whole < fewest ? whole : fewest;
        if (whole > most_keys) {
            most_keys = whole;
            const int64_t spread = member->figures[FIGURE_SPREAD_KEYS];
            sharded = member->figures[FIGURE_SHARDED_KEYS] + (spread > 0 ? spread : 0);
        }
    }
    if (most_keys >= UNEVEN_KEYS && most_keys > sharded && fewest < most_keys / 2) {
        say_of(exam, "", PROBLEM_UNEVEN_DATABASES,
               "The nodes hold between %" PRId64 " and %" PRId64 " keys of whole databases", fewest,
               most_keys);
    }
}

/* A step-down is only a warning: the node is as safe to stop as any other, and mostly that comes
 * next. Lost hints are counted since the start, so they are named only while there are hints. */
static void check_risks(struct exam *exam) {
    const struct report_member *member = exam->member;
    const int64_t *figures = member->figures;
    const int64_t days = member->certificate_days;
    if (member->is_renewal_due && days >= 0) {
        say(exam, PROBLEM_CERTIFICATE_EXPIRES,
            "has a TLS certificate that expires within %" PRIu64 " day%s", (uint64_t)days + 1,
            days == 0 ? "" : "s");
    }
    if (figures[FIGURE_STEPPED_DOWN] > 0) {
        say(exam, PROBLEM_STEPPED_DOWN,
            "has stepped down for SENTINEL FAILOVER, so other nodes run its commands");
    }
    if (figures[FIGURE_HINTS_PENDING] > 0 &&
        (figures[FIGURE_HINTS_DROPPED] > 0 || figures[FIGURE_HINTS_REFUSED] > 0)) {
        say(exam, PROBLEM_HINTS_LOST, "has dropped or refused hints since its start");
    }
    if (member->running_import[0] != 0) {
        say_of(exam, "", PROBLEM_IMPORT_RUNNING, "An import is running: %s",
               member->running_import);
    }
}

/* A cache's settings on some nodes only are probably a mistake, and cost all nodes their keys. */
static void check_partial_eviction(struct exam *exam) {
    const struct report_member *evicting = NULL;
    const struct report_member *keeping = NULL;
    for (size_t i = 0; i < exam->report->count; i++) {
        if (exam->report->members[i].evicts) {
            evicting = &exam->report->members[i];
        } else if (exam->report->members[i].answered) {
            keeping = &exam->report->members[i];
        }
    }
    if (evicting != NULL && keeping != NULL) {
        say_of(exam, "", PROBLEM_PARTIAL_EVICTION, "%s is set to evict keys, but %s is not",
               evicting->address, keeping->address);
    }
}

/* A member that has lost its disk looks just like this until one of the others dials it. */
static void check_lone_empty_node(struct exam *exam) {
    const struct report_member *member = exam->member;
    if (exam->report->count == 1 && member->is_unfounded &&
        member->figures[FIGURE_CLUSTER_OPEN] == 1) {
        say(exam, PROBLEM_EMPTY_AND_ALONE,
            "is empty and alone, so its first write founds a new cluster");
    }
}

/* Only warnings: restarts and upgrades wait for "All is well", and do not depend on these. */
static void check_backups(struct exam *exam) {
    const struct report_backups backups = cluster_report_backups(exam->report);
    char age[REPORT_AGE_BYTES];
    if (backups.cut_age_s > OLD_CUT_S &&
        exam->report->members[0].figures[FIGURE_SPREAD_CHANGING] <= 0) {
        say_of(exam, "", PROBLEM_HISTORY_STOPPED, "The history has had no complete cut for %s",
               cluster_report_age(backups.cut_age_s, age));
    }
    if (backups.missing_s > 0) {
        say_of(exam, "", PROBLEM_HISTORY_TOO_SHORT,
               "The history has lost %s that --keep should have kept",
               cluster_report_age(backups.missing_s, age));
    }
    if (backups.backup_age_s > OLD_BACKUP_S) {
        say_of(exam, "", PROBLEM_BACKUP_MISSED, "A node has not been backed up for %s",
               cluster_report_age(backups.backup_age_s, age));
    }
}

static bool is_on_loopback(const struct report_member *member) {
    static const char *const starts[] = {"127.", "::1:", "[::1]:", "localhost:"};
    for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++) {
        if (strncmp(member->address, starts[i], strlen(starts[i])) == 0) {
            return true;
        }
    }
    return false;
}

/* Nodes on loopback without a secret are somebody's trial, and no traffic leaves the machine. */
static void check_plain_links(struct exam *exam) {
    for (size_t i = 0; i < exam->report->count; i++) {
        const struct report_member *member = &exam->report->members[i];
        const bool has_secret = strcmp(member->peer_secret, "none") != 0;
        if (member->figures[FIGURE_LINKS_UNENCRYPTED] > 0 &&
            (has_secret || !is_on_loopback(member))) {
            say_of(exam, "", has_secret ? PROBLEM_PLAIN_LINKS : PROBLEM_NO_SECRET,
                   "%s talks to other nodes in plain text", member->address);
            return;
        }
    }
}

static void check_short_secret(struct exam *exam) {
    for (size_t i = 0; i < exam->report->count; i++) {
        const struct report_member *member = &exam->report->members[i];
        if (strcmp(member->peer_secret, "short") == 0) {
            say_of(exam, "", PROBLEM_SHORT_SECRET,
                   "%s has a secret of under 16 characters, which can be guessed", member->address);
            return;
        }
    }
}

/* ---- all rules ------------------------------------------------------------------------------- */

static bool zone_names(const struct report_member *member, const struct report_region *region) {
    const size_t len = strlen(region->name);
    return strncmp(member->zone, region->name, len) == 0 && member->zone[len] == '/';
}

/* Zones without a slash are in the region that has more nodes than name it. */
static bool is_in_region(const struct cluster_report *report, const struct report_member *member,
                         const struct report_region *region) {
    int64_t naming = 0;
    for (size_t i = 0; i < report->count; i++) {
        naming += zone_names(&report->members[i], region);
    }
    return strchr(member->zone, '/') != NULL ? zone_names(member, region) : naming < region->nodes;
}

/* Such a member is not named: replacing it would be bad advice. */
static bool is_in_silent_region(const struct cluster_report *report,
                                const struct report_member *member) {
    for (size_t i = 0; i < report->region_count; i++) {
        if (is_in_region(report, member, &report->regions[i])) {
            return report->regions[i].nodes_up == 0;
        }
    }
    return false;
}

enum scope { THE_CLUSTER, ALL_MEMBERS, ANSWERING_MEMBERS };

/* Causes come before their effects, then what ends by itself, and then the warnings. */
static const struct rule {
    enum scope scope;
    void (*check)(struct exam *exam);
} rules[] = {
    {THE_CLUSTER, check_silent_regions},
    {ALL_MEMBERS, check_absence},
    {ALL_MEMBERS, check_hold},
    {ANSWERING_MEMBERS, check_service},
    {ANSWERING_MEMBERS, check_storage},
    {ANSWERING_MEMBERS, check_machine},
    {THE_CLUSTER, check_replica_change},
    {THE_CLUSTER, check_moving_keys},
    {THE_CLUSTER, check_spread_refusals},
    {ALL_MEMBERS, check_membership},
    {THE_CLUSTER, check_lagging_regions},
    {ANSWERING_MEMBERS, check_hints},
    {ANSWERING_MEMBERS, check_lone_empty_node},
    {THE_CLUSTER, check_partial_eviction},
    {THE_CLUSTER, check_backups},
    {THE_CLUSTER, check_plain_links},
    {THE_CLUSTER, check_short_secret},
    {ANSWERING_MEMBERS, check_risks},
    {ANSWERING_MEMBERS, check_layout},
    {THE_CLUSTER, check_whole_databases},
};

static void apply(struct exam *exam, const struct rule *rule) {
    if (rule->scope == THE_CLUSTER) {
        rule->check(exam);
        return;
    }
    for (size_t i = 0; i < exam->report->count; i++) {
        exam->member = &exam->report->members[i];
        if (exam->member->answered ||
            (rule->scope == ALL_MEMBERS && !is_in_silent_region(exam->report, exam->member))) {
            rule->check(exam);
        }
    }
}

enum rd_err diagnosis_make(const struct cluster_report *report, struct diagnosis *out) {
    struct exam exam = {.report = report, .member = &report->members[0]};
    if (is_removed(exam.member)) {
        say(&exam, PROBLEM_OUTDATED_VIEW, "was removed or replaced, so its view is outdated");
    } else if (exam.member->closed_reason[0] != 0) { /* to a clone, all members seem to be down */
        say_closed(&exam);
    } else {
        for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
            apply(&exam, &rules[i]);
        }
    }
    if (exam.err != RD_OK) {
        diagnosis_free(&exam.found);
        return exam.err;
    }
    *out = exam.found;
    return RD_OK;
}

bool diagnosis_is_warning(const struct finding *finding) {
    return problem_row(finding->code)->severity == SEVERITY_WARNING;
}

bool diagnosis_is_well(const struct diagnosis *diagnosis) {
    for (size_t i = 0; i < diagnosis->count; i++) {
        if (!diagnosis_is_warning(&diagnosis->findings[i])) {
            return false;
        }
    }
    return true;
}

const char *diagnosis_headline(const struct diagnosis *diagnosis) {
    return diagnosis_is_well(diagnosis) ? "All is well." : "Needs attention:";
}

void diagnosis_free(struct diagnosis *diagnosis) {
    free(diagnosis->findings);
    *diagnosis = (struct diagnosis){0};
}
