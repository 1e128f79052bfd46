/* Members and commands, for metrics and the status page. See survey.h. */
#include "server/web/survey.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "replication/node/node.h"
#include "server/clients/connections/client_list.h"
#include "server/clock.h"
#include "server/commands/info/info_facts.h"

static void add_transfers(const struct node *node, struct survey *survey) {
    struct transfer_view moves;
    for (uint32_t p = 0; p < node_live(node)->conf->partitions; p++) {
        if (!node_transfer(node, (uint16_t)p, &moves)) {
            continue;
        }
        bool comes = survey->members[moves.to].view.self;
        struct survey_member *other = &survey->members[comes ? moves.from : moves.to];
        struct survey_transfers *sum = &other->transfers[comes ? SURVEY_IN : SURVEY_OUT];
        other->shown = true;
        sum->partitions++;
        sum->keys += moves.keys > 0 ? (uint64_t)moves.keys : 0;
        sum->keys_done += moves.keys_done;
        sum->bytes_done += moves.bytes_done;
    }
}

enum rd_err survey_take(struct server *server, struct survey *out) {
    const struct node *node = driver_node(server->driver);
    struct instant now = clock_now();
    struct survey survey = {.count = *node_live(node)->member_count};
    survey.members = calloc(survey.count, sizeof *survey.members);
    survey.regions = calloc(survey.count, sizeof *survey.regions);
    if (survey.members == NULL || survey.regions == NULL) {
        survey_free(&survey);
        return RD_ENOMEM;
    }
    size_t cursor = 0;
    while (node_next_region(node, now, &cursor, &survey.regions[survey.region_count])) {
        survey.region_count++;
    }
    for (size_t i = 0; i < survey.count; i++) {
        struct survey_member *member = &survey.members[i];
        const struct member_view *view = &member->view;
        node_member(node, i, now, &member->view);
        member->shown = view->self || view->status != MEMBER_REMOVED ||
                        (!view->twice && (view->hints_pending > 0 || view->partitions > 0));
        text_hex(view->id.bytes, NODE_ID_BYTES, member->id);
        snprintf(member->address, sizeof member->address, "%s:%u", view->address.host,
                 (unsigned)view->address.port);
        member->hint_age_ms = info_hint_age_ms(view, now);
        member->clock_known = view->state != MEMBER_DOWN && view->has_clock;
        member->clock_ahead_ms = view->clock_ahead_ms;
        member->times = view->times != NULL ? *view->times : (struct latency_counts){0};
    }
    add_transfers(node, &survey);
    struct node_health health;
    node_health(node, now, &health);
    survey.pace = health.pace;
    *out = survey;
    return RD_OK;
}

void survey_free(struct survey *survey) {
    free(survey->members);
    free(survey->regions);
    *survey = (struct survey){0};
}

bool survey_command(const struct server *server, size_t ordinal, struct latency_counts *out) {
    const struct histogram *times = server->telemetry->commands[ordinal];
    uint64_t counted = 0;
    if (times == NULL) {
        return false;
    }
    for (unsigned i = 0; i < LATENCY_BUCKETS; i++) {
        uint64_t below = i + 1 < LATENCY_BUCKETS ? histogram_below(times, LATENCY_FIRST_OCTAVE + i)
                                                 : times->count;
        out->buckets[i] = below - counted;
        counted = below;
    }
    out->sum_us = server->clients->command_stats[ordinal].latency_us;
    return true;
}
