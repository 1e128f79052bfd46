/* Scenarios: consumer groups of streams. */
#include <stdio.h>
#include <string.h>

#include "replication/values/elements_tree.h"
#include "replication/values/stream/stream_group.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"
#include "sim/world/trees.h"

#define NODES 5
#define JOBS 30

/* A stream whose home replicas are n1, n2 and n3. Its entries are numbered jobs, its group is g. */
struct job_queue {
    struct cluster *c;
    char key[32];
    char ids[JOBS + 1][48]; /* by job */
};

static struct job_queue begin(struct cluster *c) {
    struct job_queue q = {.c = c};
    shown_begin(c, q.key);
    return q;
}

static void expect_text(struct cluster *c, struct resp_slice got, const char *text) {
    char what[300];
    snprintf(what, sizeof what, "it is \"%s\", and not \"%.*s\"", text, (int)got.len,
             got.len > 0 ? (const char *)got.data : "");
    cluster_expect_true(c, resp_slice_compare(got, resp_slice_text(text)) == 0, what);
}

static void create_group(const struct job_queue *q, unsigned node) {
    shown_ask(q->c, node, q->key, "XGROUP CREATE $k g 0 MKSTREAM", "OK");
}

/* A few milliseconds after the last command, as are deliveries and acknowledgements. */
static void add(struct job_queue *q, unsigned node, unsigned job) {
    cluster_elapse_ms(q->c, 5);
    const struct resp_slice id =
        shown_word(q->c, shown_send(q->c, node, q->key, "XADD $k * job %u", job));
    snprintf(q->ids[job], sizeof q->ids[job], "%.*s", (int)id.len, (const char *)id.data);
}

static struct op *read_later(const struct job_queue *q, unsigned node, unsigned consumer) {
    return shown_send(q->c, node, q->key, "XREADGROUP GROUP g %u COUNT 3 STREAMS $k >", consumer);
}

/* Waits for such a read, and writes the jobs that it has got. Returns how many. */
static size_t await_jobs(const struct job_queue *q, struct op *read, int64_t jobs[3]) {
    struct resp_words words = {0};
    size_t count = 0;
    (void)shown_word(q->c, read);
    reply_words(read->result, &words);
    for (size_t i = 3; i < words.count; i += 3) { /* the key; then id, field and value of each */
        jobs[count++] = reply_number(words.items[i]);
    }
    resp_words_free(&words);
    return count;
}

/* `text`: the jobs that the consumer gets, such as "1 2". */
static void deliver(const struct job_queue *q, unsigned node, unsigned consumer, const char *text) {
    struct buf shown = {0};
    int64_t jobs[3];
    cluster_elapse_ms(q->c, 5);
    const size_t count = await_jobs(q, read_later(q, node, consumer), jobs);
    for (size_t i = 0; i < count; i++) {
        mem_printf(&shown, "%s%d", i > 0 ? " " : "", (int)jobs[i]);
    }
    expect_text(q->c, resp_slice_of(&shown), text);
    buf_free(&shown);
}

/* Acknowledges a job, which is pending for `consumer`. */
static void acknowledge(const struct job_queue *q, unsigned node, unsigned job, unsigned consumer) {
    const char *id = q->ids[job];
    struct resp_words words = {0};
    cluster_elapse_ms(q->c, 5);
    reply_words(
        shown_run(q->c, node, q->key, "XPENDING $k g %s %s 1\nXACK $k g %s", id, id, id)->result,
        &words);
    cluster_expect_true(q->c,
                        words.count == 5 && reply_number(words.items[1]) == consumer &&
                            reply_number(words.items[4]) == 1,
                        "it was pending for that consumer, and is acknowledged");
    resp_words_free(&words);
}

/* Cuts the nodes `a` and `b` off from the others. */
static void part(struct cluster *c, unsigned a, unsigned b) {
    for (unsigned other = 1; other <= NODES; other++) {
        if (other != a && other != b) {
            cluster_cut(c, a, other);
            cluster_cut(c, b, other);
        }
    }
    cluster_elapse_ms(c, 100);
}

