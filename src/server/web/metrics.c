/* The metrics of a node. Those with labels are listed in doc/operate/monitoring.md, by hand; a test
 * holds that list to this file. */
#include "server/web/metrics.h"

#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>

#include "exec/table/command_table.h"
#include "replication/node/node_limits.h"
#include "replication/values/ring/database_name.h"
#include "server/clients/connections/client_list.h"
#include "server/commands/info/info_facts.h"
#include "server/commands/info/info_fields.h"
#include "server/config/config.h"
#include "server/describe.h"
#include "server/web/exposition.h"
#include "server/web/http.h"
#include "server/web/inquiry.h"
#include "server/web/probes.h"
#include "server/web/survey.h"
#include "server/web/visitor.h"

#define OPEN_METRICS "application/openmetrics-text"
#define SHORT_ID_HEX 12
#define SLICE_BYTES ((size_t)32 << 10) /* no further histogram is begun */
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

struct scrapes {
    struct server *server;   /* borrowed */
    struct inquiry *inquiry; /* borrowed */
    struct event *turn;      /* owned: writes the next slice */
    struct waiting {
        struct evhttp_request *request;
        bool open_metrics;
    } queue[HTTP_CONNECTIONS];
    size_t count;

    /* Of the first in the queue. */
    size_t step; /* in `steps` */
    size_t item; /* where that step goes on in the next slice; 0: it does not */
    bool awaits_problems;
    struct buf slice;
    struct exposition text;
    struct info_facts facts; /* only its numbers last beyond put_fields */
    struct survey survey;
};

/* Writes the histograms of `count` things, from `item` on, as far as they fit into the slice. */
static void put_histograms(struct scrapes *scrapes, size_t count,
                           void (*put_one)(struct scrapes *scrapes, size_t index)) {
    while (scrapes->item < count && buf_len(&scrapes->slice) < SLICE_BYTES) {
        put_one(scrapes, scrapes->item++);
    }
    scrapes->item = scrapes->item < count ? scrapes->item : 0;
}

/* ---- the fields of INFO ---------------------------------------------------------------------- */

static void put_field(struct exposition *text, const struct info_field *field,
                      const struct info_facts *facts) {
    char name[INFO_METRIC_BYTES];
    info_metric_name(field, name);
    exposition_family(text, name, field->kind == INFO_COUNTER ? METRIC_COUNTER : METRIC_GAUGE,
                      field->help);
    exposition_sample(text, info_base_value(field, facts));
}

static void put_fields(struct scrapes *scrapes) {
    struct exposition *text = &scrapes->text;
    const struct info_facts *facts = &scrapes->facts;
    info_gather(scrapes->server, INFO_NEEDS_ALL, &scrapes->facts);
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
    exposition_family(text, "redynamo_master", METRIC_GAUGE,
                      "1 if this node is the master that clients are sent to.");
    exposition_sample(text, probes_is_master(scrapes->server));
}

/* ---- the lists of INFO ----------------------------------------------------------------------- */

static void put_commands(struct scrapes *scrapes) {
    static const char *const families[][2] = {
        {"redynamo_commands", "Calls of a command."},
        {"redynamo_commands_rejected", "Calls that were refused before they ran."},
        {"redynamo_commands_failed", "Calls that ran and ended with an error."},
    };
    struct exposition *text = &scrapes->text;
    const struct clients *clients = scrapes->server->clients;
    size_t total = command_total(clients->commands);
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
}

static void put_command_time(struct scrapes *scrapes, size_t ordinal) {
    const struct command_table *table = scrapes->server->clients->commands;
    struct latency_counts times;
    if (survey_command(scrapes->server, ordinal, &times)) {
        exposition_label(&scrapes->text, "cmd", command_by_ordinal(table, ordinal)->name);
        exposition_histogram(&scrapes->text, &times);
    }
}

