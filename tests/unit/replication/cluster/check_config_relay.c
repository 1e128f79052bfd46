/* replication/cluster/broadcast/config_relay and shared_settings: who is waited for, who is named,
 * what is sent again, and which frames reach the driver. */
#include "replication/cluster/broadcast/config_relay.h"

#include <string.h>

#include "base/prng.h"
#include "replication/node/node_private.h"
#include "replication/values/lww_map.h"
#include "tests/lib/node_rig.h"
#include "tests/lib/run.h"

#define FUZZ_ROUNDS 2000
#define FUZZ_BYTES 12
#define US_PER_MS 1000

static void start(struct rig *rig) {
    const struct node_conf conf = rig_conf();
    *rig = (struct rig){0};
    rig_start_born(rig, &conf, 2, true);
}

/* Frees what was in `pairs`. */
static struct resp_slice pack(struct buf *pairs, const char *name, const char *value) {
    buf_free(pairs);
    ck_assert_int_eq(client_reply_add_key(pairs, rig_slice(name)), RD_OK);
    ck_assert_int_eq(client_reply_add_key(pairs, rig_slice(value)), RD_OK);
    return resp_slice_of(pairs);
}

static uint64_t ask_timeout(struct rig *rig, const char *value) {
    struct buf pairs = {0};
    const struct resp_slice packed = pack(&pairs, "timeout", value);
    const uint64_t tag =
        rig_ask(rig, (struct client_request){.op = CLIENT_CONFIG, .config.pairs = packed});
    buf_free(&pairs);
    return tag;
}

/* The settings come first. */
static uint64_t take_id(struct rig *rig, unsigned peer) {
    (void)rig_take(rig, peer, WIRE_SETTINGS);
    return rig_take(rig, peer, WIRE_CONFIG).config.id;
}

static void answer(struct rig *rig, unsigned peer, uint64_t id, const char *refusal) {
    const struct wire_msg msg = {.kind = WIRE_CONFIG_ANSWER,
                                 .config = {.id = id, .refusal = rig_slice(refusal)}};
    rig_say(rig, peer, &msg);
}

static void tell(struct rig *rig, unsigned peer, const char *name, const char *value) {
    struct buf pairs = {0};
    const struct wire_msg msg = {.kind = WIRE_CONFIG,
                                 .config = {.id = 1, .pairs = pack(&pairs, name, value)}};
    rig_say(rig, peer, &msg);
    buf_free(&pairs);
}

static void expect_missed(struct rig *rig, uint64_t tag, const char *why) {
    struct client_reply *reply = rig_reply(rig, tag);
    ck_assert(resp_slice_begins(resp_slice_of(&reply->reply), "1 of the nodes: "));
    ck_assert_ptr_nonnull(
        memmem(buf_data(&reply->reply), buf_len(&reply->reply), why, strlen(why)));
    client_reply_free(reply);
}

START_TEST(each_member_counts_once_and_for_its_request) {
    struct rig rig;
    start(&rig);
    const uint64_t tag = ask_timeout(&rig, "1");
    rig_settle(&rig);
    const uint64_t id = take_id(&rig, 1);
    answer(&rig, 1, id, "");
    answer(&rig, 1, id, "");
    answer(&rig, 2, id + 1, "");
    ck_assert(!rig_replied(&rig, tag));
    answer(&rig, 2, id, "too many");
    expect_missed(&rig, tag, " (too many)");
    rig_reset(&rig);
}
END_TEST

/* _i: 0, the member is silent; 1, its link ends. */
START_TEST(a_member_that_does_not_answer_is_named) {
    struct rig rig;
    start(&rig);
    const uint64_t tag = ask_timeout(&rig, "1");
    rig_settle(&rig);
    answer(&rig, 1, take_id(&rig, 1), "");
    if (_i == 1)
        rig_cut(&rig, 2);
    rig_elapse(&rig, ((_i == 0 ? CONFIG_RELAY_PATIENCE_US : 0) + 2 * PEERS_TICK_US) / US_PER_MS);
    expect_missed(&rig, tag, " (no answer)");
    rig_reset(&rig);
}
END_TEST

START_TEST(a_node_that_is_no_member_changes_nothing) {
    struct rig rig;
    start(&rig);
    (void)rig_link(&rig, 3, true);
    rig_drop_frames(&rig);
    tell(&rig, 3, "requirepass", "mine");
    struct buf map = {0};
    const struct lww_map_entry entry = {rig_slice("requirepass"), rig_slice("mine"), 1};
    ck_assert_int_eq(lww_map_add(&map, &entry), RD_OK);
    rig_say(&rig, 3,
            &(struct wire_msg){.kind = WIRE_SETTINGS, .settings.entries = resp_slice_of(&map)});
    ck_assert_uint_eq(buf_len(&rig.node->settings.map), 0);
    buf_free(&map);
    ck_assert_uint_eq(buf_len(&rig.notices), 0);
    rig_reset(&rig);
}
END_TEST

START_TEST(the_reply_waits_for_the_own_disk) {
    struct rig rig;
    start(&rig);
    const uint64_t tag = ask_timeout(&rig, "1");
    for (unsigned peer = 1; peer <= 2; peer++)
        answer(&rig, peer, take_id(&rig, peer), "");
    ck_assert(!rig_replied(&rig, tag));
    rig_settle(&rig);
    client_reply_free(rig_reply(&rig, tag));
    ck_assert_ptr_nonnull(rig_row(&rig, 2, "settings"));
    rig_reset(&rig);
}
END_TEST

static size_t count_resent(struct rig *rig) {
    rig_drop_frames(rig);
    (void)rig_link(rig, 2, true);
    return rig_waiting(rig, 2, WIRE_CONFIG);
}