static void heal(struct cluster *c) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= NODES; node++) {
        cluster_await_up(c, node);
    }
    cluster_elapse_ms(c, 3000);
    cluster_repair(c);
}

/* Appends the job of an entry. */
static void job_text(const struct element *entry, struct buf *out) {
    struct stream_strings strings;
    struct resp_slice field, job;
    if (!stream_strings_open(entry->value, &strings) || !stream_strings_next(&strings, &field) ||
        !stream_strings_next(&strings, &job)) {
        mem_must(RD_ECORRUPT);
        return;
    }
    mem_append(out, job.data, job.len);
}

/* No command says of each entry whether it is due, so this looks at the stored object. */
static void entries_text(struct cluster *c, struct trees *trees, const char *key, struct buf *out) {
    const struct stored_head *head = trees_find(trees, resp_slice_text(key));
    struct elements elements;
    struct stream_group group;
    struct stream_pending pending;
    cluster_expect_true(c, head != NULL, "the stream is there");
    const struct tree_access access = trees_access(trees, head);
    mem_must(elements_open(&head->object, &access, 0, 0, &elements));
    const struct stream_state state = stream_state(&elements);
    cluster_expect_true(c, group_open(&elements, &state, resp_slice_text("g"), &group),
                        "the group is there");
    for (uint32_t i = stream_first(&elements); i < elements_count(&elements); i++) {
        const struct stream_id id = stream_id_at(&elements, i);
        mem_append(out, " ", buf_len(out) > 0);
        job_text(elements_at(&elements, i), out);
        mem_append(out, "?", group_is_due(&group, id));
        if (group_find_pending(&group, id, &pending)) {
            mem_printf(out, "@%.*s", (int)pending.consumer.len,
                       (const char *)pending.consumer.data);
        }
    }
    mem_must(elements_error(&elements));
    elements_free(&elements);
}

/* Each home replica has these entries: "1" is acknowledged, "2@7" pending for 7, "3?" due. */
static void expect_entries(const struct job_queue *q, const char *text) {
    cluster_elapse_ms(q->c, 20);
    for (unsigned node = 1; node <= 3; node++) {
        struct buf shown = {0};
        struct trees trees;
        trees_read(world_disk(cluster_world(q->c), node - 1), &trees);
        entries_text(q->c, &trees, q->key, &shown);
        trees_free(&trees);
        expect_text(q->c, resp_slice_of(&shown), text);
        buf_free(&shown);
    }
}

/* Consumers ask at all nodes at once. n4 cannot reach n1, so n2 computes for it while n1 computes
 * for the others. */
void scenario_group_delivers_once(struct cluster *c) {
    struct op *reads[JOBS];
    unsigned delivered[JOBS + 1] = {0};
    struct job_queue q = begin(c);
    create_group(&q, 1);
    for (unsigned i = 1; i <= JOBS; i++) {
        add(&q, 1 + i % NODES, i);
    }
    cluster_cut(c, 1, 4);
    cluster_elapse_ms(c, 100);
    for (unsigned i = 0; i < JOBS; i++) {
        reads[i] = read_later(&q, i % 2 == 0 ? 4 : 1 + i % NODES, 1);
        cluster_elapse_ms(c, i % 3);
    }
    for (unsigned i = 0; i < JOBS; i++) {
        int64_t jobs[3];
        for (size_t k = await_jobs(&q, reads[i], jobs); k > 0; k--) {
            delivered[jobs[k - 1]]++;
        }
    }
    for (unsigned i = 1; i <= JOBS; i++) {
        cluster_expect_true(c, delivered[i] == 1, "each entry is delivered once");
    }
}

/* One side adds entries that nobody reads there, while the group goes on to greater ids on the
 * other. A cursor that is one id would never come back for them. */
