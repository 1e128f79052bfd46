/* Random members of collections that never change, which followers draw themselves.
 *
 * Each reply has 32 of 8 members. By chance, two in a row are equal once in 2^96 times. The hash
 * has a ninth field, which expires at once: it stays stored, so reads have to step over it. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/stress/worker.h"

#define DRAWS 32

static const char *const commands[] = {
    "SRANDMEMBER draw:set -32",
    "HRANDFIELD draw:hash -32",
    "ZRANDMEMBER draw:zset -32",
};
#define VARIANTS (sizeof commands / sizeof commands[0])

static bool has_only_members(const struct resp_value *reply) {
    bool is_right = reply->count == DRAWS;
    for (uint32_t i = 1; is_right && i <= DRAWS; i++) {
        is_right = reply[i].text.len == 1 && strchr("abcdefghi", reply[i].text.data[0]) != NULL;
    }
    return is_right;
}

static bool step(struct worker *worker, int variant) {
    struct connection *connection = &worker->connection;
    char last[DRAWS * 8] = "";
    int replies = 0;
    for (int left = worker_send(connection, "@\n@\n@\n@", commands[variant]); left > 0; left--) {
        if (worker_receive(worker, connection, commands[variant]) == OUTCOME_DONE) {
            worker_demand(worker, has_only_members(connection->reply), "%s got %s",
                          commands[variant], connection->text);
            worker_demand(worker, strcmp(last, connection->text) != 0, "%s got %s twice in a row",
                          commands[variant], last);
            snprintf(last, sizeof last, "%s", connection->text);
            replies++;
        }
    }
    return replies > 1;
}

const struct workload draws_workload = {
    .name = "draws",
    .workers = 3,
    .variants = VARIANTS,
    .setup = "SADD draw:set a b c d e f g h\n"
             "HSET draw:hash a 1 b 1 c 1 d 1 e 1 f 1 g 1 h 1\n"
             "HSETEX draw:hash PX 20 FIELDS 1 i 1\n"
             "ZADD draw:zset 1 a 2 b 3 c 4 d 5 e 6 f 7 g 8 h",
    .step = step,
};
