/* The metrics of a node. Those with labels are listed in doc/monitoring.md, by hand; a test holds
 * that list to this file. */
#include "server/web/metrics.h"

#include <stdio.h>

#include "server/clients/client_list.h"
#include "server/commands/info_facts.h"
#include "server/commands/info_fields.h"
#include "server/describe.h"
#include "server/table/command_table.h"
#include "server/web/exposition.h"
#include "server/web/http.h"
#include "server/web/survey.h"
#include "server/web/visitor.h"

#define OPEN_METRICS "application/openmetrics-text"
#define SHORT_ID_HEX 12
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* ---- the fields of INFO ---------------------------------------------------------------------- */

static void put_field(struct exposition *text, const struct info_field *field,
                      const struct info_facts *facts) {
    char name[INFO_METRIC_BYTES];
    info_metric_name(field, name);
    exposition_family(text, name, field->kind == INFO_COUNTER ? METRIC_COUNTER : METRIC_GAUGE,
                      field->help);
    exposition_sample(text, info_base_value(field, facts));
}

static void put_fields(struct exposition *text, const struct info_facts *facts) {
    size_t count;
    const struct info_section *sections = info_sections(&count);
    const struct info_section *end = sections + count;
    exposition_family(text, "redynamo_node", METRIC_INFO, "The node, its release and its cluster.");
    for (const struct info_section *section = sections; section < end; section++) {
        for (size_t i = 0; i < section->count; i++) {
            const struct info_field *field = &section->fields[i];
            if (field->kind == INFO_LABEL) {
                exposition_label(text, field->metric != NULL ? field->metric : field->name,
                                 info_text(field, facts));
            }
        }
    }
    exposition_sample(text, 1);
    for (const struct info_section *section = sections; section < end; section++) {
        for (size_t i = 0; i < section->count; i++) {
            const struct info_field *field = &section->fields[i];
            if (info_is_measured(field, facts)) {
                put_field(text, field, facts);
            }
        }
    }
}

/* ---- the lists of INFO ----------------------------------------------------------------------- */

static void put_commands(struct exposition *text, const struct server *server) {
    static const char *const families[][2] = {
        {"redynamo_commands", "Calls of a command."},
        {"redynamo_commands_rejected", "Calls that were refused before they ran."},
        {"redynamo_commands_failed", "Calls that ran and ended with an error."},
    };
    const struct clients *clients = server->clients;
    size_t total = command_total(clients->commands);
    struct latency_counts times;
    for (size_t f = 0; f < COUNT(families); f++) {
        exposition_family(text, families[f][0], METRIC_COUNTER, families[f][1]);
        for (size_t i = 0; i < total; i++) {
            const struct command_stats *stats = &clients->command_stats[i];
            const uint64_t values[COUNT(families)] = {stats->calls, stats->rejected, stats->failed};
            if (stats->calls > 0 || stats->rejected > 0) {
                exposition_label(text, "cmd", command_by_ordinal(clients->commands, i)->name);
                exposition_sample(text, (double)values[f]);
            }
        }
    }
    exposition_family(text, "redynamo_command_duration_seconds", METRIC_HISTOGRAM,
                      "How long a command took, with the wait for other replicas.");
    for (size_t i = 0; i < total; i++) {
        if (survey_command(server, i, &times)) {
            exposition_label(text, "cmd", command_by_ordinal(clients->commands, i)->name);
            exposition_histogram(text, &times);
        }
    }
}

static void put_errors(struct exposition *text, const struct clients *clients) {
    exposition_family(text, "redynamo_errors", METRIC_COUNTER, "Errors sent to clients, by code.");
    for (size_t i = 0; i < clients->error_count; i++) {
        exposition_label(text, "err", clients->errors[i].code);
        exposition_sample(text, (double)clients->errors[i].count);
    }
}

static void put_databases(struct exposition *text, struct server *server,
                          const struct info_facts *facts) {
    static const char *const families[][2] = {
        {"redynamo_db_keys", "Keys of a database that this node has a replica of."},
        {"redynamo_db_keys_expiring", "An estimate of how many of them have a TTL."},
    };
    uint64_t first_keys = facts->store.live_keys - facts->store.above_keys;
    struct info_database db;
    char name[16];
    for (size_t f = 0; f < COUNT(families); f++) {
        exposition_family(text, families[f][0], METRIC_GAUGE, families[f][1]);
        for (uint32_t i = 0; info_next_database(server, facts, first_keys, i, &db);
             i = db.number + 1) {
            snprintf(name, sizeof name, "db%u", db.number);
            exposition_label(text, "db", name);
            exposition_sample(text, (double)(f == 0 ? db.keys : db.expiring));
        }
    }
    exposition_family(text, "redynamo_average_ttl_seconds", METRIC_GAUGE,
                      "The average time to live of the keys that have one.");
    exposition_sample(text, (double)facts->node.expiring_ms / 1e3);
}

/* ---- members --------------------------------------------------------------------------------- */

/* Sets the labels that name a member. False, and nothing is set: it has no metrics. */
static bool label_peer(struct exposition *text, const struct survey_member *member) {
    char id[SHORT_ID_HEX + 1];
    if (!member->shown || member->view.self) {
        return false;
    }
    snprintf(id, sizeof id, "%.*s", SHORT_ID_HEX, member->id);
    exposition_label(text, "peer", member->address);
    exposition_label(text, "peer_id", id);
    return true;
}

