/* replication/owner: commands on whole nodes, with an owner and without one, beside disks that fail
 * and nodes that die. Random faults are the simulator's job, and lack of memory is in
 * check_node_oom.c. */
#include "replication/owner/owners.h"

#include <stdio.h>
#include <string.h>

#include "replication/owner/common/message.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/rig_cluster.h"
#include "tests/lib/run.h"

#define KEY "{k}"
#define OTHER "{k}2"
#define CONNECTION 7
#define LONG_MS 3000 /* after which nothing is open */

static struct rig_cluster cluster;

/* ---- words ----------------------------------------------------------------------------------- */

enum fencing { FENCED, UNFENCED };

static void start_with(const struct node_conf *conf, unsigned count, enum fencing fencing) {
    struct node_conf own = *conf;
    own.has_no_owners = fencing == UNFENCED;
    rig_cluster_start(&cluster, &own, count);
    rig_cluster_elapse(&cluster, LONG_MS + 200); /* nodes that have just met expect hints */
}

static void start(unsigned count, enum fencing fencing) {
    const struct node_conf conf = rig_conf();
    start_with(&conf, count, fencing);
}

static unsigned home(unsigned place) {
    return rig_cluster_home(&cluster, KEY, place);
}

/* A loop test of WAYS cases asks each of four nodes, of which one is no home replica; with rows in
 * memory and on disk; with an owner and without one. Returns the node to ask. */
#define WAYS 16
static struct rig *start_way(int way) {
    cluster.has_cold_stores = (way & 4) != 0;
    start(4, (way & 8) != 0 ? UNFENCED : FENCED);
    return &cluster.nodes[way % 4];
}

static void teardown(void) {
    rig_cluster_elapse(&cluster, LONG_MS);
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct rig *rig = &cluster.nodes[i];
        if (rig->node == NULL)
            continue;
        ck_assert_uint_eq(rig->unanswered, 0);
        ck_assert_uint_eq(rig_stats(rig).requests_in_flight, 0);
        ck_assert_uint_eq(rig_stats(rig).keys_in_flight, 0);
    }
    rig_cluster_free(&cluster);
}

static uint64_t ask(struct rig *rig, const char *order) {
    return rig_command(rig, (struct client_request){.connection = CONNECTION}, KEY, NULL, order);
}

static void expect_reply(struct rig *rig, uint64_t tag, const char *text) {
    ck_assert(rig_replied(rig, tag));
    struct client_reply *reply = rig_reply(rig, tag);
    ck_assert_msg(reply->err == RD_OK, "%s: %s", rd_err_name(reply->err), reply->text);
    ck_assert_msg(resp_slice_equal(resp_slice_of(&reply->reply), rig_slice(text)),
                  "%.*s, and not %s", (int)buf_len(&reply->reply),
                  (const char *)buf_data(&reply->reply), text);
    client_reply_free(reply);
}

/* Asks, and lets all happen that needs no time. */
static void run(struct rig *rig, const char *order, const char *reply) {
    const uint64_t tag = ask(rig, order);
    rig_cluster_settle(&cluster);
    expect_reply(rig, tag, reply);
}

static void expect_stored_at(unsigned node, const char *key, const char *text) {
    struct object object = rig_object(&cluster.nodes[node], key);
    ck_assert_uint_eq(object.count, 1);
    ck_assert_uint_eq(object.siblings[0].value->len, strlen(text));
    ck_assert_mem_eq(object.siblings[0].value->bytes, text, strlen(text));
    object_free(&object);
}

static void expect_stored(const char *key, const char *text) {
    for (unsigned place = 0; place < 3; place++)
        expect_stored_at(home(place), key, text);
}

static struct node_stats stats_at(unsigned place) {
    return rig_stats(&cluster.nodes[home(place)]);
}

/* ---- a healthy cluster ----------------------------------------------------------------------- */

START_TEST(the_commands_of_a_connection_run_in_order) {
    struct rig *rig = start_way(_i);
    const uint64_t tags[] = {ask(rig, "a"), ask(rig, "?"), ask(rig, "b"), ask(rig, "c")};
    const char *const replies[] = {"a", "a", "ab", "abc"};
    rig_cluster_settle(&cluster);
    for (size_t i = 0; i < 4; i++)
        expect_reply(rig, tags[i], replies[i]);
    expect_stored(KEY, "abc");
    ck_assert_uint_eq(stats_at(0).partitions_led, !cluster.nodes[0].conf.has_no_owners);
    ck_assert_uint_eq(stats_at(0).commands_unfenced, !cluster.nodes[0].conf.has_no_owners ? 0 : 4);
    ck_assert_uint_eq(stats_at(0).owner_takeovers, 0);
}
END_TEST

