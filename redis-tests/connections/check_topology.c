/* What cluster-aware clients ask, and redis-cli -c. Other clients: check_libraries.c. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define NODES 5
#define SLOTS 16384
#define REPLICAS 3

static struct cluster *cluster;

static void start(void) {
    cluster = cluster_start(NODES, "");
}

static void stop(void) {
    cluster_free(&cluster);
}

static redisReply *get(struct client *client, const char *command) {
    redisReply *reply = redisCommand(client->redis, command);
    ck_assert_ptr_nonnull(reply);
    return reply;
}

static int node_on_port(int port) {
    for (int i = 0; i < NODES; i++) {
        if (cluster->nodes[i].port == port) {
            return i;
        }
    }
    ck_abort_msg("no node on port %d", port);
    return -1;
}

/* ---- the map --------------------------------------------------------------------------------------- */

/* For each slot the nodes that hold it, the master first. */
struct map {
    int nodes[SLOTS][REPLICAS];
};

static struct map *map_from_slots(struct client *client) {
    struct map *map = malloc(sizeof *map);
    redisReply *slots = get(client, "CLUSTER SLOTS");
    long long next = 0;
    for (size_t i = 0; i < slots->elements; i++) {
        const redisReply *range = slots->element[i];
        ck_assert_uint_eq(range->elements, 2 + REPLICAS);
        ck_assert_int_eq(range->element[0]->integer, next); /* in order, without a gap */
        next = range->element[1]->integer + 1;
        for (long long slot = range->element[0]->integer; slot < next; slot++) {
            for (int j = 0; j < REPLICAS; j++) {
                const redisReply *node = range->element[2 + j];
                ck_assert_str_eq(node->element[0]->str, "127.0.0.1");
                ck_assert_uint_eq(node->element[2]->len, 40);
                map->nodes[slot][j] = node_on_port((int)node->element[1]->integer);
            }
        }
    }
    ck_assert_int_eq(next, SLOTS);
    freeReplyObject(slots);
    return map;
}

START_TEST(slots_cover_the_ring) {
    struct client c;
    int masters[NODES] = {0}, held[NODES] = {0};
    client_open(&c, cluster->nodes[0].port);
    struct map *map = map_from_slots(&c);
    for (int slot = 0; slot < SLOTS; slot++) {
        const int *nodes = map->nodes[slot];
        ck_assert(nodes[0] != nodes[1] && nodes[1] != nodes[2] && nodes[0] != nodes[2]);
        masters[nodes[0]]++;
        for (int j = 0; j < REPLICAS; j++) {
            held[nodes[j]]++;
        }
    }
    for (int i = 0; i < NODES; i++) {
        ck_assert_int_gt(masters[i], 0);
        ck_assert_int_le(held[i], (int)(1.10 * SLOTS * REPLICAS / NODES));
        /* All nodes say the same. */
        struct client other;
        client_open(&other, cluster->nodes[i].port);
        struct map *theirs = map_from_slots(&other);
        ck_assert(memcmp(map, theirs, sizeof *map) == 0);
        free(theirs);
        client_close(&other);
    }
    free(map);
    client_close(&c);
}
END_TEST

START_TEST(shards_say_what_slots_say) {
    struct client c;
    bool seen[SLOTS] = {false};
    client_open(&c, cluster->nodes[1].port);
    struct map *map = map_from_slots(&c);
    redisReply *shards = get(&c, "CLUSTER SHARDS");
    bool has_shard[NODES] = {false};
    ck_assert_uint_eq(shards->elements, NODES);
    for (size_t i = 0; i < shards->elements; i++) {
        const redisReply *slots = shards->element[i]->element[1];
        const redisReply *nodes = shards->element[i]->element[3];
        const int master = node_on_port((int)nodes->element[0]->element[3]->integer);
        ck_assert(!has_shard[master]); /* rueidis keeps only one shard for each */
        has_shard[master] = true;
        for (size_t r = 0; r < slots->elements; r += 2) {
            for (long long s = slots->element[r]->integer; s <= slots->element[r + 1]->integer;
                 s++) {
                ck_assert(!seen[s]);
                seen[s] = true;
                for (size_t n = 0; n < nodes->elements; n++) {
                    const redisReply *node = nodes->element[n];
                    ck_assert_str_eq(node->element[0]->str, "id");
                    ck_assert_str_eq(node->element[2]->str, "port");
                    const int named = node_on_port((int)node->element[3]->integer);
                    ck_assert(n == 0 ? named == map->nodes[s][0]
                                     : named == map->nodes[s][1] || named == map->nodes[s][2]);
                    ck_assert_str_eq(node->element[8]->str, "role");
                    ck_assert_str_eq(node->element[9]->str, n == 0 ? "master" : "replica");
                    ck_assert_str_eq(node->element[12]->str, "health");
                    ck_assert_str_eq(node->element[13]->str, "online");
                }
            }
        }
    }
    for (int s = 0; s < SLOTS; s++) {
        ck_assert(seen[s]);
    }
    freeReplyObject(shards);
    free(map);
    client_close(&c);
}
END_TEST

