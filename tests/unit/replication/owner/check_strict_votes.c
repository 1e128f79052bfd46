/* replication/owner: strict databases on whole nodes, and the encodings that they bring. Faults
 * between nodes are the simulator's job, and lack of memory is in check_node_oom.c. */
#include "replication/owner/log/vote.h"

#include <string.h>

#include "tests/lib/node_rig_words.h"
#include "tests/lib/rig_cluster.h"
#include "tests/lib/run.h"

#define KEY "k"
#define LONG_MS 3000 /* after which nothing is open */
#define SLICE(text) ((struct resp_slice){(const uint8_t *)(text), sizeof(text) - 1})

/* ---- encodings ------------------------------------------------------------------------------- */

START_TEST(a_set_of_databases_comes_back) {
    static const uint32_t numbers[] = {0, 63, 64, 700, DATABASE_SCRIPTS - 1};
    struct database_set set = {0}, read;
    struct buf packed = {0};
    char shown[64];
    for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++)
        ck_assert(database_set_add(&set, numbers[i]) && !database_set_add(&set, numbers[i]));
    ck_assert_int_eq(database_set_pack(&set, &packed), RD_OK);
    ck_assert_int_eq(database_set_unpack(resp_slice_of(&packed), &read), RD_OK);
    database_set_show(&read, ',', shown, sizeof(shown));
    ck_assert_str_eq(shown, "0,63,64,700,16382");
    database_set_show(&read, ' ', shown, 16);
    ck_assert_str_eq(shown, "0 63 64 ...");
    database_set_remove(&read, 64);
    ck_assert_uint_eq(read.count, 4);
    ck_assert_uint_eq(database_set_first_beyond(&set, &read), 64);
    ck_assert_uint_eq(database_set_first_beyond(&read, &set), DATABASE_MOST);
    ck_assert(database_set_join(&read, &set) && !database_set_join(&read, &set));
    buf_free(&packed);
}
END_TEST

START_TEST(what_is_no_strictness_is_refused) {
    const struct resp_slice none = SLICE(""), one = SLICE("\0\1"), zero = SLICE("\0\0");
    const struct resp_slice bad[] = {SLICE("\0"), SLICE("\0\2\0\1"), SLICE("\0\1\0\1"),
                                     SLICE("\x3f\xff")};
    struct strictness read;
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        ck_assert_int_eq(strictness_unpack(none, bad[i], PARTITIONER_CRC16, &read), RD_EPROTO);
    ck_assert_int_eq(strictness_unpack(one, none, PARTITIONER_CRC16, &read), RD_EPROTO);
    ck_assert_int_eq(strictness_unpack(zero, zero, PARTITIONER_CRC16, &read), RD_EPROTO);
    ck_assert_int_eq(strictness_unpack(zero, zero, PARTITIONER_DATABASE, &read), RD_OK);
    ck_assert_int_eq(strictness_unpack(none, one, PARTITIONER_CRC16, &read), RD_OK);
    ck_assert(strictness_is_pending(&read, 1));
}
END_TEST

START_TEST(a_vote_comes_back_and_no_part_of_it_does) {
    const struct vote_record vote = {.promised = 900,
                                     .may_vote = true,
                                     .log = {{7, 800, 3}, 20, 19},
                                     .packed = SLICE("\0\1\2\1k\5")};
    struct buf bytes = {0};
    struct vote_record read;
    vote_record_pack(&(struct packer){.out = &bytes}, &vote);
    ck_assert(vote_record_unpack(resp_slice_of(&bytes), &read));
    ck_assert(read.promised == 900 && read.may_vote && read.log.head.id == 7 &&
              read.log.head.epoch == 800 && read.log.last == 20 && read.log.commit == 19);
    ck_assert(resp_slice_equal(read.packed, vote.packed));
    for (size_t len = 0; len < buf_len(&bytes); len++)
        ck_assert(!vote_record_unpack((struct resp_slice){buf_data(&bytes), len}, &read));
    buf_free(&bytes);
}
END_TEST

