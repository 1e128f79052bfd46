/* Elements above the trees of a collection, against a table of all names. The trees have tiny
 * leaves, and their source forgets nodes between writes. */
#include <stdio.h>

#include "base/prng.h"
#include "replication/values/elements/elements_fill.h"
#include "replication/values/elements/elements_ranks.h"
#include "replication/values/elements_tree.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#define NAMES 120
#define MOST_NODES 200000
#define NOW_MS 1000

/* ---- a replica ------------------------------------------------------------------------------- */

struct replica {
    struct tree_source source; /* first */
    struct stored_node {
        struct blob *row;
        enum { NODE_CACHED, NODE_ON_DISK, NODE_ASKED_FOR, NODE_DAMAGED } state;
    } *nodes; /* by number */
    uint64_t end_number, loads, dots;
    struct object object;
    struct tree_access access;
};

static enum rd_err load(struct tree_source *source, uint64_t tree_id, uint64_t number,
                        struct blob **out) {
    struct replica *replica = (struct replica *)source;
    struct stored_node *node = &replica->nodes[number];
    (void)tree_id;
    replica->loads++;
    if (node->state == NODE_DAMAGED)
        return RD_ECORRUPT;
    node->state = node->state == NODE_CACHED ? NODE_CACHED : NODE_ASKED_FOR;
    *out = node->row;
    return node->state == NODE_CACHED ? RD_OK : RD_EAGAIN;
}

static void store_row(void *arg, uint64_t tree_id, const struct btree_row *row) {
    struct replica *replica = arg;
    (void)tree_id;
    ck_assert(row->number < MOST_NODES);
    if (row->fate != BTREE_WRITE)
        return;
    blob_unref(replica->nodes[row->number].row);
    replica->nodes[row->number] = (struct stored_node){blob_ref(row->row), NODE_CACHED};
    replica->end_number = row->number < replica->end_number ? replica->end_number : row->number + 1;
}

static void replica_open(struct replica *replica, uint32_t node_entries) {
    *replica = (struct replica){
        .source.load = load,
        .nodes = calloc(MOST_NODES, sizeof *replica->nodes),
        .access = {.source = &replica->source, .shape = {4096, node_entries}, .unused_id = 1}};
    ck_assert(collection_new_blank((struct resp_slice){0}, &replica->object.collection) == RD_OK);
}

static void replica_close(struct replica *replica) {
    for (uint64_t i = 0; i < replica->end_number; i++)
        blob_unref(replica->nodes[i].row);
    free(replica->nodes);
    object_free(&replica->object);
}

/* Returns how many nodes were asked for. */
static unsigned fetch(struct replica *replica) {
    unsigned count = 0;
    for (uint64_t i = 0; i < replica->end_number; i++) {
        struct stored_node *node = &replica->nodes[i];
        count += node->state == NODE_ASKED_FOR;
        node->state = node->state == NODE_ASKED_FOR ? NODE_CACHED : node->state;
    }
    return count;
}

static void evict_all(struct replica *replica) {
    for (uint64_t i = 0; i < replica->end_number; i++)
        replica->nodes[i].state = NODE_ON_DISK;
}

static void open_elements(struct replica *replica, enum kind kind, uint64_t now_ms,
                          struct elements *out) {
    (void)elements_open(&replica->object, &replica->access, now_ms, replica->dots, out);
    out->kind = kind;
}

/* Frees the elements. */
static enum rd_err commit(struct replica *replica, struct elements *elements) {
    struct ormap_write write = {
        .dot = {{1, 1}, replica->dots += 2}, .stamp = replica->dots, .clears = elements->replaced};
    struct collection *stored = replica->object.collection, *version = NULL;
    struct ormap_change *changes = NULL;
    struct arena arena = {0};
    enum rd_err err = elements_error(elements);
    if (err == RD_OK)
        err = elements_list_changes(elements, &arena, &changes, &write.count);
    write.changes = changes;
    replica->access.unused_id++;
    if (err == RD_OK)
        err = collection_write(stored, elements->kind, &write, &replica->access, &version);
    elements_free(elements);
    arena_free(&arena);
    if (err == RD_OK) {
        collection_settle(version, stored, store_row, replica);
        collection_unref(stored);
        replica->object.collection = version;
    }
    return err;
}

/* ---- the oracle ------------------------------------------------------------------------------ */

struct oracle {
    enum kind kind;
    char names[NAMES][16]; /* in the order of their keys */
    bool is_there[NAMES];
    int numbers[NAMES];
};

static int by_hash(const void *a, const void *b) {
    return element_name_hash(resp_slice_text(a)) < element_name_hash(resp_slice_text(b)) ? -1 : 1;
}