/* NODES: one line each; every slot belongs to the node that SLOTS names first. */
START_TEST(nodes_say_what_slots_say) {
    struct client c;
    int slots = 0, myself = 0, lines = 0;
    client_open(&c, cluster->nodes[2].port);
    struct map *map = map_from_slots(&c);
    redisReply *nodes = get(&c, "CLUSTER NODES");
    char *rest = nodes->str, *line;
    while ((line = strsep(&rest, "\n")) != NULL && *line != '\0') {
        char id[64], address[64], flags[64], master[64];
        int ping, epoch, port, bus, used = 0;
        long long pong;
        ck_assert_int_eq(sscanf(line, "%40s %63s %63s %63s %d %lld %d connected%n", id, address,
                                flags, master, &ping, &pong, &epoch, &used),
                         7);
        ck_assert_int_eq(sscanf(address, "127.0.0.1:%d@%d", &port, &bus), 2);
        int node = node_on_port(port);
        ck_assert_int_eq(bus, cluster->nodes[node].bus_port);
        ck_assert_str_eq(flags, node == 2 ? "myself,master" : "master");
        ck_assert_str_eq(master, "-");
        myself += node == 2;
        lines++;
        for (char *at = line + used; *at == ' ';) {
            long first = strtol(at + 1, &at, 10);
            long last = *at == '-' ? strtol(at + 1, &at, 10) : first;
            for (long s = first; s <= last; s++, slots++) {
                ck_assert_int_eq(map->nodes[s][0], node);
            }
        }
    }
    ck_assert_int_eq(lines, NODES);
    ck_assert_int_eq(myself, 1);
    ck_assert_int_eq(slots, SLOTS);
    freeReplyObject(nodes);
    free(map);
    client_close(&c);
}
END_TEST

START_TEST(ring_and_members) {
    struct client c;
    client_open(&c, cluster->nodes[3].port);
    struct map *map = map_from_slots(&c);
    redisReply *ring = get(&c, "DYNCLUSTER RING");
    redisReply *nodes = get(&c, "DYNCLUSTER NODES");
    ck_assert_uint_eq(ring->elements, 4096);
    ck_assert_uint_eq(nodes->elements, NODES);
    long long partitions = 0;
    for (size_t i = 0; i < NODES; i++) {
        const redisReply *node = nodes->element[i];
        ck_assert_str_eq(node->element[14]->str, "partitions");
        partitions += node->element[15]->integer;
    }
    ck_assert_int_eq(partitions, 4096 * REPLICAS);
    for (size_t p = 0; p < ring->elements; p++) {
        const redisReply *partition = ring->element[p];
        ck_assert_int_eq(partition->element[1]->integer, (long long)p);
        ck_assert_int_eq(partition->element[3]->integer, (long long)p * 4);
        ck_assert_int_eq(partition->element[5]->integer, (long long)p * 4 + 3);
        ck_assert_uint_eq(partition->element[7]->elements, REPLICAS);
    }
    freeReplyObject(ring);
    freeReplyObject(nodes);
    free(map);
    static const struct exchange table[] = {
        {"DYNCLUSTER RING PARTITION 4095",
         "[[\"partition\", :4095, \"first-slot\", :16380, \"last-slot\", :16383, \"nodes\", "
         "[\"*\", \"*\", \"*\"]]]"},
        {"DYNCLUSTER RING PARTITION 4096", "-ERR *"},
        {"DYNCLUSTER RING PARTITION -1", "-ERR *"},
        {"DYNCLUSTER RING PARTITION x", "-ERR value is not an integer or out of range"},
        {"DYNCLUSTER RING NOSUCH 1", "-ERR syntax error"},
        {"DYNCLUSTER", "-ERR wrong number of arguments for 'dyncluster' command"},
        {"DYNCLUSTER NOSUCH", "-ERR unknown subcommand 'NOSUCH'. Try DYNCLUSTER HELP."},
        {"DYNCLUSTER NODES",
         "[[\"id\", \"*\", \"address\", \"127.0.0.1:*\", \"cluster-port\", :*, \"zone\", \"\", "
         "\"vnodes\", :256, \"state\", \"up\", \"status\", \"member\", *]]"},
        {"CLUSTER INFO", "\"cluster_state:ok\\r\\ncluster_slots_assigned:16384\\r\\ncluster_slots_"
                         "ok:16384\\r\\n*cluster_known_nodes:5\\r\\n*\""},
    };
    PLAY(&c, table);
    client_close(&c);
}
END_TEST

