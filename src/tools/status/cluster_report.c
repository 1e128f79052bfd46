/* Asks the members of a cluster for their state. It judges nothing: see health/diagnosis.h. */
#include "tools/status/cluster_report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/show.h"
#include "resp/info_text.h"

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

static int64_t number_field(const struct reply *map, const char *name) {
    const struct reply value = field(map, name);
    return value.type == REPLY_INTEGER ? cluster_report_checked(value.integer) : -1;
}

static void text_field(const struct reply *map, const char *name, char *out, size_t room) {
    const struct reply value = field(map, name);
    show_plainly(out, room, value.text.data, value.text.len);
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

/* ---- one member ------------------------------------------------------------------------------ */

static void add(int64_t *sum, int64_t number) {
    if (number > 0 && cluster_report_checked(*sum) >= 0) {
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
    for (size_t i = 0; i < REPORT_SECTIONS; i++) {
        const struct reply *info = ask_section(connection, cluster_report_section(i), member);
        if (info == NULL) {
            return;
        }
        cluster_report_read_info(report, member, (const char *)info->text.data);
    }
    const struct reply *transfers =
        ask(connection, "DYNCLUSTER", "TRANSFERS", REPLY_ARRAY, member->error);
    if (transfers != NULL) {
        sum_transfers(transfers, member);
        member->answered = true;
    }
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
    cluster_report_clear_figures(out);
}

bool cluster_report_list(struct connection *connection, struct cluster_report *report,
                         char error[REPORT_ERROR_BYTES]) {
    const struct reply *nodes = ask(connection, "DYNCLUSTER", "NODES", REPLY_ARRAY, error);
    if (nodes == NULL) {
        return false;
    }
    if (nodes->count == 0 || cluster_report_make(nodes->count, report) != RD_OK) {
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

/* Gives each address the port at which that member is asked. */
static void rename_members(struct cluster_report *report, bool tls) {
    for (size_t i = 0; i < report->count; i++) {
        struct report_member *member = &report->members[i];
        char address[REPORT_ADDRESS_BYTES];
        if (cluster_report_address(member, tls, address)) {
            char *port = strrchr(member->address, ':');
            snprintf(port, sizeof member->address - (size_t)(port - member->address), "%s",
                     strrchr(address, ':'));
        }
    }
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
    rename_members(out, from->tls);
    for (size_t i = 1; i < out->count; i++) {
        struct report_member *member = &out->members[i];
        if (cluster_report_is_up(member)) {
            visit_member(*from, out, member);
        }
    }
    return listed;
}