START_TEST(commands_that_come_together_share_a_commit) {
    start(3, FENCED);
    struct rig *rig = &cluster.nodes[home((unsigned)_i)];
    const struct core *follower = &cluster.nodes[home(2)].node->core;
    run(rig, "a", "a");
    const uint64_t commits = follower->stored;
    for (int i = 0; i < 20; i++)
        (void)ask(rig, "b");
    rig_cluster_settle(&cluster);
    ck_assert_uint_eq(rig->unanswered, 0);
    ck_assert_uint_eq(follower->stored, commits + 1);
    expect_stored(KEY, "abbbbbbbbbbbbbbbbbbbb");
}
END_TEST

static unsigned entry_count;

static bool count_entries(void *arg, unsigned from, unsigned to, const struct wire_msg *msg) {
    struct unpacker unpacker = {.bytes = msg->owners.messages};
    struct owner_message message;
    (void)arg, (void)from, (void)to;
    while (msg->kind == WIRE_OWNERS && unpack_has_more(&unpacker) &&
           message_unpack(&unpacker, UINT16_MAX, &message))
        entry_count += message.kind == MESSAGE_ENTRY;
    return true;
}

static void ask_many_keys(unsigned count) {
    char key[16];
    for (unsigned i = 0; i < count; i++) {
        (void)snprintf(key, sizeof key, "key%u", i);
        (void)rig_command(&cluster.nodes[0], (struct client_request){0}, key, NULL, "a");
    }
    rig_cluster_settle(&cluster);
    ck_assert_uint_eq(cluster.nodes[0].unanswered, 0);
    while (cluster.nodes[0].reply_count > 0)
        rig_expect(&cluster.nodes[0], cluster.nodes[0].replies[0].tag, RD_OK);
}

/* _i: 1 if clients may select a database in each slot, so that nothing can be shared. */
START_TEST(partitions_with_the_same_homes_share_a_log) {
    enum { KEYS = 60, ORDERS_OF_HOMES = 6, FOLLOWERS = 2 };
    struct node_conf conf = rig_conf();
    uint64_t logs = 0;
    conf.databases = _i == 0 ? 16 : DATABASE_SCRIPTS;
    start_with(&conf, 3, FENCED);
    ask_many_keys(KEYS);
    entry_count = 0;
    cluster.lets_pass = count_entries;
    ask_many_keys(KEYS);
    for (unsigned i = 0; i < cluster.count; i++)
        logs += rig_stats(&cluster.nodes[i]).partitions_led;
    ck_assert((logs <= ORDERS_OF_HOMES) == (_i == 0));
    if (_i == 0)
        ck_assert_uint_le(entry_count, FOLLOWERS * logs);
    expect_stored_at(1, "key7", "aa");
}
END_TEST

START_TEST(no_disk_has_half_a_transaction) {
    struct rig *rig = start_way(_i);
    const uint64_t tag = rig_command(rig, (struct client_request){0}, KEY, OTHER, "x");
    for (unsigned i = 0; i < 100; i++) {
        struct rig *next = &cluster.nodes[i % cluster.count];
        (void)rig_cluster_iterate(&cluster, i % cluster.count);
        ck_assert((rig_row(next, 0, KEY) != NULL) == (rig_row(next, 0, OTHER) != NULL));
    }
    expect_reply(rig, tag, "x");
    expect_stored(KEY, "x");
    expect_stored(OTHER, "x");
}
END_TEST

START_TEST(what_only_other_replicas_have_is_computed_on) {
    struct rig *rig = start_way(_i);
    rig_put_object(&cluster.nodes[home(1)], KEY, "B1 | B1@5=other");
    rig_put_object(&cluster.nodes[home(2)], KEY, "B1 | B1@5=other");
    run(rig, "a", "othera");
    expect_stored(KEY, "othera");
}
END_TEST

