/* Asks the members of a cluster for their state. It judges nothing: see cluster_report_advice.c. */
#include "tools/status/cluster_report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/show.h"
#include "resp/info_text.h"

#define MOST_FIGURE ((int64_t)1 << 60) /* larger ones count as not known, so that sums fit */

const char *cluster_report_figure_name(enum report_figure figure) {
    static const char *const names[FIGURE_COUNT] = {
        [FIGURE_CLUSTER_OPEN] = "cluster_open",
        [FIGURE_PARTITIONS] = "partitions",
        [FIGURE_PARTITIONS_WITHOUT_QUORUM] = "partitions_without_quorum",
        [FIGURE_STRICT_WITHOUT_MAJORITY] = "strict_databases_without_majority",
        [FIGURE_MEMBERS_UP] = "members_up",
        [FIGURE_DISK_TOTAL_BYTES] = "disk_total_bytes",
        [FIGURE_DISK_FREE_BYTES] = "disk_free_bytes",
        [FIGURE_DISK_RESERVE_BYTES] = "disk_reserve_bytes",
        [FIGURE_DISK_FULL] = "disk_full",
        [FIGURE_MAXMEMORY_FULL] = "maxmemory_full",
        [FIGURE_STORE_WRITABLE] = "store_writable",
        [FIGURE_STORE_ERRORS] = "store_errors",
        [FIGURE_CORRUPT_ROWS] = "corrupt_rows",
        [FIGURE_CLOCKS_WRONG] = "clocks_wrong",
        [FIGURE_DISK_BEHIND] = "disk_behind",
        [FIGURE_MARKS_PENDING] = "disk_marks_pending",
        [FIGURE_SLOW_DISK] = "slow_disk",
        [FIGURE_SLOW_NETWORK] = "slow_network",
        [FIGURE_STEPPED_DOWN] = "stepped_down",
        [FIGURE_HINTS_PENDING] = "hints_pending",
        [FIGURE_SHARDED_KEYS] = "sharded_keys",
        [FIGURE_WHOLE_KEYS] = "whole_database_keys",
        [FIGURE_RECOVERY_PERCENT] = "recovery_percent",
        [FIGURE_RECOVERY_KEYS_PER_S] = "recovery_keys_per_second",
        [FIGURE_RECOVERY_LEFT_S] = "recovery_seconds_left",
        [FIGURE_BACKUP_AGE_S] = "last_backup_age_seconds",
        [FIGURE_CUT_AGE_S] = "last_cut_age_seconds",
        [FIGURE_HISTORY_BEGIN_S] = "history_begin_time",
        [FIGURE_HISTORY_COVERED_S] = "history_covered_seconds",
        [FIGURE_HISTORY_KEEP_S] = "history_keep_seconds",
        [FIGURE_HISTORY_MISSING_S] = "history_missing_seconds",
        [FIGURE_LINKS_UNENCRYPTED] = "links_unencrypted",
        [FIGURE_TRANSFERS_IN] = "transfers_in",
        [FIGURE_TRANSFERS_OUT] = "transfers_out",
        [FIGURE_TRANSFER_KEYS] = "transfer_keys",
        [FIGURE_TRANSFER_KEYS_DONE] = "transfer_keys_done",
        [FIGURE_TRANSFER_BYTES_PER_S] = "transfer_bytes_per_s",
        [FIGURE_TRANSFER_ETA_S] = "transfer_eta_s"};
    return names[figure];
}

/* ---- replies --------------------------------------------------------------------------------- */

/* The value of a field in an array of names and values; nil if there is none. */
static struct reply field(const struct reply *map, const char *name) {
    for (size_t i = 0; i + 1 < map->count; i += 2) {
        const struct reply *key = &map->items[i];
        if (key->type == REPLY_STRING && strcmp((const char *)key->text.data, name) == 0) {
            return map->items[i + 1];
        }
    }
    return (struct reply){.type = REPLY_NIL};
}

static int64_t checked(int64_t number) {
    return number >= 0 && number <= MOST_FIGURE ? number : -1;
}

static int64_t number_field(const struct reply *map, const char *name) {
    const struct reply value = field(map, name);
    return value.type == REPLY_INTEGER ? checked(value.integer) : -1;
}

static void text_field(const struct reply *map, const char *name, char *out, size_t room) {
    const struct reply value = field(map, name);
    show_plainly(out, room, value.text.data, value.text.len);
}

/* Leaves `out` as it is if there is no such field. */
static void info_text(const char *info, const char *name, char *out, size_t room) {
    const struct resp_slice value = info_text_value(info, name);
    if (value.data != NULL) {
        show_plainly(out, room, value.data, value.len);
    }
}

