/* replication/replica/hints beside clients: a page of hints that arrives when other background work
 * has used up the slice is delivered all the same, and the next one waits for another slice. */
#include <stdio.h>

#include "replication/node/node_private.h"
#include "tests/lib/node_rig.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"

#define OFFLINE 2 /* the peer that the hints are for */

static void write_hints(struct rig *rig, unsigned count) {
    rig_cut(rig, OFFLINE);
    for (unsigned i = 0; i < count; i++) {
        char key[16];
        snprintf(key, sizeof key, "key%u", i);
        const uint64_t tag = rig_set(rig, key, "v");
        rig_settle(rig);
        const struct wire_msg write = rig_take(rig, 1, WIRE_WRITE);
        rig_ack(rig, 1, &write);
        rig_settle(rig);
        rig_expect(rig, tag, RD_OK);
    }
    ck_assert_uint_eq(rig_stats(rig).hints_pending, count);
}

START_TEST(a_page_keeps_its_slice) {
    struct rig rig = {0};
    struct node_conf conf = rig_conf();
    conf.hinted_handoff = true;
    conf.max_hint_bytes = 1 << 20;
    rig_start_born(&rig, &conf, 2, true);
    write_hints(&rig, 40);
    for (unsigned i = 0; i < 10; i++) { /* the scans of a node that has just started */
        rig_elapse_probed(&rig, 50, 0);
        while (rig.scan_count > 0)
            rig_scanned(&rig, RD_OK);
    }
    rig_link(&rig, OFFLINE, true);
    rig_drop_frames(&rig);
    struct budget *budget = &rig.node->budget;
    for (unsigned ms = 0; ms < 1000 && rig.scan_count == 0; ms++) {
        budget_note_requests(budget, 1000, rig.now.mono_us);
        rig_elapse_probed(&rig, 1, 0);
    }
    ck_assert(rig.scan_count == 1 && rig.node->hints.scanning);
    budget_work(budget, 10 * BUDGET_SLICE_US);
    budget->held = true; /* and that work waits for the next slice */
    rig_scanned(&rig, RD_OK);
    ck_assert_uint_gt(rig_waiting(&rig, OFFLINE, WIRE_WRITE), 0);
    ck_assert_uint_eq(rig.scan_count, 0);
    rig_reset(&rig);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("hint_pace");
    TCase *tcase = tcase_create("slices");
    tcase_add_test(tcase, a_page_keeps_its_slice);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
