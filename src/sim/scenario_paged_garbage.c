/* Scenarios: what is removed from keys with pages does not pile up. */
#include <stdio.h>

#include "replication/values/counting.h"
#include "replication/values/page.h"
#include "sim/mem.h"
#include "sim/scenario.h"
#include "sim/scenario_shown.h"

static struct cluster *begin(uint32_t inline_elements, char key[32]) {
    struct world_conf conf;
    cluster_conf(&conf, 3);
    conf.memory = conf.resident = true;
    conf.node.inline_elements = inline_elements;
    conf.node.anti_entropy = conf.node.trace = false;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    shown_begin(c, key);
    return c;
}

/* Reads the first page below the root of a hash. */
static const struct object *first_page(struct cluster *c, const char *key) {
    const struct page_id id = {.kind = KIND_HASH, .depth = 1};
    struct buf name = {0};
    cluster_expect_true(c, page_key(resp_slice_text(key), id, &name) == RD_OK, "there is memory");
    const struct op read = {
        .kind = CLIENT_READ, .r = 3, .key = mem_blob(buf_data(&name), buf_len(&name))};
    struct op *op = cluster_ask(c, &read);
    cluster_expect_outcome(c, op, RD_OK);
    blob_unref(read.key);
    buf_free(&name);
    return &op->object;
}

/* Increments, or else removes, the first `count` names that belong in that page. */
static void edit_first_page(struct cluster *c, const char *key, bool increments, unsigned count) {
    char name[16];
    for (unsigned i = 0; count > 0; i++) {
        (void)snprintf(name, sizeof name, "n%u", i);
        if (page_branch(page_hash(resp_slice_text(name)), 0) == 0) {
            shown_run(c, 1, key, increments ? "HINCRBY $k %s 1" : "HDEL $k %s", name);
            count--;
        }
    }
}

/* Each counter of an earlier process that is removed leaves a floor. */
void scenario_page_forgets_removed_counters(struct cluster *c) {
    enum { COUNTERS = 100, INLINE = 16 * COUNTERS };
    char key[32];
    struct buf fields = {0};
    struct floors floors;
    c = begin(INLINE, key);
    for (unsigned i = 0; i < INLINE; i++)
        mem_printf(&fields, " f%u 1", i);
    shown_run(c, 1, key, "HSET $k%.*s", (int)buf_len(&fields), buf_data(&fields));
    buf_free(&fields);
    edit_first_page(c, key, true, COUNTERS);
    cluster_crash(c, 1);
    cluster_restart(c, 1);
    cluster_elapse_ms(c, 5000);
    edit_first_page(c, key, false, COUNTERS - 1);
    cluster_expect_true(c, floors_of(first_page(c, key), shown_wall_ms(c), &floors) == RD_OK,
                        "there is memory");
    cluster_expect_true(c, floors.count > 0 && floors.count <= COUNTING_FLOORS + 1,
                        "the page keeps the latest floors only");
    floors_free(&floors);
    shown_ask(c, 1, key, "HLEN $k", "1601");
    cluster_stop(&c);
}

static const char *tagged(char key[48], const char *tag, unsigned number) {
    (void)snprintf(key, 48, "{%s}%u", tag, number);
    return key;
}

/* No scrub runs here, so no key may be forgotten while it waits for its sweep. */
void scenario_many_paged_keys_are_deleted_at_once(struct cluster *c) {
    enum { KEYS = 400 };
    char tag[32], key[48];
    c = begin(1, tag);
    for (unsigned i = 0; i < KEYS; i++) {
        shown_run(c, 1, tagged(key, tag, i), "HSET $k a 1");
        edit_first_page(c, key, true, 1);
    }
    for (unsigned i = 0; i < KEYS; i++)
        (void)cluster_del_later(c, 1, tagged(key, tag, i));
    cluster_elapse_ms(c, 60000);
    for (unsigned i = 0; i < KEYS; i++) {
        const struct object *page = first_page(c, tagged(key, tag, i));
        cluster_expect_true(c, object_winner(page, shown_wall_ms(c)) == NULL, "its page is empty");
    }
    cluster_stop(&c);
}
