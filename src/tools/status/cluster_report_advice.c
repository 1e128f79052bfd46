/* What is wrong in a cluster, and what to do about it: the table of doc/operate/health.md as a
 * program. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/bounds.h"
#include "replication/core/node_conf.h"
#include "replication/values/quorum_warnings.h"
#include "tools/status/cluster_report.h"

#define LOW_RESERVES 3   /* with less free space than so many reserves the node's log warns, too */
#define UNEVEN_KEYS 1000 /* with fewer on each node it does not matter where they are */
#define BEHIND_MS 10000  /* from so much on a region needs attention */
#define OLD_CUT_S 120    /* a node that has restarted may be a minute behind with it */
#define OLD_BACKUP_S 93600 /* 26 hours: a daily one has been missed */

/* The sentences about one member. */
struct advice {
    const struct cluster_report *report;
    const struct report_member *member;
    struct buf *problems;
    enum rd_err err; /* the first */
};

__attribute__((format(printf, 2, 3))) static void say(struct advice *advice, const char *format,
                                                      ...) {
    char text[2 * REPORT_ERROR_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (advice->err == RD_OK) {
        advice->err = buf_printf(advice->problems, "%s %s%c", advice->member->address, text, 0);
    }
}

static bool is_removed(const struct report_member *member) {
    return strcmp(member->status, "removed") == 0;
}

static void advise_on_absence(struct advice *advice) {
    const struct report_member *member = advice->member;
    if (is_removed(member)) {
        return;
    }
    if (strcmp(member->state, "down") == 0) {
        say(advice,
            "is down. Start it. If it is lost, start an empty node and send that DYNCLUSTER "
            "REPLACE %.8s (doc/operate/replace-node.md).",
            member->id);
    } else if (strcmp(member->state, "up") != 0) {
        say(advice, "is not responding. Check its process, its load and the network.");
    } else if (!member->answered) {
        say(advice, "is up, but could not be asked: %s. Check its port and users.", member->error);
    }
}

static void advise_on_membership(struct advice *advice) {
    const struct report_member *member = advice->member;
    if (is_removed(member)) {
        say(advice, "was removed, and the others are taking over its partitions. Wait.");
    } else if (member->figures[FIGURE_DISK_BEHIND] > 0) {
        say(advice, "has a disk that went back in time, and is catching up. Keep all other nodes "
                    "running until that has ended.");
    } else if (member->answered && strcmp(member->status, "member") != 0) {
        say(advice, "is %s. Keep all nodes running until that has ended.", member->status);
    } else if (member->figures[FIGURE_TRANSFERS_IN] + member->figures[FIGURE_TRANSFERS_OUT] > 0) {
        say(advice, "has partitions to move. Keep all nodes running until they have moved.");
    } else if (strcmp(member->recovery, "repair") == 0) {
        say(advice, "is repairing many keys. Keep all nodes running until that has ended.");
    }
}

static void advise_on_closed_node(struct advice *advice) {
    say(advice, "serves no requests: %s.", advice->member->closed_reason);
}

#define SECOND_CLUSTER "(doc/operate/replace-node.md#a-second-cluster)."

static void advise_on_other_cluster(struct advice *advice) {
    const char *other = advice->member->other_cluster;
    if (strstr(other, NODE_OLDER_CLUSTER) != NULL) {
        say(advice,
            "has founded a second cluster: its seed also names cluster %s. It is not ready, and "
            "serves no standalone port. Back it up, and start it with an empty dir " SECOND_CLUSTER,
            other);
    } else if (strstr(other, NODE_YOUNGER_CLUSTER) != NULL) {
        say(advice,
            "shares its seeds with a second cluster, %s. Keep this node running. Back up the nodes "
            "of that cluster, and start them with an empty dir " SECOND_CLUSTER,
            other);
    } else if (other[0] != 0) {
        say(advice,
            "is taken for a member by another cluster, %s. If this node has lost its dir, it has "
            "founded a second cluster: keep clients away from it " SECOND_CLUSTER,
            other);
    }
}

static void advise_on_service(struct advice *advice) {
    const int64_t members_up = advice->report->members[0].figures[FIGURE_MEMBERS_UP];
    const int64_t *figures = advice->member->figures;
    advise_on_other_cluster(advice);
    if (advice->member->closed_reason[0] != 0) {
        advise_on_closed_node(advice);
    } else if (figures[FIGURE_CLUSTER_OPEN] == 0) {
        say(advice, "serves no requests. Its log says why, and so does its answer to a GET.");
    } else if (figures[FIGURE_PARTITIONS_WITHOUT_QUORUM] > 0) {
        say(advice,
            "has no quorum in %" PRId64 " partitions, whose requests fail. Bring members back.",
            figures[FIGURE_PARTITIONS_WITHOUT_QUORUM]);
    }
    if (figures[FIGURE_STRICT_WITHOUT_MAJORITY] > 0) {
        say(advice,
            "has no majority in %" PRId64 " of the strict databases, whose requests fail. Bring "
            "members back.",
            figures[FIGURE_STRICT_WITHOUT_MAJORITY]);
    }
    if (figures[FIGURE_MEMBERS_UP] < members_up) {
        say(advice,
            "reaches only %" PRId64 " of the %" PRId64 " members that are up. Check the network "
            "between the nodes.",
            figures[FIGURE_MEMBERS_UP], members_up);
    }
    if (advice->member->refused_clone[0] != 0) {
        say(advice, "refuses a clone of node %s. Stop that process (doc/operate/backup.md#clones).",
            advice->member->refused_clone);
    }
    if (advice->member->without_vote[0] != 0) {
        say(advice,
            "has no vote yet in strict database %s. It gets one when all other home replicas are "
            "online.",
            advice->member->without_vote);
    }
    if (advice->member->has_certificate && advice->member->certificate_days < 0) {
        say(advice, "has an expired TLS certificate, so new connections fail. Renew it "
                    "(doc/operate/tls.md).");
    }
}

static void advise_on_hints(struct advice *advice) {
    const int64_t *figures = advice->member->figures;
    if (figures[FIGURE_HINTS_PENDING] > 0) {
        say(advice,
            "keeps %" PRId64 " hint%s. It delivers hints when their members are up; DYNCLUSTER "
            "HINTS names these.",
            figures[FIGURE_HINTS_PENDING], figures[FIGURE_HINTS_PENDING] == 1 ? "" : "s");
    }
}

static void advise_on_machine(struct advice *advice) {
    const int64_t *figures = advice->member->figures;
    if (figures[FIGURE_SLOW_NETWORK] > 0) {
        say(advice, "has a slow network. Check its link (doc/operate/slow-requests.md).");
    }
    if (figures[FIGURE_CLOCKS_WRONG] > 0) {
        say(advice, "sees a clock that is a second or more off. Its log names the machine: check "
                    "NTP there.");
    }
}

static void advise_on_storage(struct advice *advice) {
    const int64_t *figures = advice->member->figures;
    if (figures[FIGURE_DISK_FULL] > 0) {
        say(advice, "has a full disk. Make space, or add a node (doc/operate/sizing.md).");
    } else if (figures[FIGURE_STORE_WRITABLE] == 0) {
        say(advice, "has a disk that rejects writes. Its log says why.");
    } else if (figures[FIGURE_DISK_FREE_BYTES] >= 0 &&
               figures[FIGURE_DISK_FREE_BYTES] <
                   LOW_RESERVES * figures[FIGURE_DISK_RESERVE_BYTES]) {
        say(advice, "is low on disk space. Make space, or add a node (doc/operate/sizing.md).");
    }
    if (figures[FIGURE_MARKS_PENDING] > 0) {
        say(advice, "has not synced its disk since a member connected. Wait.");
    }
    if (figures[FIGURE_SLOW_DISK] > 0) {
        say(advice, "has a slow disk. Check it, or replace it (doc/operate/slow-requests.md).");
    }
    if (figures[FIGURE_MAXMEMORY_FULL] > 0) {
        say(advice, "is above maxmemory and has nothing to evict, so writes get -OOM. Delete keys, "
                    "raise maxmemory, or change maxmemory-policy (doc/operate/cache.md).");
    }
    if (figures[FIGURE_STORE_ERRORS] > 0) {
        say(advice,
            "has had %" PRId64 " disk errors since its start. See its log and that of its machine.",
            figures[FIGURE_STORE_ERRORS]);
    }
    if (figures[FIGURE_CORRUPT_ROWS] > 0) {
        say(advice, "has read damaged rows. The other replicas repair them; replace its disk.");
    }
}

static void advise_on_silent_regions(struct advice *advice) {
    for (size_t i = 0; i < advice->report->region_count && advice->err == RD_OK; i++) {
        const struct report_region *region = &advice->report->regions[i];
        if (region->nodes_up == 0) {
            advice->err = buf_printf(
                advice->problems,
                "Region %s is cut off, or down. If it is lost for good: DYNCLUSTER REMOVE "
                "REGION %s FORCE (doc/operate/regions.md).%c",
                region->name, region->name, 0);
        }
    }
}

static void advise_on_lagging_regions(struct advice *advice) {
    for (size_t i = 0; i < advice->report->region_count && advice->err == RD_OK; i++) {
        const struct report_region *region = &advice->report->regions[i];
        if (region->nodes_up != 0 && region->behind_ms >= BEHIND_MS) {
            advice->err = buf_printf(advice->problems,
                                     "Region %s is %" PRId64
                                     " s behind. It catches up when all its nodes are "
                                     "up and in reach.%c",
                                     region->name, region->behind_ms / 1000, 0);
        }
    }
}

static void advise_on_replica_change(struct advice *advice) {
    const struct report_member *first = &advice->report->members[0];
    if (first->replicas_waits_for[0] != 0 && advice->err == RD_OK) {
        advice->err = buf_printf(
            advice->problems,
            "The replicas are changing to %s. Step: %s, waiting for node %.8s. Keep all nodes "
            "running (doc/operate/replicas.md).%c",
            first->replicas, first->replicas_step, first->replicas_waits_for, 0);
    }
}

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

static bool has_sentence(const struct buf *sentences, const char *text) {
    const char *all = (const char *)buf_data(sentences);
    for (size_t at = 0; at < buf_len(sentences); at += strlen(all + at) + 1) {
        if (strncmp(all + at, text, strlen(text)) == 0) {
            return true;
        }
    }
    return false;
}

/* Each member has an R and W of its own, but most say the same. One that joins or leaves has a
 * layout that is not going to last. */
static enum rd_err warn_of_layout(struct cluster_report *report,
                                  const struct report_member *member) {
    const bool has_region = member->region[0] != 0;
    const int64_t replicas = has_region ? member->region_replicas : member->n;
    char text[QUORUM_WARNING_BYTES];
    enum rd_err err = RD_OK;
    if (replicas < 0 || member->r < 1 || member->w < 1 || strcmp(member->status, "member") != 0) {
        return RD_OK;
    }
    const struct quorum_layout layout = {.region = has_region ? member->region : NULL,
                                         .nodes = (uint32_t)report->count,
                                         .n = (uint32_t)member->n,
                                         .replicas =
                                             (uint32_t)least((uint64_t)replicas, report->count),
                                         .r = (uint32_t)member->r,
                                         .w = (uint32_t)member->w};
    for (enum quorum_warning kind = 0; kind < QUORUM_WARNING_COUNT && err == RD_OK; kind++) {
        if (quorum_warnings_find(&layout, kind, text) && !has_sentence(&report->warnings, text)) {
            err = buf_printf(&report->warnings, "%s.%c", text, 0);
        }
    }
    return err;
}

/* SHARE is about partitions, and says little where whole databases have most of the keys. */
static enum rd_err warn_of_whole_databases(struct cluster_report *report) {
    int64_t fewest = INT64_MAX, most_keys = 0, sharded = 0;
    for (size_t i = 0; i < report->count; i++) {
        const struct report_member *member = &report->members[i];
        const int64_t whole = member->figures[FIGURE_WHOLE_KEYS];
        if (whole < 0 || strcmp(member->status, "member") != 0 ||
            member->partitions == member->figures[FIGURE_PARTITIONS]) {
            continue;
        }
        fewest = whole < fewest ? whole : fewest;
        if (whole > most_keys) {
            most_keys = whole;
            sharded = member->figures[FIGURE_SHARDED_KEYS];
        }
    }
    if (most_keys < UNEVEN_KEYS || most_keys <= sharded || fewest >= most_keys / 2) {
        return RD_OK;
    }
    return buf_printf(&report->warnings,
                      "The nodes hold between %" PRId64 " and %" PRId64
                      " keys of whole databases. Each such database stays on N nodes, so more "
                      "nodes give it no more room (doc/operate/sizing.md).%c",
                      fewest, most_keys, 0);
}

static enum rd_err warn_of_certificate(struct cluster_report *report,
                                       const struct report_member *member) {
    const int64_t days = member->certificate_days;
    if (!member->is_renewal_due || days < 0) {
        return RD_OK;
    }
    return buf_printf(&report->warnings,
                      "%s has a TLS certificate that expires within %" PRId64
                      " day%s. Renew it (doc/operate/tls.md).%c",
                      member->address, days + 1, days == 0 ? "" : "s", 0);
}

/* Only a warning: the node is as safe to stop as any other, and mostly that comes next. */
static enum rd_err warn_of_step_down(struct cluster_report *report,
                                     const struct report_member *member) {
    if (member->figures[FIGURE_STEPPED_DOWN] <= 0) {
        return RD_OK;
    }
    return buf_printf(&report->warnings,
                      "%s has stepped down for SENTINEL FAILOVER, so other nodes run its commands. "
                      "To undo that, send SENTINEL FAILBACK mymaster to any node, or restart this "
                      "one (doc/reference/sentinel.md).%c",
                      member->address, 0);
}

/* A cache's settings on some nodes only are probably a mistake, and cost all nodes their keys. */
static enum rd_err warn_of_partial_eviction(struct cluster_report *report) {
    const struct report_member *evicting = NULL;
    const struct report_member *keeping = NULL;
    for (size_t i = 0; i < report->count; i++) {
        if (report->members[i].evicts) {
            evicting = &report->members[i];
        } else if (report->members[i].answered) {
            keeping = &report->members[i];
        }
    }
    if (evicting == NULL || keeping == NULL) {
        return RD_OK;
    }
    return buf_printf(&report->warnings,
                      "%s is set to evict keys, but %s is not. An evicted key is deleted on all "
                      "replicas: check maxmemory and maxmemory-policy (doc/operate/cache.md).%c",
                      evicting->address, keeping->address, 0);
}

/* A member that has lost its disk looks just like this until one of the others dials it. */
static enum rd_err warn_of_lone_empty_node(struct cluster_report *report) {
    const struct report_member *first = &report->members[0];
    if (report->count > 1 || !first->is_unfounded || first->figures[FIGURE_CLUSTER_OPEN] != 1) {
        return RD_OK;
    }
    return buf_printf(&report->warnings,
                      "%s is empty and alone, so its first write founds a new cluster. If it had "
                      "data or peers, check its dir and its seeds first.%c",
                      first->address, 0);
}

/* Only a warning: restarts and upgrades wait for "All is well", and do not depend on this. */
static enum rd_err warn_of_stopped_backups(struct cluster_report *report) {
    const struct report_backups backups = cluster_report_backups(report);
    char age[REPORT_AGE_BYTES];
    enum rd_err err = RD_OK;
    if (backups.cut_age_s > OLD_CUT_S) {
        err = buf_printf(&report->warnings,
                         "The history has had no complete cut for %s. Check redynamo-tools backup "
                         "--follow (doc/operate/undo.md).%c",
                         cluster_report_age(backups.cut_age_s, age), 0);
    }
    if (err == RD_OK && backups.missing_s > 0) {
        err = buf_printf(&report->warnings,
                         "The history has lost %s that --keep should have kept. Its disk is too "
                         "full, or its files were deleted (doc/operate/undo.md).%c",
                         cluster_report_age(backups.missing_s, age), 0);
    }
    if (err == RD_OK && backups.backup_age_s > OLD_BACKUP_S) {
        err = buf_printf(&report->warnings,
                         "A node has not been backed up for %s. Check the job that makes the "
                         "backups (doc/operate/backup.md).%c",
                         cluster_report_age(backups.backup_age_s, age), 0);
    }
    return err;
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
static enum rd_err warn_of_plain_links(struct cluster_report *report) {
    for (size_t i = 0; i < report->count; i++) {
        const struct report_member *member = &report->members[i];
        const bool has_secret = strcmp(member->peer_secret, "none") != 0;
        if (member->figures[FIGURE_LINKS_UNENCRYPTED] > 0 &&
            (has_secret || !is_on_loopback(member))) {
            return buf_printf(
                &report->warnings,
                "%s talks to other nodes in plain text. %s (doc/operate/cluster-secret.md).%c",
                member->address,
                has_secret ? "Upgrade all nodes, and give each the secret" : "Set cluster-secret",
                0);
        }
    }
    return RD_OK;
}

static enum rd_err warn_of_short_secret(struct cluster_report *report) {
    for (size_t i = 0; i < report->count; i++) {
        if (strcmp(report->members[i].peer_secret, "short") == 0) {
            return buf_printf(&report->warnings,
                              "%s has a secret of under 16 characters, which can be guessed. Set a "
                              "long, random cluster-secret (doc/operate/cluster-secret.md).%c",
                              report->members[i].address, 0);
        }
    }
    return RD_OK;
}

static enum rd_err find_warnings(struct cluster_report *report) {
    enum rd_err err = warn_of_lone_empty_node(report);
    err = err != RD_OK ? err : warn_of_partial_eviction(report);
    err = err != RD_OK ? err : warn_of_stopped_backups(report);
    err = err != RD_OK ? err : warn_of_plain_links(report);
    err = err != RD_OK ? err : warn_of_short_secret(report);
    for (size_t i = 0; i < report->count && err == RD_OK; i++) {
        if (report->members[i].answered) {
            err = warn_of_certificate(report, &report->members[i]);
            err = err != RD_OK ? err : warn_of_step_down(report, &report->members[i]);
            err = err != RD_OK ? err : warn_of_layout(report, &report->members[i]);
        }
    }
    return err != RD_OK ? err : warn_of_whole_databases(report);
}

enum audience { ALL_MEMBERS, ANSWERING_MEMBERS };

static void advise_each(struct advice *advice, enum audience audience,
                        void (*advise)(struct advice *)) {
    for (size_t i = 0; i < advice->report->count; i++) {
        advice->member = &advice->report->members[i];
        if (advice->member->answered ||
            (audience == ALL_MEMBERS && !is_in_silent_region(advice->report, advice->member))) {
            advise(advice);
        }
    }
}

enum rd_err cluster_report_advise(struct cluster_report *report) {
    struct advice advice = {
        .report = report, .member = &report->members[0], .problems = &report->problems};
    if (is_removed(advice.member)) {
        say(&advice, "was removed or replaced, so its view is outdated. Ask another node.");
        return advice.err;
    }
    if (advice.member->closed_reason[0] != 0) { /* to a clone, all members seem to be down */
        advise_on_closed_node(&advice);
        return advice.err;
    }
    /* Causes come before their effects, and what ends by itself comes last. */
    advise_on_silent_regions(&advice);
    advise_each(&advice, ALL_MEMBERS, advise_on_absence);
    advise_each(&advice, ANSWERING_MEMBERS, advise_on_service);
    advise_each(&advice, ANSWERING_MEMBERS, advise_on_storage);
    advise_each(&advice, ANSWERING_MEMBERS, advise_on_machine);
    advise_on_replica_change(&advice);
    advise_each(&advice, ALL_MEMBERS, advise_on_membership);
    advise_on_lagging_regions(&advice);
    advise_each(&advice, ANSWERING_MEMBERS, advise_on_hints);
    return advice.err != RD_OK ? advice.err : find_warnings(report);
}
