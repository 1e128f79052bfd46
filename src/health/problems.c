/* The table of problems, and the page of the manual that lists it. The rules that find them are in
 * diagnosis.c. */
#include "health/problems.h"

#include <assert.h>

static const struct problem_row rows[PROBLEM_CODES] = {
    [PROBLEM_NOT_SERVING] = {.code = "not_serving",
                             .severity = SEVERITY_CRITICAL,
                             .meaning = "The node serves no requests: it has not met the other "
                                        "nodes yet, or they do not accept it",
                             .advice = "Its log says why, and so does its answer to a GET",
                             .has_own_advice = true},
    [PROBLEM_NO_QUORUM] = {.code = "no_quorum",
                           .severity = SEVERITY_CRITICAL,
                           .meaning = "The quorum is lost: too few replicas of some partitions are "
                                      "up, so their requests fail",
                           .advice = "Bring members back"},
    [PROBLEM_NO_MAJORITY] = {.code = "no_majority",
                             .severity = SEVERITY_CRITICAL,
                             .meaning = "A strict database has no majority, so its requests fail",
                             .advice = "Bring its home replicas back",
                             .manual = "concepts/locks.md#what-a-strict-database-promises"},
    [PROBLEM_SECOND_CLUSTER] = {.code = "second_cluster",
                                .severity = SEVERITY_CRITICAL,
                                .meaning = "The node has founded a second cluster beside an older "
                                           "one, and serves no standalone port",
                                .advice = "Back it up, and start it with an empty dir",
                                .manual = "operate/replace-node.md#a-second-cluster"},
    [PROBLEM_YOUNGER_CLUSTER] = {.code = "younger_cluster",
                                 .severity = SEVERITY_CRITICAL,
                                 .meaning =
                                     "A second, younger cluster has the same seeds as this node",
                                 .advice = "Keep this node running. Back up the nodes of that "
                                           "cluster, and start them with an empty dir",
                                 .manual = "operate/replace-node.md#a-second-cluster"},
    [PROBLEM_OTHER_CLUSTER] =
        {.code = "other_cluster",
         .severity = SEVERITY_CRITICAL,
         .meaning =
             "Another cluster with the same cluster-name takes the node for a member or a seed",
         .advice = "If this node has lost its dir, it has founded a second cluster: keep clients "
                   "away from it. Otherwise remove its address from the other cluster",
         .manual = "operate/replace-node.md#a-second-cluster"},
    [PROBLEM_CLONE] = {.code = "clone",
                       .severity = SEVERITY_CRITICAL,
                       .meaning = "A copy of a member is running, and is refused",
                       .advice = "Stop that process",
                       .manual = "operate/backup.md#clones"},
    [PROBLEM_REGION_DOWN] =
        {.code = "region_down",
         .severity = SEVERITY_CRITICAL,
         .meaning = "No node of a region is up, or in reach",
         .advice = "If it is lost for good: DYNCLUSTER REMOVE REGION REGION-NAME FORCE",
         .manual = "operate/regions.md"},
    [PROBLEM_SPREAD_HELD] = {.code = "spread_held",
                             .severity = SEVERITY_CRITICAL,
                             .meaning = "DYNCLUSTER SPREAD or UNSPREAD waits for the node, and "
                                        "holds all commands on the prefixes that change",
                             .advice = "Start it, or bring it back in reach. If it is lost, send "
                                       "DYNCLUSTER REMOVE NODE-ID to another node",
                             .manual = "operate/spread.md"},
    [PROBLEM_MAXMEMORY_FULL] =
        {.code = "maxmemory_full",
         .severity = SEVERITY_CRITICAL,
         .meaning = "The node is above maxmemory or a database's limit and has nothing to evict, "
                    "so writes get -OOM, also at other nodes",
         .advice = "Delete keys, raise that limit, or change its policy",
         .manual = "operate/cache.md#when-nothing-can-be-evicted"},
    [PROBLEM_DISK_FULL] = {.code = "disk_full",
                           .severity = SEVERITY_CRITICAL,
                           .meaning = "The disk is full, and accepts only writes that remove data",
                           .advice = "Make space, or add nodes. Those give a whole database no "
                                     "room until DYNCLUSTER SPREAD spreads its keys",
                           .manual = "operate/sizing.md#a-full-disk"},
    [PROBLEM_DISK_REJECTS_WRITES] = {.code = "disk_rejects_writes",
                                     .severity = SEVERITY_CRITICAL,
                                     .meaning = "The disk takes no writes",
                                     .advice = "Its log says why"},
    [PROBLEM_CORRUPT_ROWS] = {.code = "corrupt_rows",
                              .severity = SEVERITY_CRITICAL,
                              .meaning =
                                  "The disk has returned damaged rows since the node started",
                              .advice = "The other replicas repair them; replace its disk",
                              .manual = "operate/replace-node.md"},
    [PROBLEM_CERTIFICATE_EXPIRED] = {.code = "certificate_expired",
                                     .severity = SEVERITY_CRITICAL,
                                     .meaning =
                                         "The TLS certificate has expired, so new connections fail",
                                     .advice = "Renew it",
                                     .manual = "operate/tls.md#renew-a-certificate"},
    [PROBLEM_MEMBER_DOWN] = {.code = "member_down",
                             .severity = SEVERITY_ATTENTION,
                             .meaning = "No member has heard from the node for failure-timeout",
                             .advice = "Start it. If it is lost, start an empty node and send that "
                                       "DYNCLUSTER REPLACE NODE-ID",
                             .manual = "operate/replace-node.md"},
    [PROBLEM_MEMBER_SUSPECT] = {.code = "member_suspect",
                                .severity = SEVERITY_ATTENTION,
                                .meaning = "The node answers slowly, or not at all",
                                .advice = "Check its process, its load and the network"},
    [PROBLEM_MEMBER_NOT_ASKED] = {.code = "member_not_asked",
                                  .severity = SEVERITY_ATTENTION,
                                  .meaning = "The node is up, but the tool could not ask it",
                                  .advice = "Check its port and users"},
    [PROBLEM_MEMBERS_UNREACHED] = {.code = "members_unreached",
                                   .severity = SEVERITY_ATTENTION,
                                   .meaning =
                                       "The node reaches fewer members than another one does",
                                   .advice = "Check the network between the nodes"},
    [PROBLEM_NO_VOTE] = {.code = "no_vote",
                         .severity = SEVERITY_ATTENTION,
                         .meaning =
                             "The node does not count toward the majority of a strict database yet",
                         .advice = "It gets a vote when all other home replicas are online"},
    [PROBLEM_DISK_LOW] = {.code = "disk_low",
                          .severity = SEVERITY_ATTENTION,
                          .meaning = "Less than three times the node's reserve is free on the disk",
                          .advice = "Make space, or add nodes. Those give a whole database no room "
                                    "until DYNCLUSTER SPREAD spreads its keys",
                          .manual = "operate/sizing.md#disk"},
    [PROBLEM_DISK_ERRORS] = {.code = "disk_errors",
                             .severity = SEVERITY_ATTENTION,
                             .meaning =
                                 "Reads or writes of the disk have failed since the node started",
                             .advice = "See its log and that of its machine"},
    [PROBLEM_DISK_NOT_SYNCED] = {.code = "disk_not_synced",
                                 .severity = SEVERITY_ATTENTION,
                                 .meaning =
                                     "The node has not synced its disk since a member connected",
                                 .advice = "Wait"},
    [PROBLEM_DISK_BEHIND] = {.code = "disk_behind",
                             .severity = SEVERITY_ATTENTION,
                             .meaning = "The disk went back in time, and the node is catching up",
                             .advice = "Keep all other nodes running until that has ended",
                             .manual = "operate/backup.md#a-disk-that-went-back-in-time"},
    [PROBLEM_SLOW_DISK] = {.code = "slow_disk",
                           .severity = SEVERITY_ATTENTION,
                           .meaning = "The disk is much slower than those of the other nodes",
                           .advice = "Check it, or replace it",
                           .manual = "operate/slow-requests.md#a-slow-node"},
    [PROBLEM_SLOW_NETWORK] = {.code = "slow_network",
                              .severity = SEVERITY_ATTENTION,
                              .meaning =
                                  "The node's network is much slower than that of the other nodes",
                              .advice = "Check its link",
                              .manual = "operate/slow-requests.md#a-slow-node"},
    [PROBLEM_CLOCK_WRONG] = {.code = "clock_wrong",
                             .severity = SEVERITY_ATTENTION,
                             .meaning = "The node sees a clock that is a second or more off",
                             .advice = "Its log names the machine: check NTP there",
                             .manual = "operate/health.md#clocks"},
    [PROBLEM_OUTDATED_VIEW] = {.code = "outdated_view",
                               .severity = SEVERITY_ATTENTION,
                               .meaning = "The node that was asked was removed or replaced",
                               .advice = "Ask another node"},
    [PROBLEM_MEMBER_REMOVED] =
        {.code = "member_removed",
         .severity = SEVERITY_ATTENTION,
         .meaning = "The node was removed, and the others are taking over its partitions",
         .advice = "Wait"},
    [PROBLEM_MEMBERSHIP_CHANGING] = {.code = "membership_changing",
                                     .severity = SEVERITY_ATTENTION,
                                     .meaning = "The node is joining or leaving",
                                     .advice = "Keep all nodes running until that has ended"},
    [PROBLEM_REPLICAS_CHANGING] = {.code = "replicas_changing",
                                   .severity = SEVERITY_ATTENTION,
                                   .meaning = "The number of replicas is changing",
                                   .advice = "Keep all nodes running",
                                   .manual = "operate/replicas.md"},
    [PROBLEM_PARTITIONS_MOVING] = {.code = "partitions_moving",
                                   .severity = SEVERITY_ATTENTION,
                                   .meaning = "Partitions are moving to or from the node",
                                   .advice = "Keep all nodes running until they have moved"},
    [PROBLEM_KEYS_MOVING] = {.code = "keys_moving",
                             .severity = SEVERITY_ATTENTION,
                             .meaning = "DYNCLUSTER SPREAD or UNSPREAD is moving keys",
                             .advice = "Keep all nodes running. Until that has ended no backup can "
                                       "be made, and a history has a gap",
                             .manual = "operate/spread.md"},
    [PROBLEM_SPREAD_REFUSALS] =
        {.code = "spread_refusals",
         .severity = SEVERITY_ATTENTION,
         .meaning = "In the last five minutes a command has failed because its keys are spread",
         .advice = "Bring the prefix back with DYNCLUSTER UNSPREAD, or give the keys that are used "
                   "together one hash tag",
         .manual = "operate/spread.md#bring-keys-back"},
    [PROBLEM_REPAIRING] = {.code = "repairing",
                           .severity = SEVERITY_ATTENTION,
                           .meaning = "The node is repairing many keys",
                           .advice = "Keep all nodes running until that has ended"},
    [PROBLEM_REGION_BEHIND] = {.code = "region_behind",
                               .severity = SEVERITY_ATTENTION,
                               .meaning = "A region lacks writes that are 10 s old or older",
                               .advice = "It catches up when all its nodes are up and in reach",
                               .manual = "operate/regions.md#watch-them"},
    [PROBLEM_HINTS_PENDING] =
        {.code = "hints_pending",
         .severity = SEVERITY_ATTENTION,
         .meaning = "The node keeps writes that another member has missed",
         .advice = "It delivers hints when their members are up; DYNCLUSTER HINTS names these"},
    [PROBLEM_HINTS_LOST] =
        {.code = "hints_lost",
         .severity = SEVERITY_WARNING,
         .meaning = "The node keeps hints, and has dropped or refused some since it started",
         .advice = "Anti-entropy repairs those keys later. Bring members back, or raise max-hints",
         .manual = "operate/sizing.md#hints"},
    [PROBLEM_WEAK_QUORUM] = {.code = "weak_quorum",
                             .severity = SEVERITY_WARNING,
                             .meaning = "Writes have a single copy, R+W or W+W is not above the "
                                        "number of replicas, or a region has no replica",
                             .advice = "Add nodes or replicas, or raise the quorums",
                             .manual = "operate/replicas.md",
                             .has_own_advice = true},
    [PROBLEM_EMPTY_AND_ALONE] =
        {.code = "empty_and_alone",
         .severity = SEVERITY_WARNING,
         .meaning = "The node is empty and alone, so its first write founds a new cluster",
         .advice = "If it had data or peers, check its dir and its seeds first"},
    [PROBLEM_PARTIAL_EVICTION] =
        {.code = "partial_eviction",
         .severity = SEVERITY_WARNING,
         .meaning = "Only some nodes are set to evict keys",
         .advice =
             "An evicted key is deleted on all replicas: check maxmemory and maxmemory-policy",
         .manual = "operate/cache.md"},
    [PROBLEM_UNEVEN_DATABASES] = {.code = "uneven_databases",
                                  .severity = SEVERITY_WARNING,
                                  .meaning = "Whole databases fill the nodes unevenly",
                                  .advice =
                                      "Each such database stays on N nodes, so more nodes give it "
                                      "no more room until DYNCLUSTER SPREAD spreads its keys",
                                  .manual = "operate/add-node.md#will-more-nodes-help"},
    [PROBLEM_HISTORY_STOPPED] = {.code = "history_stopped",
                                 .severity = SEVERITY_WARNING,
                                 .meaning = "The history has had no complete cut for two minutes",
                                 .advice = "Check redynamo-tools backup --follow",
                                 .manual = "operate/undo.md#watch-it"},
    [PROBLEM_HISTORY_TOO_SHORT] =
        {.code = "history_too_short",
         .severity = SEVERITY_WARNING,
         .meaning = "The history is shorter than its --keep",
         .advice = "Its disk is too full, or its files were deleted. Make space, or lower --keep",
         .manual = "operate/undo.md#watch-it"},
    [PROBLEM_BACKUP_MISSED] = {.code = "backup_missed",
                               .severity = SEVERITY_WARNING,
                               .meaning = "A node has not been backed up for 26 hours",
                               .advice = "Check the job that makes the backups",
                               .manual = "operate/backup.md"},
    [PROBLEM_IMPORT_RUNNING] = {.code = "import_running",
                                .severity = SEVERITY_WARNING,
                                .meaning = "An import is running",
                                .advice =
                                    "Keep applications away from its databases until it has ended",
                                .manual = "from-redis/import.md"},
    [PROBLEM_STEPPED_DOWN] =
        {.code = "stepped_down",
         .severity = SEVERITY_WARNING,
         .meaning =
             "The node has stepped down for SENTINEL FAILOVER, so other nodes run its commands",
         .advice = "To undo that, send SENTINEL FAILBACK mymaster to any node, or restart this one",
         .manual = "start/failover.md#move-the-master"},
    [PROBLEM_NO_SECRET] = {.code = "no_secret",
                           .severity = SEVERITY_WARNING,
                           .meaning = "The nodes have no secret, so they talk in plain text",
                           .advice = "Set cluster-secret",
                           .manual = "operate/security.md#the-cluster-secret"},
    [PROBLEM_PLAIN_LINKS] = {.code = "plain_links",
                             .severity = SEVERITY_WARNING,
                             .meaning =
                                 "The node has a secret, but talks to some nodes in plain text",
                             .advice = "Give each node the secret",
                             .manual = "operate/security.md#the-cluster-secret"},
    [PROBLEM_SHORT_SECRET] = {.code = "short_secret",
                              .severity = SEVERITY_WARNING,
                              .meaning = "The secret has under 16 characters, and can be guessed",
                              .advice = "Set a long, random cluster-secret",
                              .manual = "operate/security.md#the-cluster-secret"},
    [PROBLEM_CERTIFICATE_EXPIRES] = {.code = "certificate_expires",
                                     .severity = SEVERITY_WARNING,
                                     .meaning = "The TLS certificate is due for renewal",
                                     .advice = "Renew it",
                                     .manual = "operate/tls.md#renew-a-certificate"},
};