/* Sends a command of two words. NULL: there is no reply of that type, and `error` says why. */
static const struct reply *ask(struct connection *connection, const char *command, const char *word,
                               enum reply_type type, char error[REPORT_ERROR_BYTES]) {
    const struct reply *reply = connection_error(connection) == NULL
                                    ? connection_call(connection, command, word, NULL)
                                    : NULL;
    if (reply == NULL) {
        snprintf(error, REPORT_ERROR_BYTES, "%s", connection_error(connection));
        return NULL;
    }
    if (reply->type != type) {
        char shown[256] = "something unexpected";
        if (reply->type == REPLY_ERROR) {
            show_plainly(shown, sizeof shown, reply->text.data, reply->text.len);
        }
        snprintf(error, REPORT_ERROR_BYTES, "%s %s was answered with: %s", command, word, shown);
        return NULL;
    }
    return reply;
}

/* ---- regions --------------------------------------------------------------------------------- */

/* The value behind `label`, such as ",nodes=", times `scale`; -1: there is none. */
static int64_t region_figure(const char *line, const char *label, double scale) {
    const char *at = strstr(line, label);
    const double value = at != NULL ? strtod(at + strlen(label), NULL) * scale + 0.5 : -1;
    return value >= 0 && value <= (double)MOST_FIGURE ? (int64_t)value : -1;
}

static bool read_region(const char *info, size_t index, struct report_region *out) {
    static const char prefix[] = "name=";
    char name[32];
    char line[2 * sizeof out->name] = "";
    snprintf(name, sizeof name, "region%zu", index);
    info_text(info, name, line, sizeof line);
    if (strncmp(line, prefix, strlen(prefix)) != 0) {
        return false;
    }
    const char *value = line + strlen(prefix);
    snprintf(out->name, sizeof out->name, "%.*s", (int)strcspn(value, ","), value);
    out->nodes = region_figure(line, ",nodes=", 1);
    out->nodes_up = region_figure(line, ",nodes_up=", 1);
    out->replicas = region_figure(line, ",replicas=", 1);
    out->round_trip_ms = region_figure(line, ",round_trip_ms=", 1);
    out->behind_ms = region_figure(line, ",behind_seconds=", 1000);
    return true;
}

/* There is room for as many regions as there are members. */
static void note_regions(const char *info, bool is_first, struct cluster_report *report) {
    struct report_region region;
    for (size_t i = 0; i < report->count && read_region(info, i, &region); i++) {
        if (is_first && i == report->region_count) {
            report->regions[report->region_count++] = region;
        }
        for (size_t j = 0; j < report->region_count; j++) {
            struct report_region *known = &report->regions[j];
            if (strcmp(known->name, region.name) == 0 && region.behind_ms > known->behind_ms) {
                known->behind_ms = region.behind_ms;
            }
        }
    }
}

/* ---- one member ------------------------------------------------------------------------------ */

static void add(int64_t *sum, int64_t number) {
    if (number > 0 && *sum <= MOST_FIGURE) {
        *sum += number;
    }
}

static void sum_transfers(const struct reply *transfers, struct report_member *member) {
    int64_t *figures = member->figures;
    for (int i = FIGURE_TRANSFERS_IN; i <= FIGURE_TRANSFER_KEYS_DONE; i++) {
        figures[i] = 0;
    }
    for (size_t i = 0; i < transfers->count; i++) {
        const struct reply *transfer = &transfers->items[i];
        char to[sizeof member->id];
        text_field(transfer, "to", to, sizeof to);
        figures[strcmp(to, member->id) == 0 ? FIGURE_TRANSFERS_IN : FIGURE_TRANSFERS_OUT]++;
        add(&figures[FIGURE_TRANSFER_KEYS], number_field(transfer, "keys"));
        add(&figures[FIGURE_TRANSFER_KEYS_DONE], number_field(transfer, "keys-done"));
        figures[FIGURE_TRANSFER_BYTES_PER_S] = number_field(transfer, "bytes-per-s"); /* of all */
        figures[FIGURE_TRANSFER_ETA_S] = number_field(transfer, "eta-s");
    }
}

/* From the section "dynamo", whose first region is the member's own. */
static void note_quorums(const char *info, struct report_member *member) {
    struct report_region own;
    member->n = checked(info_text_number(info, "replication_factor"));
    member->r = checked(info_text_number(info, "read_quorum"));
    member->w = checked(info_text_number(info, "write_quorum"));
    info_text(info, "replicas", member->replicas, sizeof member->replicas);
    info_text(info, "replicas_step", member->replicas_step, sizeof member->replicas_step);
    info_text(info, "replicas_waits_for", member->replicas_waits_for,
              sizeof member->replicas_waits_for);
    if (read_region(info, 0, &own)) {
        memcpy(member->region, own.name, sizeof member->region);
        member->region_replicas = own.replicas;
    }
}