START_TEST(a_read_or_a_refusal_writes_nothing) {
    struct rig *rig = start_way(_i);
    const uint64_t read = ask(rig, "?"), refused = ask(rig, "!");
    rig_cluster_settle(&cluster);
    expect_reply(rig, read, "");
    rig_expect(rig, refused, RD_EREFUSED);
    for (unsigned i = 0; i < cluster.count; i++)
        ck_assert_ptr_null(rig_row(&cluster.nodes[i], 0, KEY));
}
END_TEST

static const struct {
    const char *first, *others; /* what the home replicas hold; NULL: nothing */
    bool existed;
    const char *left;
} deletions[] = {
    {"A1 | A1@5=a", "A1 | A1@5=a", true, "A1 |"},
    {"A1 | | deleted 9", "A1 | | deleted 9", false, "A1 |"},
    {"A1 | A1@5=a/1", "A1 | A1@5=a/1", false, "A1 |"}, /* expired long ago */
    {"A1 | A1@5=a/99999999999999", NULL, true, "A1 |"},
    {NULL, NULL, false, NULL},
    {NULL, "B1 | B1@5=b", true, "B1 |"},
};

START_TEST(a_delete_says_what_there_was) {
    start(3, _i % 2 == 0 ? FENCED : UNFENCED);
    for (unsigned place = 0; place < 3; place++) {
        const char *held = place == 0 ? deletions[_i / 2].first : deletions[_i / 2].others;
        if (held != NULL)
            rig_put_object(&cluster.nodes[home(place)], KEY, held);
    }
    struct rig *rig = &cluster.nodes[home(0)];
    const char *left = deletions[_i / 2].left;
    const uint64_t tag = rig_set(rig, KEY, NULL);
    rig_cluster_settle(&cluster);
    struct client_reply *reply = rig_reply(rig, tag);
    ck_assert(reply->err == RD_OK && reply->existed == deletions[_i / 2].existed);
    client_reply_free(reply);
    ck_assert((rig_row(rig, 0, KEY) != NULL) == (left != NULL));
    if (left != NULL)
        rig_check_stored(rig, KEY, left);
}
END_TEST

/* ---- limits ---------------------------------------------------------------------------------- */

START_TEST(a_value_that_is_too_large_spoils_no_other_command) {
    char large[300] = "";
    struct node_conf conf = rig_conf();
    conf.max_object_bytes = 256;
    start_with(&conf, 3, _i == 0 ? FENCED : UNFENCED);
    struct rig *rig = &cluster.nodes[home(1)];
    memset(large, 'x', sizeof(large) - 1);
    const uint64_t tags[] = {ask(rig, "a"), ask(rig, large), ask(rig, "b")};
    rig_cluster_settle(&cluster);
    expect_reply(rig, tags[0], "a");
    rig_expect(rig, tags[1], RD_ETOOLARGE);
    expect_reply(rig, tags[2], "ab");
}
END_TEST

START_TEST(open_commands_have_a_limit) {
    start(3, FENCED);
    struct rig *rig = &cluster.nodes[home(1)];
    for (uint32_t i = 0; i < rig->conf.max_requests; i++)
        (void)ask(rig, "?");
    rig_expect(rig, ask(rig, "a"), RD_EOVERLOADED);
    rig_cluster_settle(&cluster);
    run(rig, "b", "b");
}
END_TEST

START_TEST(keys_of_two_slots_are_refused) {
    struct rig *rig = start_way(_i);
    const uint64_t tag = rig_command(rig, (struct client_request){0}, KEY, "{l}", "x");
    rig_cluster_settle(&cluster);
    rig_expect(rig, tag, RD_EREFUSED);
    run(rig, "?", "");
}
END_TEST

/* ---- faults ---------------------------------------------------------------------------------- */

/* The owner dies after _i loop iterations: before it has the command, in between, or afterwards. */
START_TEST(a_command_runs_once_whenever_its_owner_dies) {
    start(3, FENCED);
    const unsigned homes[] = {home(0), home(1), home(2)};
    struct rig *rig = &cluster.nodes[homes[2]];
    run(rig, "a", "a");
    const uint64_t tag = ask(rig, "b");
    for (unsigned i = 0; i < (unsigned)_i; i++)
        (void)rig_cluster_iterate(&cluster, homes[(i + 2) % 3]);
    rig_cluster_kill(&cluster, homes[0]);
    rig_cluster_elapse(&cluster, 100);
    expect_reply(rig, tag, "ab");
    run(rig, "c", "abc");
    ck_assert_uint_eq(stats_at(1).owner_takeovers, 1);
    ck_assert_uint_eq(stats_at(1).commands_unfenced + stats_at(2).commands_unfenced, 0);
}
END_TEST