/* A client that follows CLUSTER SLOTS reaches a replica with its first hop: nothing is forwarded. */
START_TEST(zero_hop) {
    struct client clients[NODES];
    long long forwarded = 0;
    for (int i = 0; i < NODES; i++) {
        client_open(&clients[i], cluster->nodes[i].port);
        forwarded -= client_info(&clients[i], "requests_forwarded");
    }
    struct map *map = map_from_slots(&clients[0]);
    for (int key = 0; key < 200; key++) {
        long slot = strtol(ask(&clients[0], "CLUSTER KEYSLOT key%d", key) + 1, NULL, 10);
        struct client *home = &clients[map->nodes[slot][key % REPLICAS]];
        expect(home, "+OK", "SET key%d v", key);
        expect(home, "\"v\"", "GET key%d", key);
        expect(home, "[*]", "DYNGET key%d", key);
        expect(&clients[map->nodes[slot][0]], ":1", "DEL key%d", key); /* it runs at the first */
    }
    for (int i = 0; i < NODES; i++) {
        forwarded += client_info(&clients[i], "requests_forwarded");
    }
    ck_assert_int_eq(forwarded, 0);
    /* A write to any other node takes one hop more. */
    long slot = strtol(ask(&clients[0], "CLUSTER KEYSLOT key") + 1, NULL, 10);
    int stranger = 0;
    for (int i = 0; i < REPLICAS; i++) {
        stranger += map->nodes[slot][0] == stranger || map->nodes[slot][1] == stranger ||
                    map->nodes[slot][2] == stranger;
    }
    forwarded = client_info(&clients[stranger], "requests_forwarded");
    expect(&clients[stranger], "+OK", "SET key v");
    ck_assert_int_eq(client_info(&clients[stranger], "requests_forwarded"), forwarded + 1);
    for (int i = 0; i < NODES; i++) {
        client_close(&clients[i]);
    }
    free(map);
}
END_TEST

/* When a node dies the map shows its slots at the next home, and names it as failed. */
START_TEST(the_map_follows_the_living) {
    struct cluster *saved = cluster;
    cluster = cluster_start(NODES, "");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    struct map *before = map_from_slots(&c);
    node_kill(&cluster->nodes[4]);
    cluster_wait(cluster);
    struct map *after = map_from_slots(&c);
    for (int slot = 0; slot < SLOTS; slot++) {
        ck_assert_int_ne(after->nodes[slot][0], 4);
        if (before->nodes[slot][0] != 4) {
            ck_assert_int_eq(after->nodes[slot][0], before->nodes[slot][0]);
        }
    }
    expect(&c, "[*\"health\", \"fail\"*]", "CLUSTER SHARDS");
    expect(&c, "\"cluster_state:ok\\r\\n*cluster_slots_ok:16384*\"", "CLUSTER INFO");
    node_start(&cluster->nodes[4]);
    cluster_wait(cluster);
    struct map *again = map_from_slots(&c);
    ck_assert(memcmp(before, again, sizeof *before) == 0);
    free(before);
    free(after);
    free(again);
    client_close(&c);
    cluster_free(&cluster);
    cluster = saved;
}
END_TEST