const struct problem_row *problem_row(enum problem_code code) {
    assert(code < PROBLEM_CODES);
    return &rows[code];
}

const char *problem_severity_name(enum problem_severity severity) {
    static const char *const names[] = {[SEVERITY_CRITICAL] = "critical",
                                        [SEVERITY_ATTENTION] = "attention",
                                        [SEVERITY_WARNING] = "warning"};
    return names[severity];
}

static enum rd_err put_row(const struct problem_row *row, struct buf *out) {
    enum rd_err err = buf_printf(out, "| `%s` | %s | %s | %s", row->code,
                                 problem_severity_name(row->severity), row->meaning, row->advice);
    if (err == RD_OK && row->manual != NULL) {
        err = buf_printf(out, " ([more](../%s))", row->manual);
    }
    return err != RD_OK ? err : buf_printf(out, " |\n");
}

enum rd_err problems_markdown(struct buf *out) {
    enum rd_err err = buf_printf(
        out, "%s",
        "# Problems\n\n"
        "[`redynamo-tools status`](../operate/health.md), the [status page, the metric "
        "`redynamo_problem` and its alerts](../operate/monitoring.md) all report the problems "
        "below.\nThis page is generated from `src/health/problems.c`.\n\n"
        "| severity | meaning | `status` and the page say | exit status |\n|---|---|---|---|\n"
        "| critical | Requests fail, or data is in danger | `Needs attention` | 3 |\n"
        "| attention | The cluster serves, but do not stop another node | `Needs attention` | 3 |\n"
        "| warning | A risk that does no harm yet | `All is well`, with warnings | 0 |\n\n"
        "## All problems\n\n"
        "| code | severity | meaning | what to do |\n|---|---|---|---|\n");
    for (enum problem_code code = 0; code < PROBLEM_CODES && err == RD_OK; code++) {
        err = put_row(&rows[code], out);
    }
    return err;
}