static bool parts_the_first_two(void *arg, unsigned from, unsigned to, const struct wire_msg *msg) {
    (void)arg, (void)msg;
    return from == home(2) || to == home(2);
}

/* One follower has a link to it again before it has missed it, and names it to the other. */
START_TEST(an_owner_that_is_back_at_once_has_lost_its_epoch) {
    start(3, FENCED);
    struct rig *rig = &cluster.nodes[home(1)];
    run(&cluster.nodes[home(0)], "a", "a");
    cluster.lets_pass = parts_the_first_two;
    rig_cluster_restart(&cluster, home(0));
    rig_cluster_settle(&cluster);
    run(rig, "b", "ab");
    cluster.lets_pass = NULL;
}
END_TEST

/* The disk of the owner, of the sender, or of the third node. */
START_TEST(two_disks_are_enough) {
    const enum rd_err errors[] = {RD_EIO, RD_EFULL};
    start(3, FENCED);
    struct rig *rig = &cluster.nodes[home(1)];
    const unsigned failing = home((unsigned)_i % 3);
    run(rig, "a", "a");
    cluster.commits_end_with[failing] = errors[_i / 3];
    const uint64_t first = ask(rig, "b"), second = ask(rig, "c");
    rig_cluster_elapse(&cluster, 400);
    expect_reply(rig, first, "ab");
    expect_reply(rig, second, "abc");
    for (unsigned i = 0; i < 3; i++)
        expect_stored_at(i, KEY, i == failing ? "a" : "abc");
    cluster.commits_end_with[failing] = RD_OK;
}
END_TEST

START_TEST(the_last_node_takes_a_command_only_with_w_1) {
    start(3, FENCED);
    const unsigned last = home((unsigned)_i);
    struct rig *rig = &cluster.nodes[last];
    run(rig, "a", "a");
    rig_cluster_kill(&cluster, (last + 1) % 3);
    rig_cluster_kill(&cluster, (last + 2) % 3);
    uint64_t tag = ask(rig, "b");
    rig_cluster_elapse(&cluster, 1000);
    rig_expect(rig, tag, RD_ENOQUORUM);
    ck_assert_uint_eq(rig_stats(rig).quorum_failures_write, 1);
    tag = rig_command(rig, (struct client_request){.r = 1, .w = 1}, KEY, NULL, "c");
    rig_cluster_elapse(&cluster, 100);
    expect_reply(rig, tag, "ac");
    ck_assert_uint_eq(rig_stats(rig).commands_unfenced, 1);
    rig_cluster_restart(&cluster, (last + 1) % 3);
    rig_cluster_elapse(&cluster, 1000);
    run(rig, "d", "acd");
}
END_TEST

/* The sanitizers look for what stays behind. */
START_TEST(nodes_end_in_any_state) {
    for (unsigned steps = 0; steps < 30; steps++) {
        struct node_conf conf = rig_conf();
        cluster.has_cold_stores = steps % 2 == 0;
        conf.has_no_owners = _i != 0;
        rig_cluster_start(&cluster, &conf, 3);
        for (unsigned i = 0; i < 3; i++) {
            (void)ask(&cluster.nodes[i], "x");
            (void)rig_command(&cluster.nodes[i], (struct client_request){0}, KEY, OTHER, "y");
        }
        for (unsigned i = 0; i < steps; i++)
            (void)rig_cluster_iterate(&cluster, i % 3);
        ck_assert_uint_eq(cluster.nodes[0].reply_count + cluster.nodes[0].unanswered, 2);
        rig_cluster_free(&cluster);
    }
}
END_TEST

static bool drops_read_answers(void *arg, unsigned from, unsigned to, const struct wire_msg *msg) {
    unsigned *answers_of_the_first = arg;
    *answers_of_the_first += msg->kind == WIRE_READ_ANSWER && from == home(0) && to == home(2);
    return msg->kind != WIRE_READ_ANSWER;
}