static void note_certificate(const char *info, struct report_member *member) {
    static const char name[] = "tls_certificate_days_left";
    static const char due[] = "tls_certificate_renewal_due";
    enum { OLD_RENEW_DAYS = 30 }; /* of releases that do not have that field */
    if (info_text_value(info, name).len > 0) {
        member->has_certificate = true;
        member->certificate_days = info_text_number(info, name);
        member->is_renewal_due = info_text_value(info, due).len > 0
                                     ? info_text_number(info, due) == 1
                                     : member->certificate_days < OLD_RENEW_DAYS;
    }
}

/* Right after a member's restart, a rollback of the next one could go unnoticed. That ends with one
 * sync, so it is waited for before it is reported. */
static const struct reply *ask_section(struct connection *connection, const char *section,
                                       struct report_member *member) {
    enum { TRIES = 100, PAUSE_US = 50000 };
    const char *pending = cluster_report_figure_name(FIGURE_MARKS_PENDING);
    for (int tries = 1;; tries++) {
        const struct reply *info = ask(connection, "INFO", section, REPLY_STRING, member->error);
        if (info == NULL || tries == TRIES ||
            info_text_number((const char *)info->text.data, pending) <= 0) {
            return info;
        }
        usleep(PAUSE_US);
    }
}

/* The sections are asked for one by one: a plain INFO would count the keys of the whole cluster. */
static void ask_member(struct connection *connection, struct cluster_report *report,
                       struct report_member *member) {
    static const char *const sections[] = {"dynamo", "persistence", "memory", "server"};
    for (size_t i = 0; i < sizeof sections / sizeof sections[0]; i++) {
        const struct reply *info = ask_section(connection, sections[i], member);
        if (info == NULL) {
            return;
        }
        const char *text = (const char *)info->text.data;
        note_regions(text, member == report->members, report);
        if (i == 0) {
            note_quorums(text, member);
        }
        note_certificate(text, member);
        member->evicts |= info_text_number(text, "maxmemory") > 0 &&
                          !info_text_is(text, "maxmemory_policy", "noeviction");
        info_text(text, "strict_databases", member->strict, sizeof member->strict);
        info_text(text, "refused_clone", member->refused_clone, sizeof member->refused_clone);
        info_text(text, "peer_secret", member->peer_secret, sizeof member->peer_secret);
        info_text(text, "recovery", member->recovery, sizeof member->recovery);
        info_text(text, "running_import", member->running_import, sizeof member->running_import);
        info_text(text, "other_cluster", member->other_cluster, sizeof member->other_cluster);
        info_text(text, "cluster_closed_reason", member->closed_reason,
                  sizeof member->closed_reason);
        member->is_unfounded |= info_text_is(text, "cluster_born", "0");
        info_text(text, "strict_without_vote", member->without_vote, sizeof member->without_vote);
        for (enum report_figure figure = 0; figure < FIGURE_TRANSFERS_IN; figure++) {
            if (member->figures[figure] < 0) {
                member->figures[figure] =
                    checked(info_text_number(text, cluster_report_figure_name(figure)));
            }
        }
    }
    const struct reply *transfers =
        ask(connection, "DYNCLUSTER", "TRANSFERS", REPLY_ARRAY, member->error);
    if (transfers != NULL) {
        sum_transfers(transfers, member);
        member->answered = true;
    }
}

bool cluster_report_is_up(const struct report_member *member) {
    return strcmp(member->state, "up") == 0 && strcmp(member->status, "removed") != 0;
}

bool cluster_report_address(const struct report_member *member, bool tls,
                            char out[REPORT_ADDRESS_BYTES]) {
    const char *colon = strrchr(member->address, ':');
    if (colon == NULL) {
        return false;
    }
    const int host_len = (int)(colon - member->address);
    const bool is_ipv6 = strchr(member->address, ':') != colon;
    const int64_t standalone = tls ? member->standalone_tls_port : member->standalone_port;
    const long long port = standalone > 0                ? standalone
                           : tls && member->tls_port > 0 ? member->tls_port
                                                         : strtoll(colon + 1, NULL, 10);
    snprintf(out, REPORT_ADDRESS_BYTES, "%s%.*s%s:%lld", is_ipv6 ? "[" : "", host_len,
             member->address, is_ipv6 ? "]" : "", port);
    return true;
}

static void visit_member(struct connection_options options, struct cluster_report *report,
                         struct report_member *member) {
    char address[REPORT_ADDRESS_BYTES];
    if (!cluster_report_address(member, options.tls, address)) {
        snprintf(member->error, sizeof member->error, "its address is not known");
        return;
    }
    options.address = address;
    struct connection *connection = connection_open(&options);
    ask_member(connection, report, member);
    connection_close(&connection);
}

/* ---- all members ----------------------------------------------------------------------------- */

