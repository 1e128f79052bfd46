/* What the steps of all workloads use. See worker.h. */
#include "redis-tests/stress/worker.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/proc.h"
#include "redis-tests/lib/show.h"

bool worker_connect(struct worker *worker, struct connection *connection, int node) {
    if (connection->is_open) {
        return true;
    }
    if (!connection_open(connection, worker->stress->ports[node])) {
        return false;
    }
    const char *protocol = worker->number % 2 == 0 ? "2" : "3";
    if (worker_call_on(worker, connection, "HELLO @\nGET nothing", protocol) != OUTCOME_DONE) {
        connection_close(connection);
    }
    return connection->is_open;
}

int worker_send(struct connection *connection, const char *lines, const char *argument) {
    struct buf text = {0};
    while (*lines != '\0') {
        const int len = (int)strcspn(lines, "@");
        const bool has_mark = lines[len] == '@';
        if (buf_printf(&text, "%.*s%s", len, lines, has_mark ? argument : "") != RD_OK) {
            abort();
        }
        lines += len + has_mark;
    }
    const int count = connection_send(connection, show_text(&text));
    buf_free(&text);
    return count;
}

enum outcome worker_receive(struct worker *worker, struct connection *connection,
                            const char *command) {
    const enum outcome outcome = connection_receive(connection);
    worker->stress->outcomes[outcome]++;
    worker->failures += outcome != OUTCOME_DONE;
    worker_demand(worker, outcome != OUTCOME_WRONG, "%s got %s", command, connection->text);
    return outcome;
}

enum outcome worker_call_on(struct worker *worker, struct connection *connection, const char *lines,
                            const char *argument) {
    enum outcome worst = OUTCOME_DONE;
    if (!connection->is_open) {
        return OUTCOME_REFUSED;
    }
    for (int left = worker_send(connection, lines, argument); left > 0; left--) {
        const enum outcome outcome = worker_receive(worker, connection, lines);
        worst = outcome > worst ? outcome : worst;
    }
    return worst;
}

enum outcome worker_call(struct worker *worker, const char *lines, long argument) {
    char text[24];
    snprintf(text, sizeof text, "%ld", argument);
    return worker_call_on(worker, &worker->connection, lines, text);
}

bool worker_insist(struct worker *worker, const char *lines, long argument) {
    const uint64_t began_ms = proc_now_ms();
    while (worker->stress->wrong == 0 && worker->connection.is_open &&
           proc_now_ms() - began_ms < WAIT_SECONDS * 1000) {
        if (worker_call(worker, lines, argument) == OUTCOME_DONE) {
            return true;
        }
        proc_pause_in_wait(began_ms);
    }
    worker_demand(worker, worker->stress->wrong > 0, "%s keeps getting %s", lines,
                  worker->connection.text);
    return false;
}

long worker_number(const struct worker *worker) {
    return connection_number(worker->connection.reply);
}

bool worker_demand(struct worker *worker, bool is_right, const char *format, ...) {
    if (!is_right && worker->stress->wrong++ == 0) {
        char text[1024];
        va_list args;
        va_start(args, format);
        vsnprintf(text, sizeof text, format, args);
        va_end(args);
        fprintf(stderr, "wrong: %s, client %d at node %d: %s\n", worker->workload->name,
                worker->number, worker->node, text);
    }
    return is_right;
}