static void put_command_times(struct scrapes *scrapes) {
    put_histograms(scrapes, command_total(scrapes->server->clients->commands), put_command_time);
}

static void put_errors(struct scrapes *scrapes) {
    struct exposition *text = &scrapes->text;
    const struct clients *clients = scrapes->server->clients;
    exposition_family(text, "redynamo_errors", METRIC_COUNTER, "Errors sent to clients, by code.");
    for (size_t i = 0; i < clients->error_count; i++) {
        exposition_label(text, "err", clients->errors[i].code);
        exposition_sample(text, (double)clients->errors[i].count);
    }
}

static void label_database(struct exposition *text, uint32_t number) {
    char name[16];
    snprintf(name, sizeof name, "db%u", number);
    exposition_label(text, "db", number == DATABASE_STANDALONE ? DATABASE_STANDALONE_WORD : name);
}

static void put_database_limits(struct scrapes *scrapes) {
    struct exposition *text = &scrapes->text;
    struct node *node = driver_node(scrapes->server->driver);
    const struct memory_limit *limit = node_live(node)->limit;
    (void)node_measure_sizes(node,
                             driver_now(scrapes->server->driver).mono_us); /* for the next scrape */
    exposition_family(text, "redynamo_db_used_bytes", METRIC_GAUGE,
                      "The size of a database's keys on this node, as a limit counts it.");
    for (size_t i = 0; i < limit->usage.group_count; i++) {
        const uint32_t number = limit->usage.groups[i].database;
        uint64_t bytes = 0;
        if (number != DATABASE_SCRIPTS && node_database_size(node, number, &bytes)) {
            label_database(text, number);
            exposition_sample(text, (double)bytes);
        }
    }
    exposition_family(text, "redynamo_db_maxmemory_bytes", METRIC_GAUGE,
                      "The limit of a database that has its own.");
    for (size_t i = 0; i < limit->databases.count; i++) {
        const struct size_limit *own = &limit->databases.items[i];
        label_database(text, own->database);
        exposition_label(text, "policy", info_policy(scrapes->server, own->database));
        exposition_sample(text, (double)own->bytes);
    }
}

