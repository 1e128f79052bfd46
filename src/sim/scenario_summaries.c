/* Scenarios: the summaries of pages (replication/values/summary.h), which most commands believe.
 * The own object of the key takes two elements here, and a page one. Orders: sim/bags.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "replication/values/counter.h"
#include "replication/values/ranking.h"
#include "replication/values/summary.h"
#include "sim/mem.h"
#include "sim/scenario.h"
#include "sim/scenario_shown.h"

static struct cluster *begin(enum kind kind, char key[32]) {
    char order[32];
    struct world_conf conf;
    cluster_conf(&conf, 3);
    conf.memory = conf.resident = true;
    conf.node.inline_elements = 2;
    conf.node.anti_entropy = conf.node.trace = false;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    shown_begin(c, key);
    (void)snprintf(order, sizeof order, "*%da=00000001 b=00000001", (int)kind);
    cluster_append(c, 1, key, order);
    return c;
}

/* Reads a page, or has `order` change it behind the back of its key. */
static const struct op *ask_page(struct cluster *c, const char *key, struct page_id id,
                                 const char *order) {
    struct buf name = {0};
    mem_must(page_key(resp_slice_text(key), id, &name));
    const struct op request = {.kind = order != NULL ? CLIENT_RMW : CLIENT_READ,
                               .key = mem_blob(buf_data(&name), buf_len(&name)),
                               .value = order != NULL ? mem_blob(order, strlen(order)) : NULL};
    struct op *op = cluster_ask(c, &request);
    cluster_expect_outcome(c, op, RD_OK);
    blob_unref(request.key);
    blob_unref(request.value);
    buf_free(&name);
    return op;
}

static struct page_id child_of(struct page_id id, unsigned branch) {
    id.first += branch * page_width(++id.depth);
    return id;
}

/* What a page and all below it really hold. */
struct counted {
    uint64_t count, digest, oldest;
    unsigned height;
};

static void expect_summary(struct cluster *c, struct resp_slice bytes,
                           const struct counted *counted) {
    struct summary stored = {0};
    uint64_t oldest = UINT64_MAX;
    mem_must(summary_decode(bytes, &stored));
    for (size_t i = 0; i < stored.span_count; i++)
        if (summary_spans(&stored)[i].alive)
            oldest = least(oldest, summary_spans(&stored)[i].oldest);
    cluster_expect_true(c, stored.count == counted->count && stored.digest == counted->digest,
                        "a summary counts the fields below it");
    cluster_expect_true(c, oldest <= counted->oldest, "it has the stamp of the oldest");
    cluster_expect_true(c, stored.height >= counted->height, "it tells of all levels");
    summary_free(&stored);
}

static uint64_t digest_of(struct page_id id, const struct term *term) {
    if (id.kind != KIND_ZSET || reserved_is(term->name))
        return page_hash(term->name);
    const struct zset_member member = zset_member_of(term->name, term->value);
    return ranking_digest(&member);
}

/* Goes through a page and all below it, and compares them with their summaries. */
static struct counted count_page(struct cluster *c, const char *key, struct page_id id) {
    struct counted all = {.oldest = UINT64_MAX};
    struct term *terms = NULL;
    uint32_t count = 0;
    mem_must(terms_of(&ask_page(c, key, id, NULL)->object, shown_wall_ms(c), &terms, &count));
    for (const struct term *term = terms; term < terms + count; term++) {
        struct counted part = {1, digest_of(id, term), term->sibling.stamp, 0};
        if (reserved_is(term->name)) {
            part = count_page(c, key, child_of(id, term->name.data[term->name.len - 1]));
            expect_summary(c, term->value, &part);
        }
        all.count += part.count;
        all.digest += part.digest;
        all.oldest = least(all.oldest, part.oldest);
        all.height = (unsigned)most(all.height, part.height + 1);
    }
    free(terms);
    return all;
}

/* Fields come, change and go, also several at once, until the tree has three levels. */
static void fill_and_count(enum kind kind) {
    char key[32], order[64];
    struct counted all = {0};
    uint64_t fields = 0;
    struct cluster *c = begin(kind, key);
    for (unsigned i = 0; i < 90; i++) {
        if (i % 3 == 2)
            (void)snprintf(order, sizeof order, "*%d-f%u", (int)kind, i - 2);
        else
            (void)snprintf(order, sizeof order, "*%df%u=00000001 g%u=00000001 g0=%08u", (int)kind,
                           i, i, i);
        cluster_append(c, 1, key, order);
        fields = i % 3 == 2 ? fields - 1 : fields + 2;
        all = count_page(c, key, (struct page_id){.kind = (uint8_t)kind});
        cluster_expect_true(c, all.count == fields, "the pages have all fields");
    }
    cluster_expect_true(c, all.height > 3, "there are three levels below the root");
    cluster_expect_true(c, shown_stats(c).conditional_writes > 60, "most writes were conditional");
    cluster_stop(&c);
}

void scenario_trusted_summaries_are_right(struct cluster *c) {
    (void)c;
    fill_and_count(KIND_HASH);
    fill_and_count(KIND_ZSET);
}

/* Writes the order that sets another field whose path begins like that of `name`. */
static void order_below(const char *name, char order[32]) {
    const unsigned branch = page_branch(page_hash(resp_slice_text(name)), 0);
    char other[16];
    unsigned number = 0;
    do
        (void)snprintf(other, sizeof other, "f%u", number++);
    while (page_branch(page_hash(resp_slice_text(other)), 0) != branch);
    (void)snprintf(order, 32, "*1%s=1", other);
}

/* A page has lost a field on all replicas, as by half of a write that was never acknowledged. Only
 * counting shows that of a page with children. */
void scenario_wrong_summary_is_found(struct cluster *c) {
    const struct page_id root = {.kind = KIND_HASH};
    char key[32], order[32];
    c = begin(KIND_HASH, key);
    order_below("c", order);
    cluster_append(c, 1, key, "*1c=1");
    cluster_append(c, 1, key, order);
    cluster_elapse_ms(c, 1000); /* new pages are swept once */
    (void)ask_page(c, key, child_of(root, page_branch(page_hash(resp_slice_text("c")), 0)), "*1-c");
    shown_expect_reply(c, cluster_append_later(c, 1, key, "*1#"), "4");
    for (unsigned i = 0; i < 100; i++) {
        cluster_append(c, 1, key, order);
        cluster_elapse_ms(c, 5); /* all have answered, so the next write need not ask them */
    }
    shown_expect_reply(c, cluster_append_later(c, 1, key, "*1#"), "3");
    cluster_stop(&c);
}
