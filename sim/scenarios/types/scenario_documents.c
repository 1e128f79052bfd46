/* Scenarios: JSON documents and Bloom filters that both sides of a partition change. Each is named
 * after what goes wrong with a simpler rule. check_document_merges.c has the rules that need no
 * cluster. */
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"

#define CREATE_CART "JSON.SET $k $ '{\"items\":{},\"total\":0}' NX"

static void expect_in_the_end(struct cluster *c, const char *key, const char *command,
                              const char *reply) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= 3; node++)
        cluster_await_up(c, node);
    cluster_elapse_ms(c, 3000);
    cluster_repair(c);
    for (unsigned node = 1; node <= 3; node++)
        shown_ask(c, node, key, command, reply);
}

/* All replicas have what `command` has written when the sides are parted. */
static void begin_with(struct cluster *c, char key[32], const char *command) {
    shown_begin(c, key);
    shown_run(c, 1, key, "%s", command);
    cluster_elapse_ms(c, 100);
    shown_part(c);
}

static void begin_empty(struct cluster *c, char key[32]) {
    shown_begin(c, key);
    shown_part(c);
}

void scenario_two_carts_two_ids(struct cluster *c) {
    char key[32];
    begin_empty(c, key);
    shown_run(c, 1, key, CREATE_CART "\nJSON.SET $k $.items.tea 1\nJSON.NUMINCRBY $k $.total 3");
    cluster_elapse_ms(c, 100);
    shown_run(c, 2, key, CREATE_CART);
    shown_run(c, 2, key, "JSON.SET $k $.items.milk 2");
    shown_run(c, 2, key, "JSON.NUMINCRBY $k $.total 1.5");
    expect_in_the_end(c, key, "JSON.GET $k", "{\"items\":{\"tea\":1,\"milk\":2},\"total\":4.5}");
}

void scenario_two_documents_mix(struct cluster *c) {
    char key[32];
    begin_empty(c, key);
    shown_run(c, 1, key, "JSON.SET $k $ '{\"city\":\"Oslo\",\"zip\":1}'");
    cluster_elapse_ms(c, 100);
    shown_run(c, 2, key, "JSON.SET $k $ '{\"city\":\"Lima\"}'");
    expect_in_the_end(c, key, "JSON.GET $k", "{\"city\":\"Lima\"}");
}

void scenario_default_hides_the_document(struct cluster *c) {
    char key[32];
    begin_empty(c, key);
    shown_run(c, 1, key, "JSON.SET $k $ '{\"paid\":true}'");
    cluster_elapse_ms(c, 100);
    shown_run(c, 2, key, CREATE_CART);
    expect_in_the_end(c, key, "JSON.GET $k", "{\"paid\":true}");
}

void scenario_clear_replaces_the_container(struct cluster *c) {
    char key[32];
    begin_with(c, key, "JSON.SET $k $ '{\"items\":{\"tea\":1},\"notes\":[1]}'");
    shown_run(c, 1, key, "JSON.SET $k $.items.milk 2\nJSON.ARRAPPEND $k $.notes 2");
    cluster_elapse_ms(c, 100);
    shown_ask(c, 2, key, "JSON.CLEAR $k $.*", "2");
    expect_in_the_end(c, key, "JSON.GET $k", "{\"items\":{\"milk\":2},\"notes\":[2]}");
}

void scenario_increment_is_a_put(struct cluster *c) {
    char key[32];
    begin_with(c, key, "JSON.SET $k $ '{\"a\":5,\"b\":5,\"c\":5}'");
    shown_run(c, 1, key, "JSON.NUMINCRBY $k $.a 10\nJSON.SET $k $.b 100\nJSON.DEL $k $.c");
    shown_ask(c, 2, key, "JSON.NUMINCRBY $k $.* 1", "[6,6,6]");
    expect_in_the_end(c, key, "JSON.GET $k .a .b .c", "{\".a\":16,\".b\":101,\".c\":1}");
}

/* One that is a single leaf, and one that has nodes. */
static const char *const creations[] = {
    "JSON.SET $k $ '{\"a\":1}'", "JSON.SET $k $ '{\"a\":1,\"c\":[1,2,3,4,5,6],\"d\":{\"e\":1}}'"};

static void create_again(struct cluster *c, const char *key, const char *creation) {
    shown_ask(c, 3, key, creation, "OK");
    cluster_elapse_ms(c, 100);
    shown_part(c);
}