static void oracle_init(struct oracle *oracle, enum kind kind) {
    *oracle = (struct oracle){.kind = kind};
    for (int i = 0; i < NAMES; i++)
        (void)snprintf(oracle->names[i], sizeof oracle->names[i], "n%03d", i);
    if (kind_is_hashed(kind))
        qsort(oracle->names, NAMES, sizeof *oracle->names, by_hash);
}

static uint32_t count_before(const struct oracle *oracle, uint32_t name) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < name; i++)
        count += oracle->is_there[i];
    return count;
}

static struct zset_member member_of(const struct oracle *oracle, uint32_t name) {
    return (struct zset_member){resp_slice_text(oracle->names[name]), oracle->numbers[name]};
}

static uint32_t rank_of(const struct oracle *oracle, uint32_t name) {
    const struct zset_member own = member_of(oracle, name);
    uint32_t rank = 0;
    for (uint32_t i = 0; i < NAMES; i++) {
        const struct zset_member other = member_of(oracle, i);
        rank += oracle->is_there[i] && zset_member_compare(&other, &own) < 0;
    }
    return rank;
}

static struct resp_slice value_of(struct elements *elements, int number) {
    uint8_t bytes[16];
    score_put(bytes, number);
    const int len =
        elements->kind == KIND_ZSET ? SCORE_BYTES : snprintf((char *)bytes, 16, "%d", number);
    return elements_keep(elements, bytes, (size_t)len);
}

/* ---- random commands. After an error their results mean nothing, but they must return -------- */

#define EXPECT(elements, condition) ck_assert((condition) || elements_error(elements) != RD_OK)

static void check_name(const struct oracle *oracle, struct elements *elements, uint32_t name) {
    const struct resp_slice text = resp_slice_text(oracle->names[name]);
    const struct element *found = elements_find(elements, text);
    const uint32_t index = count_before(oracle, name);
    EXPECT(elements, (found != NULL) == oracle->is_there[name]);
    EXPECT(elements, elements_index(elements, text) == index);
    EXPECT(elements, elements_count(elements) == count_before(oracle, NAMES));
    if (kind_is_hashed(oracle->kind))
        EXPECT(elements, elements_index_of_hash(elements, element_name_hash(text)) == index);
    if (!oracle->is_there[name])
        return;
    const struct element *at = elements_at(elements, index);
    EXPECT(elements, resp_slice_equal(at->name, text));
    EXPECT(elements, resp_slice_equal(at->value, value_of(elements, oracle->numbers[name])));
}

static void check_rank(const struct oracle *oracle, struct elements *elements, uint32_t name) {
    const struct zset_member member = member_of(oracle, name);
    struct zset_member copy;
    EXPECT(elements, elements_rank(elements, &member) == rank_of(oracle, name));
    if (oracle->is_there[name] && elements_count(elements) > 0) {
        elements_copy_ranks(elements, rank_of(oracle, name), 1, &copy);
        EXPECT(elements, zset_member_compare(&copy, &member) == 0);
    }
}

static void remove_some(struct oracle *oracle, struct elements *elements, struct prng *prng,
                        bool by_rank) {
    const uint32_t total = count_before(oracle, NAMES);
    const uint32_t first = (uint32_t)prng_below(prng, total + 1);
    const uint32_t count = (uint32_t)prng_below(prng, total - first + 1);
    const struct oracle before = *oracle;
    for (uint32_t i = 0; i < NAMES; i++)
        if ((by_rank ? rank_of(&before, i) : count_before(&before, i)) - first < count)
            oracle->is_there[i] = false;
    if (elements_count(elements) == total) {
        (void)elements_have_range(elements, first / 2, count);
        (by_rank ? elements_remove_ranks : elements_remove_range)(elements, first, count);
    }
}

static void put_one(struct oracle *oracle, struct elements *elements, uint32_t name, int number,
                    bool adds) {
    const struct resp_slice text = resp_slice_text(oracle->names[name]);
    const struct increment increment = increment_whole(number);
    oracle->numbers[name] = number + (adds && oracle->is_there[name] ? oracle->numbers[name] : 0);
    oracle->is_there[name] = true;
    const struct resp_slice value = value_of(elements, oracle->numbers[name]);
    (void)(adds ? elements_increment(elements, text, value, 0, &increment)
                : elements_put(elements, text, value, 0));
}

struct refill {
    struct oracle *oracle;
    struct elements *elements;
};

/* Every second name, from the last one down. */
static struct element refilled(void *arg, uint32_t index) {
    const struct refill *refill = arg;
    const uint32_t name = NAMES - 1 - 2 * index;
    refill->oracle->is_there[name] = true;
    return (struct element){.name = resp_slice_text(refill->oracle->names[name]),
                            .value = value_of(refill->elements, refill->oracle->numbers[name])};
}

