/* sim/cluster_strict: see cluster_strict.h. */
#include "sim/cluster_strict.h"

#include "sim/world/parts/mem.h"
#include "sim/world/votes.h"

#define VOTES_US 60000000

void cluster_conf_strict(struct world_conf *conf, unsigned nodes) {
    cluster_conf(conf, nodes);
    conf->node.partitioner = PARTITIONER_DATABASE;
    database_set_add(&conf->node.strict_databases, 0);
}

/* The first write founds a cluster, so one goes to an ordinary database. */
struct cluster *cluster_start_strict(const struct world_conf *conf) {
    struct cluster *c = cluster_make(conf);
    cluster_form(c);
    const struct op ordinary = {.database = 15};
    cluster_expect_reply(c, cluster_send_later(c, 1, &ordinary, "SET founded 1"), "OK");
    cluster_await_votes(c, 0);
    return c;
}

void cluster_await_votes(struct cluster *c, uint32_t database) {
    struct world *world = cluster_world(c);
    const uint64_t until_us = world_now_us(world) + VOTES_US;
    while (votes_count_if_all(world, database) == 0) {
        cluster_expect_true(c, world_step(world, until_us),
                            "all home replicas have their votes within a minute");
    }
}

struct op *cluster_make_strict_later(struct cluster *c, unsigned node, uint32_t database) {
    return cluster_ask(c,
                       &(struct op){.kind = CLIENT_STRICT, .node = node - 1, .database = database});
}

struct op *cluster_send_later(struct cluster *c, unsigned node, const struct op *like,
                              const char *format, ...) {
    va_list args;
    va_start(args, format);
    const struct op request = {.node = node - 1,
                               .command = mem_format(format, args),
                               .database = like->database,
                               .connection = like->connection,
                               .reads_replicas = like->reads_replicas};
    va_end(args);
    struct op *op = cluster_ask(c, &request);
    blob_unref(request.command);
    return op;
}