void cluster_report_read_member(const struct reply *map, struct report_member *out) {
    *out = (struct report_member){.partitions = number_field(map, "partitions"),
                                  .heard_ms = number_field(map, "last-heard-ms"),
                                  .tls_port = number_field(map, "tls-port"),
                                  .standalone_port = number_field(map, "standalone-port"),
                                  .standalone_tls_port = number_field(map, "standalone-tls-port")};
    text_field(map, "id", out->id, sizeof out->id);
    text_field(map, "address", out->address, sizeof out->address);
    text_field(map, "zone", out->zone, sizeof out->zone);
    text_field(map, "state", out->state, sizeof out->state);
    text_field(map, "status", out->status, sizeof out->status);
    for (int i = 0; i < FIGURE_COUNT; i++) {
        out->figures[i] = -1;
    }
}

bool cluster_report_list(struct connection *connection, struct cluster_report *report,
                         char error[REPORT_ERROR_BYTES]) {
    const struct reply *nodes = ask(connection, "DYNCLUSTER", "NODES", REPLY_ARRAY, error);
    if (nodes == NULL) {
        return false;
    }
    report->members = nodes->count > 0 ? calloc(nodes->count, sizeof *report->members) : NULL;
    report->regions = nodes->count > 0 ? calloc(nodes->count, sizeof *report->regions) : NULL;
    if (report->members == NULL || report->regions == NULL) {
        snprintf(error, REPORT_ERROR_BYTES, "%s",
                 nodes->count > 0 ? rd_err_text(RD_ENOMEM) : "the node lists no members");
        return false;
    }
    for (size_t i = 0; i < nodes->count; i++) {
        struct report_member *member = &report->members[report->count];
        cluster_report_read_member(&nodes->items[i], member);
        /* A removed member that still has partitions is shown until they are taken over. */
        report->count += i == 0 || strcmp(member->status, "removed") != 0 || member->partitions > 0;
    }
    return true;
}

bool cluster_report_gather(const struct connection_options *from, struct cluster_report *out,
                           char error[REPORT_ERROR_BYTES]) {
    *out = (struct cluster_report){0};
    struct connection *connection = connection_open(from);
    const bool listed = cluster_report_list(connection, out, error);
    if (listed) {
        ask_member(connection, out, &out->members[0]);
    }
    connection_close(&connection);
    for (size_t i = 1; i < out->count; i++) {
        struct report_member *member = &out->members[i];
        if (cluster_report_is_up(member)) {
            visit_member(*from, out, member);
        }
    }
    return listed;
}

/* A node that has missed the last cuts has old figures, and a new one knows of no loss. */
static void find_reach(const struct cluster_report *report, struct report_backups *all) {
    enum { RECENT_S = 5 };
    all->begin_s = all->covered_s = all->keep_s = all->missing_s = -1;
    for (size_t i = 0; i < report->count; i++) {
        const int64_t *figures = report->members[i].figures;
        if (figures[FIGURE_CUT_AGE_S] <= all->cut_age_s + RECENT_S &&
            figures[FIGURE_HISTORY_MISSING_S] > all->missing_s) {
            all->begin_s = figures[FIGURE_HISTORY_BEGIN_S];
            all->covered_s = figures[FIGURE_HISTORY_COVERED_S];
            all->keep_s = figures[FIGURE_HISTORY_KEEP_S];
            all->missing_s = figures[FIGURE_HISTORY_MISSING_S];
        }
    }
}

struct report_backups cluster_report_backups(const struct cluster_report *report) {
    struct report_backups all = {.backup_age_s = -1, .cut_age_s = -1};
    for (size_t i = 0; i < report->count; i++) {
        const int64_t backup_s = report->members[i].figures[FIGURE_BACKUP_AGE_S];
        const int64_t cut_s = report->members[i].figures[FIGURE_CUT_AGE_S];
        all.without_backup += report->members[i].answered && backup_s < 0;
        all.backup_age_s = backup_s > all.backup_age_s ? backup_s : all.backup_age_s;
        if (cut_s >= 0 && (all.cut_age_s < 0 || cut_s < all.cut_age_s)) {
            all.cut_age_s = cut_s;
        }
    }
    find_reach(report, &all);
    return all;
}

const char *cluster_report_age(int64_t seconds, char out[REPORT_AGE_BYTES]) {
    static const struct {
        long long seconds;
        const char *name;
    } units[] = {{86400, "days"}, {3600, "h"}, {60, "min"}, {1, "s"}};
    size_t i = 0;
    while (units[i].seconds > 1 && seconds < 2 * units[i].seconds) {
        i++;
    }
    snprintf(out, REPORT_AGE_BYTES, "%lld %s", seconds / units[i].seconds, units[i].name);
    return out;
}

void cluster_report_free(struct cluster_report *report) {
    free(report->members);
    free(report->regions);
    buf_free(&report->problems);
    buf_free(&report->warnings);
    *report = (struct cluster_report){0};
}