/* These are the bytes of release 0.4.0, which its data directories have. */
START_TEST(a_vote_without_a_roster_has_the_old_form) {
    const struct resp_slice old = SLICE("\11\1\7\10\3\24\23\0\1\2\1k\5");
    struct vote_record vote;
    struct buf bytes = {0};
    ck_assert(vote_record_unpack(old, &vote));
    ck_assert(vote.may_vote && vote.may_elect && roster_state_is_empty(&vote.roster));
    vote_record_pack(&(struct packer){.out = &bytes}, &vote);
    ck_assert(resp_slice_equal(resp_slice_of(&bytes), old));
    buf_free(&bytes);
}
END_TEST

static bool comes_back(const struct roster_state *state) {
    struct buf bytes = {0};
    struct vote_record read;
    vote_record_pack(&(struct packer){.out = &bytes},
                     &(struct vote_record){.may_elect = true, .roster = *state});
    const bool is_read = vote_record_unpack(resp_slice_of(&bytes), &read);
    ck_assert(!is_read ||
              (read.may_elect && !read.may_vote && read.roster.ballot == state->ballot &&
               roster_compare(&read.roster.decided, &state->decided) == 0 &&
               roster_compare(&read.roster.proposed, &state->proposed) == 0));
    for (size_t len = 0; len < buf_len(&bytes); len++)
        ck_assert(!vote_record_unpack((struct resp_slice){buf_data(&bytes), len}, &read));
    buf_free(&bytes);
    return is_read;
}

START_TEST(only_sound_rosters_come_back) {
    const struct node_id ids[] = {{{1}}, {{2}}, {{3}}, {{4}}};
    struct roster_state good = {
        .decided = {.version = 2, .has_move = true, .giver = ids[0], .taker = ids[3]},
        .ballot = 9,
        .proposed_ballot = 8};
    for (size_t i = 3; i > 0; i--)
        voter_set_add(&good.decided.voters, &ids[i - 1]);
    good.proposed = (struct roster){.version = 3, .voters = roster_after_move(&good.decided)};
    ck_assert(voter_set_has(&good.proposed.voters, &ids[3]) && good.proposed.voters.count == 3);
    ck_assert(comes_back(&good));
    struct roster_state bad[] = {good, good, good, good, good};
    bad[0].decided.giver = ids[3];
    bad[1].decided.voters.ids[1] = ids[0];
    bad[2].proposed.version = 4;
    bad[3].proposed.voters.count = 0;
    bad[4].proposed_ballot = 10;
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        ck_assert(!comes_back(&bad[i]));
}
END_TEST

/* ---- whole nodes ----------------------------------------------------------------------------- */

static struct rig_cluster cluster;

static void start(unsigned count) {
    struct node_conf conf = rig_conf();
    conf.partitioner = PARTITIONER_DATABASE;
    (void)database_set_add(&conf.strict_databases, 0);
    rig_cluster_start(&cluster, &conf, count);
    rig_cluster_elapse(&cluster, LONG_MS);
}

static void teardown(void) {
    rig_cluster_elapse(&cluster, LONG_MS);
    for (unsigned i = 0; i < cluster.count; i++)
        ck_assert_uint_eq(cluster.nodes[i].unanswered, 0);
    rig_cluster_free(&cluster);
}

static unsigned home(unsigned place) {
    return rig_cluster_home(&cluster, KEY, place);
}

static struct client_reply *await(struct rig *rig, uint64_t tag) {
    for (unsigned ms = 0; !rig_replied(rig, tag) && ms < LONG_MS; ms += 10)
        rig_cluster_elapse(&cluster, 10);
    ck_assert(rig_replied(rig, tag));
    return rig_reply(rig, tag);
}

static void expect_error(struct rig *rig, uint64_t tag, enum rd_err err) {
    struct client_reply *reply = await(rig, tag);
    ck_assert_msg(reply->err == err, "%s: %s", rd_err_name(reply->err), reply->text);
    client_reply_free(reply);
}