/* The old link may have ended before the member's answer, as it does after a new requirepass. */
START_TEST(a_setting_is_sent_again_while_it_is_awaited) {
    struct rig rig;
    start(&rig);
    const uint64_t tag = ask_timeout(&rig, "1");
    rig_settle(&rig);
    const uint64_t id = take_id(&rig, 1);
    answer(&rig, 1, id, "");
    rig_cut(&rig, 2);
    ck_assert_uint_eq(count_resent(&rig), 1);
    answer(&rig, 2, id, "");
    struct client_reply *reply = rig_reply(&rig, tag);
    ck_assert_uint_eq(buf_len(&reply->reply), 0);
    client_reply_free(reply);
    rig_reset(&rig);
}
END_TEST

static void ask_without_peer_2(struct rig *rig, enum relayed_command command, uint64_t pause_ms) {
    rig_cut(rig, 2);
    rig_drop_frames(rig);
    const uint64_t tag =
        rig_ask(rig, (struct client_request){.op = CLIENT_CONFIG,
                                             .config = {.command = command, .pause_ms = pause_ms}});
    answer(rig, 1, rig_take(rig, 1, WIRE_CONFIG).config.id, "");
    struct client_reply *reply = rig_reply(rig, tag);
    ck_assert_uint_eq(buf_len(&reply->reply), 0);
    client_reply_free(reply);
}

START_TEST(a_kill_is_sent_again_until_it_is_answered) {
    struct rig rig;
    start(&rig);
    ask_without_peer_2(&rig, RELAYED_KILL, 0);
    ck_assert_uint_eq(count_resent(&rig), 1);
    rig_cut(&rig, 2);
    ck_assert_uint_eq(count_resent(&rig), 1);
    answer(&rig, 2, rig.node->config_relay.last_id, "");
    ck_assert_ptr_null(rig.node->config_relay.requests);
    rig_reset(&rig);
}
END_TEST

/* _i: 0, the pause lasts; 1, it has run out; 2, another node has ended it. */
START_TEST(a_pause_is_sent_again_while_it_lasts) {
    struct rig rig;
    start(&rig);
    ask_without_peer_2(&rig, RELAYED_PAUSE_ALL, 500);
    rig_elapse(&rig, _i == 1 ? 600 : 100);
    if (_i == 2)
        rig_say(&rig, 1,
                &(struct wire_msg){.kind = WIRE_CONFIG,
                                   .config = {.id = 1, .command = RELAYED_UNPAUSE}});
    ck_assert_uint_eq(count_resent(&rig), _i == 0);
    rig_reset(&rig);
}
END_TEST

/* Each is either refused, or read whole. */
START_TEST(random_rows_are_refused_or_whole) {
    struct prng prng;
    unsigned taken = 0;
    unsigned wrong = 0;
    prng_seed(&prng, 1);
    for (unsigned round = 0; round < FUZZ_ROUNDS; round++) {
        uint8_t bytes[FUZZ_BYTES];
        struct shared_settings settings = {0};
        for (size_t i = 0; i < sizeof bytes; i++)
            bytes[i] = (uint8_t)prng_below(&prng, prng_chance(&prng, 1, 4) ? sizeof bytes : 2);
        const struct resp_slice row = {bytes, prng_below(&prng, sizeof bytes + 1)};
        if (shared_settings_restore(&settings, row) == RD_OK) {
            taken++;
            wrong += !lww_map_is_valid(resp_slice_of(&settings.map)) ||
                     3 + buf_len(&settings.map) + buf_len(&settings.files) != row.len;
        }
        shared_settings_free(&settings);
    }
    ck_assert_uint_gt(taken, 0);
    ck_assert_uint_eq(wrong, 0);
}
END_TEST

/* The rig reads all pairs of a notice, and asserts that they are whole. */
START_TEST(random_pairs_end_the_link_or_are_whole) {
    struct rig rig;
    struct prng prng;
    unsigned ended = 0;
    start(&rig);
    prng_seed(&prng, 1);
    for (unsigned round = 0; round < FUZZ_ROUNDS; round++) {
        uint8_t bytes[FUZZ_BYTES];
        for (size_t i = 0; i < sizeof bytes; i++)
            bytes[i] = (uint8_t)(prng_chance(&prng, 1, 8) ? prng_u64(&prng) : prng_below(&prng, 2));
        const uint64_t link = rig.peers[1];
        const struct wire_msg msg = {
            .kind = WIRE_CONFIG,
            .config = {.id = 1, .pairs = {bytes, prng_below(&prng, sizeof bytes + 1)}}};
        rig_say(&rig, 1, &msg);
        if (rig_closed(&rig, link)) {
            ended++;
            (void)rig_link(&rig, 1, true);
            rig_drop_frames(&rig);
        }
    }
    ck_assert_uint_gt(ended, 0);
    ck_assert_uint_gt(buf_len(&rig.notices), 0);
    rig_reset(&rig);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("config_relay");
    TCase *tcase = tcase_create("relay");
    tcase_add_test(tcase, each_member_counts_once_and_for_its_request);
    tcase_add_loop_test(tcase, a_member_that_does_not_answer_is_named, 0, 2);
    tcase_add_test(tcase, the_reply_waits_for_the_own_disk);
    tcase_add_test(tcase, a_setting_is_sent_again_while_it_is_awaited);
    tcase_add_test(tcase, a_kill_is_sent_again_until_it_is_answered);
    tcase_add_loop_test(tcase, a_pause_is_sent_again_while_it_lasts, 0, 3);
    tcase_add_test(tcase, random_rows_are_refused_or_whole);
    tcase_add_test(tcase, a_node_that_is_no_member_changes_nothing);
    tcase_add_test(tcase, random_pairs_end_the_link_or_are_whole);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