/* The server's EXISTS goes by the object that a read returns. */
static void expect_absent(struct cluster *c, const char *key) {
    struct op scan = {.kind = CLIENT_SCAN, .count = 100};
    expect_in_the_end(c, key, "JSON.GET $k", "(nil)");
    cluster_expect_true(c, object_winner(&cluster_get(c, 1, key)->object, shown_wall_ms(c)) == NULL,
                        "a read finds no key");
    do {
        struct op *page = cluster_ask(c, &scan);
        cluster_expect_outcome(c, page, RD_OK);
        const struct resp_slice keys = resp_slice_of(&page->keys);
        cluster_expect_true(c,
                            keys.len == 0 || memmem(keys.data, keys.len, key, strlen(key)) == NULL,
                            "SCAN lacks the key");
        scan.cursor = page->next_cursor;
    } while (scan.cursor != 0);
    shown_ask(c, 2, key, "EXISTS $k\nTYPE $k\nPTTL $k\nPEXPIRE $k 1000", "0 none -2 0");
}

/* shown_begin has made one other key. */
static void expect_not_counted(struct cluster *c) {
    const struct op *count = cluster_await(c, cluster_ask(c, &(struct op){.kind = CLIENT_COUNT}));
    cluster_expect_true(c, count->err == RD_OK && count->number == 1, "DBSIZE lacks the key");
}

static void write_beside_a_deletion(struct cluster *c, const char *key) {
    for (size_t i = 0; i < 2; i++) {
        create_again(c, key, creations[i]);
        shown_run(c, 1, key, "DEL $k");
        shown_run(c, 2, key, "JSON.SET $k $.b %s", i == 0 ? "2" : "[1,2,3,4]");
        expect_absent(c, key);
        expect_not_counted(c);
    }
}

/* The side that writes has not heard of the expiry, which has passed by then. */
static void write_after_the_expiry(struct cluster *c, const char *key) {
    for (size_t i = 0; i < 2; i++) {
        create_again(c, key, creations[i]);
        shown_run(c, 1, key, "PEXPIRE $k 1000");
        cluster_elapse_ms(c, 3000);
        shown_run(c, 2, key, "JSON.SET $k $.b 2");
        expect_absent(c, key);
    }
    cluster_elapse_ms(c, 90000);
    expect_not_counted(c);
    shown_ask(c, 3, key, CREATE_CART "\nJSON.GET $k\nPTTL $k", "OK {\"items\":{},\"total\":0} -1");
}

static void write_beside_another_type(struct cluster *c, const char *key) {
    static const char *const others[][3] = {{"SET $k text", "GET $k", "text"},
                                            {"DEL $k\nSADD $k m", "SMEMBERS $k", "m"}};
    for (size_t i = 0; i < 2; i++) {
        create_again(c, key, creations[1]);
        shown_run(c, 1, key, "%s", others[i][0]);
        cluster_elapse_ms(c, 1000);
        shown_run(c, 2, key, "JSON.SET $k $.b 2");
        expect_in_the_end(c, key, others[i][1], others[i][2]);
        shown_ask(c, 3, key, "DEL $k", "1");
    }
}

void scenario_key_without_a_root(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    write_beside_another_type(c, key);
    write_after_the_expiry(c, key);
    write_beside_a_deletion(c, key);
    cluster_del(c, 1, "other");
    for (unsigned node = 0; node < world_nodes(cluster_world(c)); node++)
        node_set_tombstone_grace(world_node(cluster_world(c), node), 0);
    for (unsigned i = 0; i < 60 && shown_traces_left(c) > 0; i++)
        cluster_elapse_ms(c, 1000);
    cluster_expect_true(c, shown_traces_left(c) == 0, "the key is forgotten with its nodes");
}

/* The filter has one chunk. */
void scenario_newest_chunk_wins(struct cluster *c) {
    char key[32];
    begin_with(c, key, "BF.RESERVE $k 0.001 10");
    shown_run(c, 1, key, "BF.ADD $k left");
    shown_run(c, 2, key, "BF.ADD $k right");
    expect_in_the_end(c, key, "BF.MEXISTS $k left right neither\nBF.CARD $k", "1 1 0 2");
}

void scenario_known_item_writes_nothing(struct cluster *c) {
    char key[32];
    begin_with(c, key, "BF.ADD $k again");
    shown_run(c, 1, key, "DEL $k");
    shown_ask(c, 2, key, "BF.ADD $k again", "0");
    expect_in_the_end(c, key, "BF.EXISTS $k again", "1");
}