static uint64_t ask(struct rig *rig, const char *order) {
    return rig_command(rig, (struct client_request){.only_reads = order[0] == '?'}, KEY, NULL,
                       order);
}

static void expect_value(struct rig *rig, uint64_t tag, const char *value) {
    struct client_reply *reply = await(rig, tag);
    ck_assert_msg(reply->err == RD_OK, "%s: %s", rd_err_name(reply->err), reply->text);
    ck_assert(resp_slice_equal(resp_slice_of(&reply->reply), rig_slice(value)));
    client_reply_free(reply);
}

/* With 1 to 4 nodes, of which the last one is asked. */
START_TEST(a_write_outlives_all_processes) {
    start((unsigned)_i);
    struct rig *rig = &cluster.nodes[_i - 1];
    expect_value(rig, ask(rig, "a"), "a");
    expect_value(rig, ask(rig, "b"), "ab");
    for (unsigned i = 0; i < cluster.count; i++)
        rig_cluster_kill(&cluster, i);
    for (unsigned i = 0; i < cluster.count; i++)
        rig_cluster_restart(&cluster, i);
    rig_cluster_elapse(&cluster, 500);
    expect_value(rig, ask(rig, "c"), "abc");
}
END_TEST

START_TEST(a_reply_waits_for_the_disks_of_a_majority) {
    start(3);
    struct rig *owner = &cluster.nodes[home(0)];
    expect_value(owner, ask(owner, "a"), "a");
    rig_cluster_elapse(&cluster, LONG_MS);
    cluster.is_disk_silent[home(1)] = cluster.is_disk_silent[home(2)] = true;
    expect_value(owner, ask(owner, "?"), "a");
    const uint64_t tag = ask(owner, "b");
    rig_cluster_elapse(&cluster, 20);
    ck_assert(!rig_replied(owner, tag));
    cluster.is_disk_silent[home(2)] = false;
    expect_value(owner, tag, "ab");
    cluster.is_disk_silent[home(1)] = false;
}
END_TEST

START_TEST(a_minority_refuses_reads_and_writes_whatever_the_quorum) {
    start(4);
    struct rig *rig = &cluster.nodes[home(0)];
    expect_value(rig, ask(rig, "a"), "a");
    cluster.is_cut_off[home(1)] = cluster.is_cut_off[home(2)] = true;
    rig_cluster_elapse(&cluster, LONG_MS);
    expect_error(rig, rig_command(rig, (struct client_request){.r = 1, .w = 1}, KEY, NULL, "b"),
                 RD_ENOQUORUM);
    expect_error(rig, rig_set(rig, KEY, "v"), RD_ENOQUORUM);
    struct node_health health;
    node_health(rig->node, rig->node->core.now, &health);
    ck_assert(health.readiness.err == RD_ENOQUORUM && health.strict_failing.count == 1);
    expect_error(rig, rig_get(rig, KEY, 1), RD_ENOQUORUM);
    expect_error(rig, rig_ask(rig, (struct client_request){.op = CLIENT_COUNT}), RD_ENOQUORUM);
    cluster.is_cut_off[home(2)] = false;
    rig_cluster_elapse(&cluster, LONG_MS);
    expect_value(rig, ask(rig, "?"), "a");
}
END_TEST

static struct client_reply *set_with_context(struct rig *rig, const struct buf *context) {
    struct client_request request = {
        .op = CLIENT_WRITE, .key = KEY, .key_len = strlen(KEY), .with_context = true};
    ck_assert_int_eq(blob_new("v", 1, &request.value), RD_OK);
    request.context = context != NULL ? (const char *)buf_data(context) : NULL;
    request.context_len = context != NULL ? buf_len(context) : 0;
    const uint64_t tag = rig_ask(rig, request);
    blob_unref(request.value);
    return await(rig, tag);
}

