/* Scenarios: JSON documents and Bloom filters that both sides of a partition change. Each is named
 * after what goes wrong with a simpler rule. check_document_merges.c has the rules that need no
 * cluster. */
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

void scenario_key_without_a_root(struct cluster *c) {
    char key[32];
    begin_with(c, key, "JSON.SET $k $ '{\"a\":1}'");
    shown_run(c, 1, key, "JSON.DEL $k");
    shown_run(c, 2, key, "JSON.SET $k $.b 2");
    expect_in_the_end(c, key, "EXISTS $k\nJSON.GET $k", "1 null");
    shown_ask(c, 3, key, CREATE_CART "\nJSON.GET $k", "OK {\"items\":{},\"total\":0}");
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
