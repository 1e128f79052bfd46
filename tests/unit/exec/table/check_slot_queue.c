/* exec/table/spread/slot_queue: each key comes out once, in the order of slots. */
#include "exec/table/spread/slot_queue.h"

#include <string.h>

#include "tests/lib/run.h"

enum { KEYS = 50000, STRIDE = 7919 };

static uint16_t slot_of(uint32_t key) {
    return (uint16_t)(key * STRIDE % SLOT_COUNT);
}

START_TEST(keys_come_slot_by_slot) {
    static bool is_taken[KEYS];
    struct slot_queue queue = {0};
    unsigned wrong = 0;
    for (uint32_t key = 0; key < KEYS; key++) {
        const struct resp_slice name = {(const uint8_t *)&key, sizeof key};
        wrong += slot_queue_add(&queue, slot_of(key), name) != RD_OK;
    }
    ck_assert_uint_eq(queue.count, KEYS);
    for (uint16_t last = 0; queue.count > 0;) {
        const struct resp_slice name = slot_queue_take(&queue);
        uint32_t key = 0;
        memcpy(&key, name.data, sizeof key);
        wrong += name.len != sizeof key || is_taken[key] || slot_of(key) < last;
        is_taken[key] = true;
        last = slot_of(key);
    }
    ck_assert_uint_eq(wrong, 0);
    slot_queue_free(&queue);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("slot_queue");
    TCase *tcase = tcase_create("slot_queue");
    tcase_add_test(tcase, keys_come_slot_by_slot);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