/* How often the id stands in a reply. */
static int count_in(struct client *client, const char *id, const char *command) {
    int count = 0;
    for (const char *at = ask(client, "%s", command); (at = strstr(at, id)) != NULL; at++) {
        count++;
    }
    return count;
}

/* Who was removed is no member: no reply to clients counts or names it, neither while its places go
 * to others nor afterwards. */
START_TEST(removed_members_are_not_counted) {
    struct cluster *c =
        cluster_start(NODES, "partitions 64\ngossip-interval 100\nfailure-timeout 1000\n");
    struct client client;
    char id[64];
    client_open(&client, c->nodes[4].port);
    expect(&client, "+OK", "SET a b");
    snprintf(id, sizeof id, "%.40s", ask(&client, "CLUSTER MYID") + 1);
    client_close(&client);
    client_open(&client, c->nodes[0].port);
    expect(&client, "\"*cluster_known_nodes:5\\r\\ncluster_size:5\\r\\n*\"", "CLUSTER INFO");
    node_kill(&c->nodes[4]);
    WAIT_FOR(strcmp(ask(&client, "DYNCLUSTER REMOVE %s", id), "+OK") == 0); /* it is down */
    for (int settled = 0; settled < 2; settled++) {
        expect(&client, "\"*cluster_known_nodes:4\\r\\ncluster_size:4\\r\\n*\"", "CLUSTER INFO");
        ck_assert_int_eq(count_in(&client, id, "CLUSTER NODES"), 0);
        ck_assert_int_eq(count_in(&client, id, "CLUSTER SLOTS"), 0);
        ck_assert_int_eq(count_in(&client, id, "CLUSTER SHARDS"), 0);
        ck_assert_int_eq(client_info(&client, "members"), 4);
        ck_assert_int_eq(client_info(&client, "members_up"), 4);
        WAIT_FOR(strcmp(ask(&client, "DYNCLUSTER TRANSFERS"), "[]") == 0);
    }
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* The first node says that it is standalone, in one cluster with a node that does not. */
START_TEST(cluster_enabled_no) {
    static const struct exchange table[] = {
        {"INFO server", "*redis_mode:standalone*"},
        {"INFO cluster", "*cluster_enabled:0*"},
        {"HELLO", "*\"mode\", \"standalone\"*"},
        {"CONFIG GET cluster-enabled", "[\"cluster-enabled\", \"no\"]"},
        {"CLUSTER NODES", "-ERR This instance has cluster support disabled"},
        {"CLUSTER SLOTS", "-ERR This instance has cluster support disabled"},
        {"READONLY", "-ERR This instance has cluster support disabled"},
        {"SET a b", "+OK"},
        {"SELECT 1", "+OK"},
        {"MSETNX a 1 b 2", ":1"},
    };
    struct cluster *c = cluster_make(2, "");
    struct client client;
    node_configure(&c->nodes[0], c, "cluster-enabled no\n");
    node_launch(&c->nodes[0]);
    node_launch(&c->nodes[1]);
    cluster_wait(c);
    client_open(&client, c->nodes[0].port);
    PLAY(&client, table);
    client_close(&client);
    client_open(&client, c->nodes[1].port);
    expect(&client, "*redis_mode:cluster*", "INFO server");
    expect(&client, "\"b\"", "GET a");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* The paper's partitioner: no slots for clients, everything else as ever. */
START_TEST(md5_partitioner) {
    static const struct exchange table[] = {
        {"SET a b", "+OK"},
        {"GET a", "\"b\""},
        {"INFO cluster", "\"*cluster_enabled:0\\r\\n\""},
        {"CLUSTER SLOTS", "-ERR This instance has cluster support disabled"},
        {"CLUSTER NODES", "-ERR This instance has cluster support disabled"},
        {"SELECT 1", "+OK"},
        {"SELECT 0", "+OK"},
        {"DYNPREFLIST a", "[\"slot\", *]"},
    };
    struct cluster *c = cluster_start(3, "partitioner md5\n");
    struct client client;
    client_open(&client, c->nodes[0].port);
    PLAY(&client, table);
    char slot[64];
    snprintf(slot, sizeof slot, "%.30s", ask(&client, "DYNPREFLIST {tag}one"));
    *strchr(slot, ',') = '\0';
    ck_assert_ptr_nonnull(strstr(ask(&client, "DYNPREFLIST {tag}two"), slot));
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* ---- the port for clients that ask all masters ------------------------------------------------------- */

#define MASTERS 3
#define KEYS 301

struct masters {
    struct cluster *cluster;
    int ports[MASTERS]; /* cluster-client-port */
    struct client clients[MASTERS];
};

static void masters_open(struct masters *m) {
    struct client client;
    m->cluster = cluster_make(MASTERS, "");
    for (int i = 0; i < MASTERS; i++) {
        char directives[64];
        m->ports[i] = proc_port();
        snprintf(directives, sizeof directives, "cluster-client-port %d\n", m->ports[i]);
        node_configure(&m->cluster->nodes[i], m->cluster, directives);
        node_launch(&m->cluster->nodes[i]);
    }
    cluster_wait(m->cluster);
    client_open(&client, m->cluster->nodes[0].port);
    for (int i = 0; i < KEYS; i++) {
        expect(&client, "+OK", "SET key%d %d", i, i);
    }
    expect(&client, ":301", "DBSIZE");
    client_close(&client);
    for (int i = 0; i < MASTERS; i++) {
        client_open(&m->clients[i], m->ports[i]);
    }
}

static void masters_close(struct masters *m) {
    for (int i = 0; i < MASTERS; i++) {
        client_close(&m->clients[i]);
    }
    cluster_free(&m->cluster);
}

/* What the masters answer a command with, added up. */
static long long sum_of(struct masters *m, const char *command) {
    long long sum = 0;
    for (int i = 0; i < MASTERS; i++) {
        sum += strtoll(ask(&m->clients[i], "%s", command) + 1, NULL, 10);
    }
    return sum;
}

/* Notes the keys in an array of replies; none may come twice. */
static size_t see_keys(const redisReply *keys, bool seen[KEYS]) {
    for (size_t i = 0; i < keys->elements; i++) {
        long key = strtol(keys->element[i]->str + strlen("key"), NULL, 10);
        ck_assert_msg(!seen[key], "key%ld comes twice", key);
        seen[key] = true;
    }
    return keys->elements;
}

/* Each key comes from one master, by KEYS, and by SCAN whatever the size of its pages. */
START_TEST(masters_share_the_keys) {
    struct masters m;
    masters_open(&m);
    for (int count = 0; count <= 1000; count = count * 10 + 7) {
        bool seen[KEYS] = {false};
        size_t total = 0;
        for (int i = 0; i < MASTERS; i++) {
            char command[64], cursor[32] = "0";
            do {
                snprintf(command, sizeof command, count == 0 ? "KEYS *" : "SCAN %s COUNT %d",
                         cursor, count);
                redisReply *reply = get(&m.clients[i], command);
                total += see_keys(count == 0 ? reply : reply->element[1], seen);
                snprintf(cursor, sizeof cursor, "%s", count == 0 ? "0" : reply->element[0]->str);
                freeReplyObject(reply);
            } while (strcmp(cursor, "0") != 0);
        }
        ck_assert_uint_eq(total, KEYS);
    }
    WAIT_FOR(sum_of(&m, "DBSIZE") == KEYS); /* the last write may be on its way to a replica */
    masters_close(&m);
}
END_TEST

START_TEST(masters_answer_for_their_slots) {
    struct masters m;
    long long keyspace = 0, own = 0;
    masters_open(&m);
    WAIT_FOR(sum_of(&m, "DBSIZE") == KEYS);
    for (int i = 0; i < MASTERS; i++) {
        own = strtoll(ask(&m.clients[i], "DBSIZE") + 1, NULL, 10);
        const char *line = strstr(ask(&m.clients[i], "INFO keyspace"), "keys=");
        ck_assert_ptr_nonnull(line);
        ck_assert_int_eq(strtoll(line + strlen("keys="), NULL, 10), own);
        keyspace += own;
        expect(&m.clients[i], "\"key*\"", "RANDOMKEY");
        expect(&m.clients[i], "\"7\"", "GET key7"); /* whoever is its master */
    }
    ck_assert_int_eq(keyspace, KEYS);
    long slot = strtol(ask(&m.clients[0], "CLUSTER KEYSLOT key7") + 1, NULL, 10);
    char command[64];
    snprintf(command, sizeof command, "CLUSTER COUNTKEYSINSLOT %ld", slot);
    ck_assert_int_ge(sum_of(&m, command), 1);
    ck_assert_int_lt(sum_of(&m, command), MASTERS);
    expect(&m.clients[0], "+OK", "FLUSHALL"); /* the others keep theirs */
    expect(&m.clients[0], ":0", "DBSIZE");
    ck_assert_int_gt(sum_of(&m, "DBSIZE"), 0);
    expect(&m.clients[1], "+OK", "FLUSHALL");
    expect(&m.clients[2], "+OK", "FLUSHDB");
    struct client client;
    client_open(&client, m.cluster->nodes[0].port);
    expect(&client, "[]", "KEYS *");
    client_close(&client);
    masters_close(&m);
}
END_TEST

/* What libraries and redis-cli add up when they ask all masters, found through any port. */
START_TEST(clients_add_the_masters_up) {
    struct masters m;
    struct buf out = {0};
    masters_open(&m);
    WAIT_FOR(sum_of(&m, "DBSIZE") == KEYS);
    int status = proc_run(&out, "redis-cli --cluster info 127.0.0.1:%d", m.ports[1]);
    ck_assert_msg(status == 0 && strstr(show_text(&out), "301 keys in 3 masters") != NULL, "%s",
                  show_text(&out));
    status = proc_run(&out,
                      "/usr/bin/python3 -c 'from redis.cluster import RedisCluster as C\n"
                      "c = C(host=\"127.0.0.1\", port=%d)\n"
                      "print(len(c.get_primaries()), c.dbsize(target_nodes=C.PRIMARIES),"
                      " len(c.keys(\"*\", target_nodes=C.PRIMARIES)), len(list(c.scan_iter())))'",
                      m.cluster->nodes[0].port);
    ck_assert_msg(strstr(show_text(&out), "3 301 301 301") != NULL ||
                      strstr(show_text(&out), "No module named") != NULL,
                  "%d: %s", status, show_text(&out));
    buf_free(&out);
    masters_close(&m);
}
END_TEST

/* ---- the clients of others ------------------------------------------------------------------------- */

START_TEST(redis_cli_in_cluster_mode) {
    struct buf out = {0};
    int status = proc_run(&out,
                          "for i in $(seq 60); do echo SET cli$i $i; echo GET cli$i; done | "
                          "redis-cli -c -p %d | grep -c -e OK -e '^[0-9]*$'",
                          cluster->nodes[0].port);
    ck_assert_msg(status == 0 && strtol(show_text(&out), NULL, 10) == 120, "%d: %s", status,
                  show_text(&out));
    status = proc_run(&out, "redis-cli --cluster call 127.0.0.1:%d PING", cluster->nodes[0].port);
    ck_assert_msg(status == 0 && strstr(show_text(&out), "PONG") != NULL, "%s", show_text(&out));
    status = proc_run(&out, "redis-cli --cluster check 127.0.0.1:%d", cluster->nodes[0].port);
    ck_assert_msg(strstr(show_text(&out), "All 16384 slots covered.") != NULL, "%s",
                  show_text(&out));
    buf_free(&out);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("topology");
    TCase *shared = run_group(suite, start, stop);
    tcase_add_test(shared, slots_cover_the_ring);
    tcase_add_test(shared, shards_say_what_slots_say);
    tcase_add_test(shared, nodes_say_what_slots_say);
    tcase_add_test(shared, ring_and_members);
    tcase_add_test(shared, zero_hop);
    tcase_add_test(shared, the_map_follows_the_living);
    tcase_add_test(shared, removed_members_are_not_counted);
    tcase_add_test(shared, md5_partitioner);
    tcase_add_test(shared, cluster_enabled_no);
    tcase_add_test(shared, masters_share_the_keys);
    tcase_add_test(shared, masters_answer_for_their_slots);
    tcase_add_test(shared, clients_add_the_masters_up);
    tcase_add_test(shared, redis_cli_in_cluster_mode);
    return run_tests(suite);
}