/* The names of `oracle` must outlive the elements. */
static void run_commands(struct oracle *oracle, struct elements *elements, uint64_t seed) {
    const bool is_sorted = oracle->kind == KIND_ZSET;
    struct prng prng;
    prng_seed(&prng, seed);
    for (uint64_t left = prng_below(&prng, 2u << seed % 8); left > 0; left--) {
        const uint32_t name = (uint32_t)prng_below(&prng, NAMES);
        const uint64_t choice = prng_below(&prng, 400);
        if (choice < 2) {
            elements_clear(elements);
            memset(oracle->is_there, 0, sizeof oracle->is_there);
            (void)elements_fill(elements, (uint32_t)choice * name / 2, refilled,
                                &(struct refill){oracle, elements});
        } else if (choice < 12) {
            remove_some(oracle, elements, &prng, is_sorted && choice > 2);
        } else if (choice < 60) {
            const bool was = elements_remove(elements, resp_slice_text(oracle->names[name]));
            EXPECT(elements, was == oracle->is_there[name]);
            oracle->is_there[name] = false;
        } else if (choice < 280) {
            put_one(oracle, elements, name, (int)prng_below(&prng, 9) - 4,
                    choice < 140 && oracle->kind != KIND_LIST);
        } else {
            (is_sorted && choice < 320 ? check_rank : check_name)(oracle, elements, name);
        }
    }
}

static void check_all(const struct oracle *oracle, struct elements *elements) {
    for (uint32_t i = 0; i < NAMES; i++)
        (oracle->kind == KIND_ZSET && i % 2 ? check_rank : check_name)(oracle, elements, i);
}

static const enum kind kinds[] = {KIND_HASH, KIND_ZSET, KIND_LIST};

START_TEST(writes_agree_with_the_oracle_though_nodes_are_missing) {
    struct replica replica;
    struct oracle oracle, next;
    struct elements elements;
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    oracle_init(&oracle, kinds[_i % 3]);
    replica_open(&replica, _i % 4 == 3 ? UINT32_MAX : 2 + (uint32_t)_i % 4);
    for (int round = 0; round < 40; round++) {
        const uint64_t seed = prng_u64(&prng);
        enum rd_err err;
        for (uint64_t i = 0; round % 2 == 1 && i < replica.end_number; i++)
            replica.nodes[i].state = prng_below(&prng, 8) == 0 ? NODE_ON_DISK : NODE_CACHED;
        do {
            next = oracle;
            open_elements(&replica, oracle.kind, NOW_MS, &elements);
            run_commands(&next, &elements, seed);
            if (round % 5 == 0)
                check_all(&next, &elements);
            err = commit(&replica, &elements);
        } while (err == RD_EAGAIN && fetch(&replica) > 0);
        ck_assert_int_eq(err, RD_OK);
        oracle = next;
    }
    for (uint64_t i = 0; i < replica.end_number; i++)
        replica.nodes[i].state = prng_below(&prng, 8) == 0 ? NODE_DAMAGED : NODE_CACHED;
    open_elements(&replica, oracle.kind, NOW_MS, &elements);
    run_commands(&next, &elements, 7);
    check_all(&next, &elements);
    elements_free(&elements);
    replica_close(&replica);
}
END_TEST

START_TEST(elements_in_memory_agree_with_the_oracle) {
    struct oracle oracle;
    struct elements elements;
    oracle_init(&oracle, kinds[_i % 3]);
    elements_init(&elements, oracle.kind, 0);
    for (uint64_t round = 0; round < 16; round++) {
        run_commands(&oracle, &elements, round + 16 * (uint64_t)_i);
        check_all(&oracle, &elements);
    }
    ck_assert_int_eq(elements_error(&elements), RD_OK);
    elements_free(&elements);
}
END_TEST

/* Adds, ranks and removes members. Returns the first error. */
static enum rd_err use_members(struct elements *elements) {
    static const uint8_t zero[SCORE_BYTES];
    for (uint32_t i = 0; i < 1500; i++) {
        const struct resp_slice name = elements_keep(elements, &i, sizeof i);
        (void)elements_put(elements, name, (struct resp_slice){zero, sizeof zero}, 0);
        if (i % 100 == 99 && elements_error(elements) == RD_OK) {
            elements_remove_ranks(elements, 5, 10);
            (void)elements_remove(elements, name);
        }
    }
    return elements_error(elements);
}

START_TEST(memory_runs_out_cleanly) {
    unsigned n = 0;
    for (bool has_failed = true; has_failed;) {
        struct elements elements;
        elements_init(&elements, KIND_ZSET, 1);
        oom_fail_at(++n);
        const enum rd_err err = use_members(&elements);
        has_failed = oom_stop() != 0;
        elements_free(&elements);
        ck_assert_int_eq(err, has_failed ? RD_ENOMEM : RD_OK);
    }
    ck_assert_uint_gt(n, 10);
}
END_TEST