/* A later home replica that computes at the same time is to see what the first one writes. */
START_TEST(without_an_owner_the_read_of_a_rival_waits) {
    unsigned answers = 0;
    start(3, UNFENCED);
    struct rig *rig = &cluster.nodes[home(0)];
    struct wire_msg read = {.kind = WIRE_READ};
    read.read.id = 5;
    read.read.turn = (uint64_t)_i;
    read.read.key = rig_slice(KEY);
    cluster.lets_pass = drops_read_answers;
    cluster.arg = &answers;
    const uint64_t tag = ask(rig, "a");
    rig_cluster_settle(&cluster);
    ck_assert(rig_cluster_say(&cluster, home(2), home(0), &read));
    rig_cluster_settle(&cluster);
    ck_assert_uint_eq(answers, read.read.turn == 0);
    rig_cluster_elapse(&cluster, LONG_MS);
    rig_expect(rig, tag, RD_ENOQUORUM);
    ck_assert_uint_eq(answers, 1);
    cluster.lets_pass = NULL;
}
END_TEST

/* ---- a cluster of one node ------------------------------------------------------------------- */

START_TEST(commands_of_one_node_share_the_fate_of_their_commit) {
    const enum rd_err outcome = _i == 0 ? RD_OK : RD_EIO;
    struct rig *rig = &cluster.nodes[0];
    start(1, FENCED);
    rig_put_object(rig, KEY, "A1 | A1@9=x");
    const uint64_t tags[] = {ask(rig, "a"), ask(rig, "b"), ask(rig, "?")};
    ck_assert_uint_eq(rig_turn_end(rig), 1);
    ck_assert_uint_eq(rig->reply_count, 0);
    rig_committed(rig, outcome);
    for (size_t i = 0; i < 3; i++)
        rig_expect(rig, tags[i], outcome);
    rig_cluster_settle(&cluster);
    expect_stored_at(0, KEY, _i == 0 ? "xab" : "x");
}
END_TEST

START_TEST(one_node_gives_up_on_a_silent_disk) {
    struct rig *rig = &cluster.nodes[0];
    start(1, FENCED);
    const uint64_t tag = ask(rig, "a");
    rig_turn_end(rig);
    rig_elapse(rig, 2 * (EXTENSION_MOST_US / 1000 + (uint64_t)rig->conf.request_timeout_ms));
    ck_assert(rig_replied(rig, tag));
    rig_expect(rig, tag, RD_EUNKNOWN);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("owners");
    TCase *tcase = tcase_create("owners");
    tcase_add_checked_fixture(tcase, NULL, teardown);
    tcase_add_loop_test(tcase, the_commands_of_a_connection_run_in_order, 0, WAYS);
    tcase_add_loop_test(tcase, commands_that_come_together_share_a_commit, 0, 3);
    tcase_add_loop_test(tcase, partitions_with_the_same_homes_share_a_log, 0, 2);
    tcase_add_loop_test(tcase, no_disk_has_half_a_transaction, 0, WAYS);
    tcase_add_loop_test(tcase, what_only_other_replicas_have_is_computed_on, 0, WAYS);
    tcase_add_loop_test(tcase, a_read_or_a_refusal_writes_nothing, 0, WAYS);
    tcase_add_loop_test(tcase, a_delete_says_what_there_was, 0,
                        2 * sizeof(deletions) / sizeof(*deletions));
    tcase_add_loop_test(tcase, a_value_that_is_too_large_spoils_no_other_command, 0, 2);
    tcase_add_test(tcase, open_commands_have_a_limit);
    tcase_add_loop_test(tcase, keys_of_two_slots_are_refused, 0, WAYS);
    tcase_add_loop_test(tcase, a_command_runs_once_whenever_its_owner_dies, 0, 9);
    tcase_add_test(tcase, an_owner_that_is_back_at_once_has_lost_its_epoch);
    tcase_add_loop_test(tcase, two_disks_are_enough, 0, 6);
    tcase_add_loop_test(tcase, the_last_node_takes_a_command_only_with_w_1, 0, 3);
    tcase_add_loop_test(tcase, nodes_end_in_any_state, 0, 2);
    tcase_add_loop_test(tcase, without_an_owner_the_read_of_a_rival_waits, 0, 2);
    tcase_add_loop_test(tcase, commands_of_one_node_share_the_fate_of_their_commit, 0, 2);
    tcase_add_test(tcase, one_node_gives_up_on_a_silent_disk);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
