/* replication/key_order: slots are ranges of places, the order is total, and keys that share a place are told apart by their bytes. */
#include "replication/values/ring/key_order.h"

#include <string.h>

#include "base/prng.h"
#include "tests/lib/crowd.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

static struct resp_slice key(const char *text) {
    return (struct resp_slice){(const uint8_t *)text, strlen(text)};
}

/* What is on disk, and what other nodes say, lies in this order. */
START_TEST(places_never_change) {
    MUST(key_position(0, key("")) == key_position_of(0, 0x2d06800538d394c2u));
    MUST(key_position(7, key("user:1")) >> KEY_POSITION_BITS == 7);
    MUST(key_position_of(16383, UINT64_MAX) == INT64_MAX);
    MUST(key_position_of(1, 0) == (uint64_t)1 << KEY_POSITION_BITS);
    MUST(key_position_of(0, (1 << 15) - 1) == 0 && key_position_of(0, 1 << 15) == 1);
}
END_TEST

START_TEST(slots_come_first_then_places) {
    struct prng prng;
    prng_seed(&prng, 5);
    for (int i = 0; i < 1000; i++) {
        uint8_t bytes[2][4];
        uint16_t slots[2];
        struct resp_slice keys[2];
        for (int k = 0; k < 2; k++) {
            uint64_t bits = prng_u64(&prng);
            slots[k] = bits & 1;
            memcpy(bytes[k], &(uint32_t){(uint32_t)(bits >> 32) & 0x03030303}, 4);
            keys[k] = (struct resp_slice){bytes[k], bits >> 1 & 3};
        }
        int order = key_order(slots[0], keys[0], slots[1], keys[1]);
        MUST(key_order(slots[1], keys[1], slots[0], keys[0]) == -order);
        bool same = slots[0] == slots[1] && keys[0].len == keys[1].len &&
                    memcmp(bytes[0], bytes[1], keys[0].len) == 0;
        MUST((order == 0) == same);
        uint64_t left = key_position(slots[0], keys[0]);
        uint64_t right = key_position(slots[1], keys[1]);
        MUST(left == right || (left < right) == (order < 0));
    }
}
END_TEST

START_TEST(a_crowded_place_is_ordered_by_bytes) {
    for (uint16_t slot = 3; slot < 16384; slot += 4000) {
        uint8_t keys[200][CROWD_KEY_BYTES];
        for (unsigned i = 0; i < 200; i++) {
            crowd_key(slot, 0x123456789abcdef0u, i, keys[i]);
            struct resp_slice own = {keys[i], CROWD_KEY_BYTES};
            struct resp_slice first = {keys[0], CROWD_KEY_BYTES};
            MUST(key_position(slot, own) == key_position_of(slot, 0x123456789abcdef0u));
            int bytes = memcmp(keys[i], keys[0], CROWD_KEY_BYTES);
            MUST(key_order(slot, own, slot, first) == (bytes > 0) - (bytes < 0));
        }
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("key_order");
    TCase *tcase = tcase_create("key_order");
    tcase_add_test(tcase, places_never_change);
    tcase_add_test(tcase, slots_come_first_then_places);
    tcase_add_test(tcase, a_crowded_place_is_ordered_by_bytes);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