void scenario_entries_behind_the_cursor(struct cluster *c) {
    struct job_queue q = begin(c);
    create_group(&q, 1);
    add(&q, 1, 1);
    deliver(&q, 1, 7, "1");
    part(c, 1, 4);
    add(&q, 1, 2);
    deliver(&q, 1, 7, "2");
    add(&q, 2, 3);
    add(&q, 1, 4);
    add(&q, 2, 5);
    deliver(&q, 2, 8, "3 5");
    heal(c);
    expect_entries(&q, "1@7 2@7 3@8 4? 5@8");
    add(&q, 3, 6);
    deliver(&q, 5, 9, "4 6");
    deliver(&q, 5, 9, "");
}

/* The same where one side has no home replica: n4 goes on from the copy that it keeps as a hint. */
void scenario_entries_of_fallbacks(struct cluster *c) {
    struct job_queue q = begin(c);
    part(c, 1, 4);
    add(&q, 1, 1);
    cluster_cut(c, 1, 4);
    part(c, 4, 5);
    cluster_heal(c, 4, 5);
    cluster_heal(c, 1, 2);
    cluster_heal(c, 1, 3);
    cluster_elapse_ms(c, 10000);
    add(&q, 4, 2);
    add(&q, 4, 3);
    add(&q, 4, 4);
    create_group(&q, 4);
    deliver(&q, 4, 8, "1 2 3");
    add(&q, 1, 5);
    create_group(&q, 1);
    deliver(&q, 1, 7, "1 5");
    heal(c);
    deliver(&q, 2, 9, "4");
}

/* What either side has acknowledged stays so. An entry that both have delivered stays pending until
 * both consumers have acknowledged it, or one does after the partition. */
void scenario_acknowledgements_converge(struct cluster *c) {
    struct job_queue q = begin(c);
    create_group(&q, 1);
    for (unsigned i = 1; i <= 5; i++) {
        add(&q, 1, i);
    }
    deliver(&q, 1, 7, "1 2 3");
    part(c, 1, 4);
    acknowledge(&q, 1, 1, 7);
    acknowledge(&q, 2, 2, 7);
    deliver(&q, 1, 8, "4 5");
    deliver(&q, 2, 9, "4 5");
    acknowledge(&q, 1, 4, 8);
    acknowledge(&q, 2, 4, 9);
    acknowledge(&q, 2, 5, 9);
    heal(c);
    expect_entries(&q, "1 2 3@7 4 5@8");
    acknowledge(&q, 3, 5, 8);
    deliver(&q, 3, 7, "");
}

/* XGROUP SETID on one side is not undone by the other side's greater marks. */
void scenario_rewind_beside_a_reader(struct cluster *c) {
    struct job_queue q = begin(c);
    create_group(&q, 1);
    add(&q, 1, 1);
    deliver(&q, 1, 7, "1");
    acknowledge(&q, 1, 1, 7);
    part(c, 1, 4);
    cluster_elapse_ms(c, 5);
    shown_ask(c, 1, q.key, "XGROUP SETID $k g 0", "OK");
    add(&q, 2, 2);
    deliver(&q, 2, 8, "2");
    heal(c);
    expect_entries(&q, "1? 2?@8");
}

/* Asks for entries behind the first job, as a client does that waits for them. */
static void wait_at(const struct job_queue *q, unsigned node) {
    struct op *read = shown_send(q->c, node, q->key, "XREAD BLOCK 0 STREAMS $k %s", q->ids[1]);
    read->waits_us = 1;
    cluster_expect_reply(q->c, read, "(nil)");
}

static void expect_told(struct cluster *c, uint64_t times) {
    cluster_elapse_ms(c, 50);
    for (unsigned node = 1; node <= NODES; node++) {
        cluster_expect_true(c, world_filled(cluster_world(c), node - 1) == times,
                            "each node is told of a new entry, and of nothing else");
    }
}

/* An element of a list wakes one node. An entry is for all readers, and a delivery for none. */
void scenario_an_entry_wakes_all(struct cluster *c) {
    struct job_queue q = begin(c);
    create_group(&q, 1);
    add(&q, 1, 1);
    for (unsigned node = 1; node <= NODES; node++) {
        wait_at(&q, node);
    }
    deliver(&q, 2, 7, "1");
    expect_told(c, 0);
    add(&q, 3, 2);
    expect_told(c, 1);
}