START_TEST(a_write_that_would_make_a_sibling_is_refused) {
    start(3);
    struct rig *rig = &cluster.nodes[home(2)];
    struct client_reply *replies[4];
    replies[0] = set_with_context(rig, NULL);
    replies[1] = set_with_context(rig, NULL);
    replies[2] = set_with_context(rig, &replies[0]->context);
    replies[3] = set_with_context(rig, &replies[0]->context);
    for (unsigned i = 0; i < 4; i++) {
        ck_assert_int_eq(replies[i]->err, i % 2 == 0 ? RD_OK : RD_ETOOMANYSIBLINGS);
        client_reply_free(replies[i]);
    }
    struct client_reply *read = await(rig, rig_get(rig, KEY, 1));
    ck_assert(read->err == RD_OK && read->object.count == 1);
    client_reply_free(read);
}
END_TEST

START_TEST(a_flush_goes_through_the_owner) {
    start(3);
    struct rig *rig = &cluster.nodes[home(1)];
    struct client_request flush = {
        .op = CLIENT_FLUSH, .last_slot = SLOT_COUNT - 1, .count = 10, .all_databases = true};
    expect_value(rig, ask(rig, "a"), "a");
    expect_error(rig, rig_ask(rig, flush), RD_OK);
    expect_value(rig, ask(rig, "b"), "ab");
    flush.all_databases = false;
    struct client_reply *reply = await(rig, rig_ask(rig, flush));
    ck_assert(reply->err == RD_OK && reply->number == 1 && reply->cursor == 0);
    client_reply_free(reply);
    expect_value(rig, ask(rig, "c"), "c");
}
END_TEST

START_TEST(a_replica_with_a_damaged_vote_counts_when_it_has_heard_all_others) {
    start(3);
    const unsigned damaged = home(0), away = home(2);
    struct rig *rig = &cluster.nodes[home(1)];
    expect_value(rig, ask(rig, "a"), "a");
    rig_cluster_elapse(&cluster, LONG_MS);
    cluster.is_cut_off[away] = true;
    rig_cluster_kill(&cluster, damaged);
    struct blob *row = rig_row(&cluster.nodes[damaged], 2, "vote.0");
    memset(row->bytes, 0xff, row->len);
    rig_cluster_restart(&cluster, damaged);
    rig_cluster_elapse(&cluster, LONG_MS);
    ck_assert(rig_logged(&cluster.nodes[damaged], "log of strict database 0 is damaged"));
    expect_error(rig, ask(rig, "?"), RD_ENOQUORUM);
    cluster.is_cut_off[away] = false;
    rig_cluster_elapse(&cluster, LONG_MS);
    ck_assert(node_database(cluster.nodes[damaged].node, 0).has_vote);
    cluster.is_cut_off[away] = true;
    rig_cluster_elapse(&cluster, LONG_MS);
    expect_value(rig, ask(rig, "b"), "ab");
}
END_TEST

int main(void) {
    Suite *suite = suite_create("strict votes");
    TCase *tcase = tcase_create("bytes");
    tcase_add_test(tcase, a_set_of_databases_comes_back);
    tcase_add_test(tcase, what_is_no_strictness_is_refused);
    tcase_add_test(tcase, a_vote_comes_back_and_no_part_of_it_does);
    tcase_add_test(tcase, a_vote_without_a_roster_has_the_old_form);
    tcase_add_test(tcase, only_sound_rosters_come_back);
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("live nodes");
    tcase_add_checked_fixture(tcase, NULL, teardown);
    tcase_add_loop_test(tcase, a_write_outlives_all_processes, 1, 5);
    tcase_add_test(tcase, a_reply_waits_for_the_disks_of_a_majority);
    tcase_add_test(tcase, a_minority_refuses_reads_and_writes_whatever_the_quorum);
    tcase_add_test(tcase, a_write_that_would_make_a_sibling_is_refused);
    tcase_add_test(tcase, a_flush_goes_through_the_owner);
    tcase_add_test(tcase, a_replica_with_a_damaged_vote_counts_when_it_has_heard_all_others);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