static void put_peer_gauges(struct exposition *text, const struct survey *survey) {
    static const char *const families[][2] = {
        {"redynamo_peer_up", "1 if the member is up, 0 if it is suspect or down."},
        {"redynamo_peer_last_heard_seconds", "Time since this node last heard from the member."},
        {"redynamo_peer_partitions", "Partitions of which the member is a home replica."},
        {"redynamo_peer_hints_pending", "Hints that this node keeps for the member."},
        {"redynamo_peer_hint_bytes", "The size of the hints that this node keeps for the member."},
        {"redynamo_peer_replication_lag_seconds", "The age of the oldest hint for the member."},
    };
    for (size_t f = 0; f < COUNT(families); f++) {
        exposition_family(text, families[f][0], METRIC_GAUGE, families[f][1]);
        for (size_t i = 0; i < survey->count; i++) {
            const struct survey_member *member = &survey->members[i];
            const struct member_view *view = &member->view;
            const double values[COUNT(families)] = {
                view->state == MEMBER_UP, (double)view->heard_ms / 1e3,
                view->partitions,         (double)view->hints_pending,
                (double)view->hint_bytes, (double)member->hint_age_ms / 1e3};
            if (label_peer(text, member)) {
                exposition_sample(text, values[f]);
            }
        }
    }
}

static void put_peers(struct exposition *text, const struct survey *survey) {
    const struct survey_member *end = survey->members + survey->count, *member;
    exposition_family(text, "redynamo_peer", METRIC_INFO, "Another member, as this node sees it.");
    for (member = survey->members; member < end; member++) {
        if (label_peer(text, member)) {
            exposition_label(text, "zone", member->view.zone);
            exposition_label(text, "state", describe_state(member->view.state));
            exposition_label(text, "status", describe_status(member->view.status));
            exposition_sample(text, 1);
        }
    }
    put_peer_gauges(text, survey);
    exposition_family(text, "redynamo_peer_clock_ahead_seconds", METRIC_GAUGE,
                      "How far the member's clock is ahead of the others; negative if behind.");
    for (member = survey->members; member < end; member++) {
        if (member->clock_known && label_peer(text, member)) {
            exposition_sample(text, (double)member->clock_ahead_ms / 1e3);
        }
    }
    exposition_family(text, "redynamo_peer_response_duration_seconds", METRIC_HISTOGRAM,
                      "How long the member took to answer reads and writes of this node.");
    for (member = survey->members; member < end; member++) {
        if (label_peer(text, member)) {
            exposition_histogram(text, &member->times);
        }
    }
}

static void put_transfers(struct exposition *text, const struct survey *survey) {
    static const char *const families[][2] = {
        {"redynamo_transfer_partitions",
         "Partitions still to move between this node and a member."},
        {"redynamo_transfer_keys", "Keys in these partitions, as far as they have been counted."},
        {"redynamo_transfer_keys_done", "Keys of these partitions that have moved."},
        {"redynamo_transfer_done_bytes", "Bytes of these partitions that have moved."},
    };
    for (size_t f = 0; f < COUNT(families); f++) {
        exposition_family(text, families[f][0], METRIC_GAUGE, families[f][1]);
        for (size_t i = 0; i < survey->count * SURVEY_DIRECTIONS; i++) {
            const struct survey_member *member = &survey->members[i / SURVEY_DIRECTIONS];
            const struct survey_transfers *sum = &member->transfers[i % SURVEY_DIRECTIONS];
            const uint64_t values[COUNT(families)] = {sum->partitions, sum->keys, sum->keys_done,
                                                      sum->bytes_done};
            if (sum->partitions > 0 && label_peer(text, member)) {
                exposition_label(text, "direction",
                                 i % SURVEY_DIRECTIONS == SURVEY_IN ? "in" : "out");
                exposition_sample(text, (double)values[f]);
            }
        }
    }
    exposition_family(text, "redynamo_transfer_bytes_per_second", METRIC_GAUGE,
                      "How fast all transfers of this node went in the last seconds.");
    exposition_sample(text, (double)survey->pace.bytes_per_s);
    exposition_family(text, "redynamo_transfer_remaining_seconds", METRIC_GAUGE,
                      "An estimate of the time until all transfers of this node are done.");
    if (survey->pace.eta_s >= 0) {
        exposition_sample(text, (double)survey->pace.eta_s);
    }
}

static enum rd_err write_metrics(struct server *server, bool open_metrics, struct buf *out) {
    struct exposition text = {.out = out, .open_metrics = open_metrics};
    struct info_facts facts;
    struct survey survey;
    if (survey_take(server, &survey) != RD_OK) {
        return RD_ENOMEM;
    }
    info_gather(server, INFO_NEEDS_ALL, &facts);
    put_fields(&text, &facts);
    put_commands(&text, server);
    put_errors(&text, server->clients);
    put_databases(&text, server, &facts);
    put_peers(&text, &survey);
    put_transfers(&text, &survey);
    survey_free(&survey);
    return exposition_end(&text);
}

void metrics_answer(const struct visitor *visitor) {
    char why[ACL_REASON_BYTES];
    struct buf body = {0};
    if (!visitor_may(visitor, "info", why)) {
        http_refuse(visitor->request, HTTP_STATUS_FORBIDDEN, why);
        return;
    }
    bool open_metrics = strstr(http_header(visitor->request, "Accept"), OPEN_METRICS) != NULL;
    enum rd_err err = write_metrics(visitor->server, open_metrics, &body);
    http_answer(visitor->request, err,
                open_metrics ? OPEN_METRICS "; version=1.0.0; charset=utf-8"
                             : "text/plain; version=0.0.4; charset=utf-8",
                resp_slice_of(&body));
    buf_free(&body);
}