/* ---- costs ----------------------------------------------------------------------------------- */

#define MANY 4000

/* Every other element expires, if `expires_ms` is not 0. */
static void fill(struct replica *replica, enum kind kind, uint64_t expires_ms) {
    struct elements elements;
    replica_open(replica, 8);
    open_elements(replica, kind, NOW_MS, &elements);
    for (uint64_t i = 0; i < MANY; i++) {
        uint8_t name[8];
        bytes_put_u64(name, i);
        (void)elements_put(&elements, elements_keep(&elements, name, sizeof name),
                           resp_slice_text("v"), i % 2 * expires_ms);
    }
    ck_assert_int_eq(commit(replica, &elements), RD_OK);
}

START_TEST(a_range_is_removed_unread_and_as_one_change) {
    struct replica replica;
    struct elements elements;
    struct arena arena = {0};
    struct ormap_change *changes;
    size_t count;
    fill(&replica, KIND_LIST, 0);
    open_elements(&replica, KIND_LIST, NOW_MS, &elements);
    replica.loads = 0;
    elements_remove_range(&elements, 10, 1000);
    elements_remove_range(&elements, 10, MANY - 1020);
    ck_assert_uint_eq(replica.loads, 0);
    ck_assert_int_eq(elements_list_changes(&elements, &arena, &changes, &count), RD_OK);
    ck_assert(count == 1 && changes[0].kind == ORMAP_REMOVE_RANGE);
    ck_assert_int_eq(commit(&replica, &elements), RD_OK);
    ck_assert_uint_lt(replica.loads, 60);
    arena_free(&arena);
    replica_close(&replica);
}
END_TEST

START_TEST(a_search_that_stops_at_each_missing_node_needs_few_attempts) {
    struct replica replica;
    struct elements elements;
    unsigned attempts = 0;
    fill(&replica, KIND_LIST, 0);
    evict_all(&replica);
    do {
        open_elements(&replica, KIND_LIST, NOW_MS, &elements);
        for (uint32_t i = 0; i < MANY && elements_error(&elements) == RD_OK; i++)
            (void)elements_at(&elements, _i == 0 ? i : MANY - 1 - i);
        elements_free(&elements);
        attempts++;
    } while (fetch(&replica) > 0);
    ck_assert_uint_lt(attempts, 30); /* there are 500 leaves or more */
    replica_close(&replica);
}
END_TEST

START_TEST(expired_fields_are_not_shown) {
    struct replica replica;
    struct elements elements;
    fill(&replica, KIND_HASH, NOW_MS + 5);
    open_elements(&replica, KIND_HASH, NOW_MS, &elements);
    ck_assert_uint_eq(elements_count(&elements), MANY);
    ck_assert_uint_eq(elements_first_expiry_ms(&elements), NOW_MS + 5);
    elements_free(&elements);
    open_elements(&replica, KIND_HASH, NOW_MS + 6, &elements);
    ck_assert_uint_eq(elements_count(&elements), MANY / 2);
    ck_assert_uint_eq(elements_first_expiry_ms(&elements), 0);
    ck_assert(elements_have_all(&elements) && !elements.has_gaps);
    elements_free(&elements);
    replica_close(&replica);
}
END_TEST

START_TEST(a_key_that_was_emptied_becomes_another_kind) {
    struct replica replica;
    struct elements elements;
    fill(&replica, KIND_LIST, 0);
    open_elements(&replica, KIND_LIST, NOW_MS, &elements);
    elements_remove_range(&elements, 0, MANY);
    elements.kind = KIND_SET;
    ck_assert_int_eq(elements_put_member(&elements, resp_slice_text("a")), RD_OK);
    ck_assert_int_eq(commit(&replica, &elements), RD_OK);
    ck_assert_int_eq(elements_open(&replica.object, &replica.access, NOW_MS, 0, &elements), RD_OK);
    ck_assert(elements.kind == KIND_SET && elements_count(&elements) == 1);
    elements_free(&elements);
    replica_close(&replica);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("elements_tree");
    TCase *all = tcase_create("all");
    tcase_set_timeout(all, 60);
    tcase_add_loop_test(all, writes_agree_with_the_oracle_though_nodes_are_missing, 0, 12);
    tcase_add_loop_test(all, elements_in_memory_agree_with_the_oracle, 0, 6);
    tcase_add_test(all, memory_runs_out_cleanly);
    tcase_add_test(all, a_range_is_removed_unread_and_as_one_change);
    tcase_add_loop_test(all, a_search_that_stops_at_each_missing_node_needs_few_attempts, 0, 2);
    tcase_add_test(all, expired_fields_are_not_shown);
    tcase_add_test(all, a_key_that_was_emptied_becomes_another_kind);
    suite_add_tcase(suite, all);
    return test_run(suite);
}
