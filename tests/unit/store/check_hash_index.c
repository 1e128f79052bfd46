/* store/hash_index: whoever chooses the hashes does not choose who shares a bucket. Counted are the nodes that are passed until each is found. */
#include "store/common/hash_index.h"

#include <string.h>

#include "base/prng.h"
#include "replication/values/ring/slot.h"
#include "tests/lib/crowd.h"
#include "tests/lib/run.h"

enum { NODES = 20000, SECRETS = 20 };

static struct hash_node nodes[NODES];

/* Hashes that differ in some bits only: in those above `shift`, or by a multiple. */
static const struct {
    unsigned shift;
    uint64_t factor;
} choices[] = {{0, 1},  {8, 1},  {15, 1}, {24, 1},          {32, 1},
               {40, 1}, {48, 1}, {49, 1}, {0, 0x100000001}, {3, 0x9e3779b97f4a7c15}};

static uint64_t passed_with(uint64_t secret, unsigned shift, uint64_t factor) {
    struct hash_index index;
    uint64_t passed = 0;
    hash_index_init(&index, secret);
    for (uint64_t i = 0; i < NODES; i++) {
        nodes[i] = (struct hash_node){.hash = (i * factor) << shift};
        while (index.count < i + 1) {
            ck_assert(hash_index_grow(&index));
        }
        hash_index_add(&index, &nodes[i]);
    }
    hash_index_check(&index, NODES);
    for (size_t i = 0; i < NODES; i++) {
        const struct hash_node *node = hash_index_guess(&index, nodes[i].hash);
        for (; node != &nodes[i]; node = node->next) {
            passed++;
        }
    }
    hash_index_free(&index);
    return passed;
}

/* A table that is as good as one of random hashes passes half a node for each. */
START_TEST(chosen_hashes_share_no_bucket) {
    struct prng prng;
    uint64_t sum = 0;
    prng_seed(&prng, (uint64_t)_i);
    for (int i = 0; i < SECRETS; i++) {
        sum += passed_with(prng_u64(&prng), choices[_i].shift, choices[_i].factor);
    }
    ck_assert_uint_lt(sum / SECRETS, 4 * NODES);
}
END_TEST

START_TEST(it_shrinks_and_grows_again) {
    enum { FEW = 1000 };
    struct hash_index index;
    hash_index_init(&index, 5);
    ck_assert(hash_index_grow(&index));
    for (unsigned i = 0; i < FEW; i++) {
        nodes[i] = (struct hash_node){.hash = i};
        hash_index_add(&index, &nodes[i]);
    }
    for (int round = 0; round < 2; round++) {
        while (index.count < 10 * FEW && hash_index_grow(&index)) {
        }
        hash_index_check(&index, FEW);
        ck_assert_uint_eq(index.count, 10 * FEW);
        while (hash_index_shrink(&index)) {
        }
        hash_index_check(&index, FEW);
        ck_assert_uint_eq(index.room, HASH_INDEX_LEAST);
    }
    hash_index_free(&index);
}
END_TEST

/* The names that other tests use have one hash indeed. */
START_TEST(twins_are_twins) {
    char first[CROWD_TWIN_BYTES + 1], name[CROWD_TWIN_BYTES + 1];
    crowd_twin(0, first);
    for (unsigned n = 1; n < 100; n++) {
        crowd_twin(n, name);
        ck_assert_uint_eq(strlen(name), CROWD_TWIN_BYTES);
        ck_assert_str_ne(name, first);
        ck_assert_uint_eq(slot_of_key(PARTITIONER_CRC16, name, CROWD_TWIN_BYTES), CROWD_TWIN_SLOT);
        ck_assert_uint_eq(hash_xxh64(name, CROWD_TWIN_BYTES, CROWD_TWIN_SLOT),
                          hash_xxh64(first, CROWD_TWIN_BYTES, CROWD_TWIN_SLOT));
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("hash index");
    TCase *tcase = tcase_create("hash index");
    tcase_add_loop_test(tcase, chosen_hashes_share_no_bucket, 0,
                        (int)(sizeof choices / sizeof choices[0]));
    tcase_add_test(tcase, it_shrinks_and_grows_again);
    tcase_add_test(tcase, twins_are_twins);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