static void put_databases(struct scrapes *scrapes) {
    static const char *const families[][2] = {
        {"redynamo_db_keys", "Keys of a database that this node has a replica of."},
        {"redynamo_db_keys_expiring", "How many of them have a TTL."},
    };
    struct exposition *text = &scrapes->text;
    const struct info_facts *facts = &scrapes->facts;
    uint64_t first_keys = info_count_keys(scrapes->server, 0);
    struct info_database db;
    for (size_t f = 0; f < COUNT(families); f++) {
        exposition_family(text, families[f][0], METRIC_GAUGE, families[f][1]);
        for (uint32_t i = 0; info_next_database(scrapes->server, facts, first_keys, i, &db);
             i = db.number + 1) {
            label_database(text, db.number);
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
    char id[SHORT_ID_HEX + 1] = "";
    if (!member->shown || member->view.self) {
        return false;
    }
    memcpy(id, member->id, SHORT_ID_HEX);
    exposition_label(text, "peer", member->address);
    exposition_label(text, "peer_id", id);
    return true;
}

static void take_survey(struct scrapes *scrapes) {
    scrapes->text.err = survey_take(scrapes->server, &scrapes->survey);
}

static void put_peer_gauges(struct scrapes *scrapes) {
    struct exposition *text = &scrapes->text;
    const struct survey *survey = &scrapes->survey;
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

static void put_peers(struct scrapes *scrapes) {
    struct exposition *text = &scrapes->text;
    const struct survey *survey = &scrapes->survey;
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
    exposition_family(text, "redynamo_peer_clock_ahead_seconds", METRIC_GAUGE,
                      "How far the member's clock is ahead of the others; negative if behind.");
    for (member = survey->members; member < end; member++) {
        if (member->clock_known && label_peer(text, member)) {
            exposition_sample(text, (double)member->clock_ahead_ms / 1e3);
        }
    }
    exposition_family(text, "redynamo_peer_response_duration_seconds", METRIC_HISTOGRAM,
                      "How long the member took to answer reads and writes of this node.");
}

static void put_peer_time(struct scrapes *scrapes, size_t index) {
    const struct survey_member *member = &scrapes->survey.members[index];
    if (label_peer(&scrapes->text, member)) {
        exposition_histogram(&scrapes->text, &member->times);
    }
}

static void put_peer_times(struct scrapes *scrapes) {
    put_histograms(scrapes, scrapes->survey.count, put_peer_time);
}

static void put_transfers(struct scrapes *scrapes) {
    struct exposition *text = &scrapes->text;
    const struct survey *survey = &scrapes->survey;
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

static void put_regions(struct scrapes *scrapes) {
    struct exposition *text = &scrapes->text;
    const struct survey *survey = &scrapes->survey;
    static const char *const families[][2] = {
        {"redynamo_region_members", "Members in the region."},
        {"redynamo_region_members_up", "Those of them that are up."},
        {"redynamo_region_replicas", "Home replicas that the region has of a key."},
        {"redynamo_region_round_trip_seconds", "The round trip from this node to the region."},
        {"redynamo_region_behind_seconds",
         "The age of the oldest write that this node has yet to bring to a member in the region."},
    };
    for (size_t f = 0; f < COUNT(families); f++) {
        exposition_family(text, families[f][0], METRIC_GAUGE, families[f][1]);
        for (size_t i = 0; i < survey->region_count; i++) {
            const struct region_view *region = &survey->regions[i];
            const double values[COUNT(families)] = {
                region->members, region->members_up, region->replicas,
                (double)region->round_trip_us / 1e6, (double)region->behind_ms / 1e3};
            exposition_label(text, "peer_region", region->name);
            exposition_sample(text, values[f]);
        }
    }
}

/* ---- problems -------------------------------------------------------------------------------- */

/* A timer fires only after the loop has looked at its sockets; an active event would run before. */
static void await_turn(struct scrapes *scrapes) {
    static const struct timeval at_once = {0, 0};
    if (evtimer_add(scrapes->turn, &at_once) != 0) {
        event_active(scrapes->turn, EV_TIMEOUT, 0);
    }
}

static bool repeats_labels(const struct diagnosis *diagnosis, const struct finding *finding) {
    for (const struct finding *earlier = diagnosis->findings; earlier < finding; earlier++) {
        if (earlier->code == finding->code && strcmp(earlier->subject, finding->subject) == 0) {
            return true;
        }
    }
    return false;
}

static void put_problems(void *arg, const struct diagnosis *diagnosis) {
    struct scrapes *scrapes = arg;
    struct exposition *text = &scrapes->text;
    exposition_family(text, "redynamo_problem", METRIC_GAUGE,
                      "1 for each problem that this node finds in the cluster.");
    for (size_t i = 0; diagnosis != NULL && i < diagnosis->count; i++) {
        const struct finding *finding = &diagnosis->findings[i];
        const struct problem_row *row = problem_row(finding->code);
        if (!repeats_labels(diagnosis, finding)) {
            exposition_label(text, "code", row->code);
            exposition_label(text, "severity", problem_severity_name(row->severity));
            exposition_label(text, "subject", finding->subject);
            exposition_label(text, "meaning", row->meaning);
            exposition_label(text, "advice", row->advice);
            exposition_sample(text, 1);
        }
    }
    text->err = diagnosis == NULL ? RD_ENOMEM : text->err;
    scrapes->awaits_problems = false;
    await_turn(scrapes);
}

/* The next step follows when the other members have answered. */
static void ask_for_problems(struct scrapes *scrapes) {
    scrapes->awaits_problems = inquiry_ask(scrapes->inquiry, put_problems, scrapes);
    scrapes->text.err = scrapes->awaits_problems ? scrapes->text.err : RD_ENOMEM;
}

/* ---- slices ---------------------------------------------------------------------------------- */

/* A family of histograms is declared at the end of the step before them. */
static void (*const steps[])(struct scrapes *scrapes) = {
    ask_for_problems, put_fields,          put_commands, put_command_times, put_errors,
    put_databases,    put_database_limits, take_survey,  put_peer_gauges,   put_peers,
    put_peer_times,   put_transfers,       put_regions};

/* Answers the first in the queue. */
static void finish(struct scrapes *scrapes) {
    const struct waiting *first = scrapes->queue;
    enum rd_err err = exposition_end(&scrapes->text);
    http_answer(first->request, err,
                first->open_metrics ? OPEN_METRICS "; version=1.0.0; charset=utf-8"
                                    : "text/plain; version=0.0.4; charset=utf-8",
                resp_slice_of(&scrapes->slice));
    buf_free(&scrapes->slice);
    survey_free(&scrapes->survey);
    scrapes->step = scrapes->item = 0;
    memmove(scrapes->queue, first + 1, --scrapes->count * sizeof *first);
}

static void on_turn(evutil_socket_t fd, short what, void *arg) {
    struct scrapes *scrapes = arg;
    const struct waiting *first = scrapes->queue;
    struct exposition *text = &scrapes->text;
    (void)fd;
    (void)what;
    if (scrapes->awaits_problems) {
        return;
    }
    if (scrapes->step == 0) {
        *text = (struct exposition){.out = &scrapes->slice, .open_metrics = first->open_metrics};
    }
    steps[scrapes->step](scrapes);
    scrapes->step += scrapes->item == 0;
    if (scrapes->awaits_problems) {
        return;
    }
    if (text->err == RD_OK) {
        text->err = http_add_body(first->request, resp_slice_of(&scrapes->slice));
    }
    buf_truncate(&scrapes->slice, 0);
    if (text->err != RD_OK || scrapes->step == COUNT(steps)) {
        finish(scrapes);
    }
    if (scrapes->count > 0) {
        await_turn(scrapes);
    }
}

void scrapes_answer(struct scrapes *scrapes, const struct visitor *visitor) {
    char why[ACL_REASON_BYTES];
    struct evhttp_request *request = visitor->request;
    if (!visitor_may(visitor, "info", why)) {
        http_refuse(request, HTTP_STATUS_FORBIDDEN, why);
    } else if (scrapes->count == COUNT(scrapes->queue)) {
        http_refuse(request, HTTP_SERVUNAVAIL, "Too many scrapes are under way. Try again.");
    } else {
        bool open_metrics = strstr(http_header(request, "Accept"), OPEN_METRICS) != NULL;
        scrapes->queue[scrapes->count++] = (struct waiting){request, open_metrics};
        await_turn(scrapes);
    }
}

enum rd_err scrapes_new(struct server *server, struct inquiry *inquiry, struct scrapes **out) {
    struct scrapes *scrapes = calloc(1, sizeof *scrapes);
    struct event *turn = scrapes == NULL ? NULL : evtimer_new(server->base, on_turn, scrapes);
    if (turn == NULL) {
        free(scrapes);
        return RD_ENOMEM;
    }
    scrapes->server = server;
    scrapes->inquiry = inquiry;
    scrapes->turn = turn;
    *out = scrapes;
    return RD_OK;
}

void scrapes_free(struct scrapes **scrapes) {
    struct scrapes *gone = *scrapes;
    if (gone == NULL) {
        return;
    }
    for (size_t i = 0; i < gone->count; i++) {
        http_refuse(gone->queue[i].request, HTTP_SERVUNAVAIL, "The node is stopping.");
    }
    (void)exposition_end(&gone->text);
    buf_free(&gone->slice);
    survey_free(&gone->survey);
    event_free(gone->turn);
    free(gone);
    *scrapes = NULL;
}
