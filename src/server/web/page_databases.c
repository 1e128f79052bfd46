/* See page_databases.h. */
#include "server/web/page_databases.h"

#include <string.h>

#include "health/rehearsals.h"
#include "replication/values/ring/database_name.h"
#include "server/commands/info/database_list.h"
#include "server/config/config.h"
#include "server/server.h"

enum rd_err page_databases_write_ports(struct server *server, struct resp_writer *w) {
    const struct config *config = server->config;
    resp_write_map(w, 5);
    resp_write_text(w, "port");
    resp_write_int(w, config->port != 0 ? config->port : config->tls_port);
    resp_write_text(w, "standalonePort");
    resp_write_int(w, config->standalone_port != 0 ? config->standalone_port
                                                   : config->standalone_tls_port);
    resp_write_text(w, "hasStandalone");
    resp_write_int(w, config_serves_standalone(config));
    resp_write_text(w, "isSharded");
    resp_write_int(w, !database_is_whole(config->partitioner, 0));
    resp_write_text(w, "databases");
    return resp_write_int(w, config_databases(config));
}

static void write_member(struct resp_writer *w, const struct report_member *member) {
    static const char start[] = "\n" DATABASE_LIST_PREFIX;
    struct resp_deferred lines;
    resp_write_map(w, 2);
    resp_write_text(w, "id");
    resp_write_text(w, member->id);
    resp_write_text(w, "lines");
    resp_write_open(w, &lines);
    for (const char *at = strstr((const char *)buf_data(&member->databases), start); at != NULL;
         at = strstr(at, start)) {
        at += strlen(start);
        resp_write_bulk(w, at, strcspn(at, "\r\n"));
    }
    resp_write_close_array(w, &lines);
}

enum rd_err page_databases_write(const struct cluster_report *report, struct resp_writer *w) {
    struct resp_deferred members;
    resp_write_open(w, &members);
    for (size_t i = 0; i < report->count; i++) {
        if (buf_len(&report->members[i].databases) > 0) {
            write_member(w, &report->members[i]);
        }
    }
    return resp_write_close_array(w, &members);
}

static void write_prefixes(const struct cluster_report *report, struct resp_writer *w) {
    struct spread_record record;
    cluster_report_spread(report, &record);
    resp_write_array(w, record.count);
    for (const struct spread_rule *rule = record.rules; rule < record.rules + record.count;
         rule++) {
        resp_write_array(w, 4);
        resp_write_text(w, database_word(rule->database, false).text);
        resp_write_bulk(w, rule->prefix, rule->len);
        resp_write_text(w, spread_text_state(rule));
        resp_write_int(w, rule->is_held);
    }
}

enum rd_err page_databases_write_spread(const struct cluster_report *report,
                                        struct resp_writer *w) {
    struct rehearsal_cursor cursor = {0};
    struct rehearsal_verdict verdict;
    struct resp_deferred verdicts;
    resp_write_map(w, 2);
    resp_write_text(w, "prefixes");
    write_prefixes(report, w);
    resp_write_text(w, "rehearsals");
    resp_write_open(w, &verdicts);
    while (rehearsals_next(report, &cursor, &verdict)) {
        resp_write_array(w, 3);
        resp_write_text(w, verdict.text);
        resp_write_int(w, verdict.commands);
        resp_write_int(w, verdict.conflicts);
    }
    return resp_write_close_array(w, &verdicts);
}
