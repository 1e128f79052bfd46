/* Scenarios: the summaries of pages (replication/values/summary.h), which most commands believe.
 * The own object of the key takes two elements here, and a page one. */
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
    struct world_conf conf;
    cluster_conf(&conf, 3);
    conf.memory = conf.resident = true;
    conf.node.inline_elements = 2;
    conf.node.anti_entropy = conf.node.trace = false;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    shown_begin(c, key);
    shown_run(c, 1, key, kind == KIND_HASH ? "HSET $k a 1 b 1" : "ZADD $k 1 a 1 b");
    return c;
}

/* The key of a page: a new blob. */
static struct blob *key_of_page(const char *key, struct page_id id) {
    struct buf name = {0};
    mem_must(page_key(resp_slice_text(key), id, &name));
    struct blob *blob = mem_blob(buf_data(&name), buf_len(&name));
    buf_free(&name);
    return blob;
}

static const struct object *read_page(struct cluster *c, const char *key, struct page_id id) {
    const struct op request = {.kind = CLIENT_READ, .key = key_of_page(key, id)};
    struct op *op = cluster_ask(c, &request);
    cluster_expect_outcome(c, op, RD_OK);
    blob_unref(request.key);
    return &op->object;
}

/* Removes a field from a page behind the back of its key. No client can name a page, so the request
 * is redirected before the node gets it. */
static void remove_from_page(struct cluster *c, const char *key, struct page_id id,
                             const char *field) {
    struct op *op = shown_send(c, 1, key, "HDEL $k %s", field);
    blob_unref(op->key);
    op->key = key_of_page(key, id);
    cluster_expect_reply(c, op, "1");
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
    mem_must(terms_of(read_page(c, key, id), shown_wall_ms(c), &terms, &count));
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
    char key[32];
    struct counted all = {0};
    uint64_t fields = 0;
    struct cluster *c = begin(kind, key);
    for (unsigned i = 0; i < 90; i++) {
        if (i % 3 == 2)
            shown_run(c, 1, key, "%s $k f%u", kind == KIND_HASH ? "HDEL" : "ZREM", i - 2);
        else if (kind == KIND_HASH)
            shown_run(c, 1, key, "HSET $k f%u 1 g%u 1 g0 %u", i, i, i);
        else
            shown_run(c, 1, key, "ZADD $k 1 f%u 1 g%u %u g0", i, i, i);
        fields = i % 3 == 2 ? fields - 1 : fields + 2;
        all = count_page(c, key, (struct page_id){.kind = (uint8_t)kind});
        cluster_expect_true(c, all.count == fields, "the pages have all fields");
    }
    cluster_expect_true(c, all.height > 3, "there are three levels below the root");
    cluster_stop(&c);
}

void scenario_trusted_summaries_are_right(struct cluster *c) {
    (void)c;
    fill_and_count(KIND_HASH);
    fill_and_count(KIND_ZSET);
}

/* Finds another field whose path begins like that of `name`. */
static void field_below(const char *name, char other[16]) {
    const unsigned branch = page_branch(page_hash(resp_slice_text(name)), 0);
    unsigned number = 0;
    do
        (void)snprintf(other, 16, "f%u", number++);
    while (page_branch(page_hash(resp_slice_text(other)), 0) != branch);
}

/* A page has lost a field on all replicas, as by half of a write that was never acknowledged. Only
 * counting shows that of a page with children. */
void scenario_wrong_summary_is_found(struct cluster *c) {
    const struct page_id root = {.kind = KIND_HASH};
    char key[32], other[16];
    c = begin(KIND_HASH, key);
    field_below("c", other);
    shown_run(c, 1, key, "HSET $k c 1");
    shown_run(c, 1, key, "HSET $k %s 1", other);
    cluster_elapse_ms(c, 1000); /* new pages are swept once */
    remove_from_page(c, key, child_of(root, page_branch(page_hash(resp_slice_text("c")), 0)), "c");
    shown_ask(c, 1, key, "HLEN $k", "4");
    for (unsigned i = 0; i < 100; i++) {
        shown_run(c, 1, key, "HSET $k %s 1", other);
        cluster_elapse_ms(c, 5); /* all have answered, so the next write need not ask them */
    }
    shown_ask(c, 1, key, "HLEN $k", "3");
    cluster_stop(&c);
}
