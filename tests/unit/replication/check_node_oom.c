/* replication/node without memory: a scripted life of one node, again and again, each time with
 * another allocation failing inside its steps. Whatever fails, every request gets one reply,
 * nothing is acknowledged that is not stored, nothing crashes, and nothing stays behind (the
 * sanitizers look for leaks).
 *
 * Two things are spared, because without them the process ends by design: the effects queue (the
 * rig reserves its room beforehand) and the tables of uthash (spared by their size).
 */
#include <string.h>

#include "replication/replica/replica_private.h"
#include "tests/lib/node_rig_oom.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/oom.h"
#include "tests/lib/rig_cluster.h"
#include "tests/lib/run.h"

static struct rig rig;

/* ---- failing --------------------------------------------------------------------------------- */

static struct oom_steps oom;

/* ---- one life -------------------------------------------------------------------------------- */

/* What a peer would say to all frames that wait. */
static void answer_all(bool good) {
    while (rig.frame_count > 0) {
        struct rig_frame frame = rig.frames[0];
        unsigned peer = 0;
        for (unsigned i = 1; i < RIG_MAX_PEERS; i++)
            if (rig.peers[i] == frame.link)
                peer = i;
        struct wire_msg msg = rig_take_on(&rig, frame.link, frame.msg.kind);
        if (peer == 0)
            continue;
        if (msg.kind == WIRE_READ && good)
            rig_answer_read(&rig, peer, &msg, "A1 | A1@5=other");
        else if (msg.kind == WIRE_READ)
            rig_fail_read(&rig, peer, &msg, RD_EIO);
        else if (msg.kind == WIRE_WRITE && msg.write.id != 0)
            rig_answer_write(&rig, peer, &msg, good ? RD_OK : RD_EIO,
                             good && msg.write.round == 1 ? "A1 | A1@5=other" : NULL);
        else if (msg.kind == WIRE_COUNT) {
            struct wire_msg count = {.kind = WIRE_COUNT_ANSWER};
            count.count_answer.id = msg.count.id;
            rig_say(&rig, peer, &count);
        } else if (msg.kind == WIRE_BIRTH_ASK) {
            struct wire_msg yes = {.kind = WIRE_BIRTH_YES};
            yes.birth.view = rig.node->birth.view_hash;
            yes.birth.number = msg.birth_ask.number;
            rig_say(&rig, peer, &yes);
        }
    }
}

static void work(void) {
    for (int i = 0; i < 4; i++) {
        rig_settle(&rig);
        answer_all(true);
    }
}

/* Takes a reply; what was acknowledged must be stored. */
static void take_write(uint64_t tag, const char *key) {
    if (!rig_replied(&rig, tag))
        return;
    struct client_reply *reply = rig_reply(&rig, tag);
    if (reply != NULL && reply->err == RD_OK)
        ck_assert_ptr_nonnull(rig_row(&rig, 0, key));
    client_reply_free(reply);
}

static void take_any(void) {
    while (rig.reply_count > 0)
        client_reply_free(rig_reply(&rig, rig.replies[0].tag));
}

/* Clients of a born node. */
static void serve(void) {
    uint64_t a = rig_set(&rig, "a", "1"), b = rig_write_after(&rig, "b", "2", "A1 | A1@5=other");
    uint64_t c = rig_set(&rig, "a", "3");
    rig_get(&rig, "a", 2);
    work();
    take_write(a, "a");
    take_write(b, "b");
    take_write(c, "a");
    rig_ask(&rig, (struct client_request){
                      .op = CLIENT_READ, .key = "b", .key_len = 1, .r = 3, .monotonic = true});
    rig_ask(&rig, (struct client_request){.op = CLIENT_REPLICAS, .key = "a", .key_len = 1});
    rig_ask(&rig, (struct client_request){.op = CLIENT_COUNT});
    rig_set(&rig, "a", NULL);
    work();
    take_any();
}

/* Peers of a born node: a write, a read, a forward, gossip, a damaged frame. */
static void serve_peers(void) {
    struct buf bytes = {0};
    struct object object =
        rig_row(&rig, 0, "a") == NULL ? (struct object){0} : rig_object(&rig, "a");
    ck_assert_int_eq(object_encode(&object, &bytes), RD_OK);
    object_free(&object);
    struct wire_msg msgs[6] = {{.kind = WIRE_WRITE},  {.kind = WIRE_READ},   {.kind = WIRE_FORWARD},
                               {.kind = WIRE_GOSSIP}, {.kind = WIRE_DIGEST}, {.kind = WIRE_PING}};
    msgs[0].write.id = 1;
    msgs[0].write.key = rig_slice("c");
    msgs[0].write.object = resp_slice_of(&bytes);
    msgs[1].read.id = 2;
    msgs[1].read.key = rig_slice("c");
    msgs[2].forward.id = 3;
    msgs[2].forward.key = rig_slice("d");
    msgs[2].forward.value = rig_slice("v");
    for (int i = 0; i < 6; i++)
        if (rig.peers[1] != 0)
            rig_say(&rig, 1, &msgs[i]);
    work();
    buf_free(&bytes);
}

/* The end of a life: with memory again, everybody is answered and nothing is in flight. */
static void finish(void) {
    work();
    rig_elapse(&rig, 600);
    work();
    take_any();
    ck_assert_uint_eq(rig.unanswered, 0);
    ck_assert_uint_eq(rig_stats(&rig).requests_in_flight, 0);
    ck_assert_uint_eq(rig_stats(&rig).keys_in_flight, 0);
    ck_assert_uint_eq(rig.node->co.parked, 0);
    rig_reset(&rig);
}

static void live_born(void) {
    struct node_conf conf = rig_conf();
    rig_start_born(&rig, &conf, 2, true);
    oom_steps_watch(&oom, &rig);
    serve();
    serve_peers();
    rig_cut(&rig, 1);
    uint64_t tag = rig_set(&rig, "e", "5");
    work();
    take_write(tag, "e");
    rig_elapse(&rig, 300);
    finish();
}

/* Puts a link to peer i up, as far as the handshake gets without memory. */
static void try_link(unsigned peer) {
    unsigned long kept = oom.left;
    oom.left = 0; /* rig_link insists on success */
    rig_link(&rig, peer, false);
    oom.left = kept;
    struct member member = {.id = rig_id(peer), .generation = 1, .vnodes = 16};
    struct wire_msg msg = {.kind = WIRE_ENTRIES};
    struct buf entry = {0};
    ck_assert_int_eq(members_encode_one(&member, &entry), RD_OK);
    msg.entries.entries = resp_slice_of(&entry);
    rig_say(&rig, peer, &msg);
    buf_free(&entry);
}

static void live_unborn(void) {
    struct node_conf conf = rig_conf();
    rig.conf = conf;
    rig_store_identity(&rig);
    rig_start(&rig, &conf);
    oom_steps_watch(&oom, &rig);
    rig_settle(&rig);
    for (unsigned i = 1; i <= 2; i++)
        if (rig.node->identity.durable) {
            try_link(i);
            rig_tell_clock(&rig, i);
        }
    rig_drop_frames(&rig);
    uint64_t tag = rig_set(&rig, "a", "1");
    work();
    rig_elapse(&rig, 200); /* another proposal, if the first had to be given up */
    work();
    take_write(tag, "a");
    bool acknowledged = rig_row(&rig, 0, "a") != NULL;
    if (acknowledged) /* with what was written the birth was, too */
        ck_assert_int_eq(rig_row(&rig, 2, "birth")->bytes[0], BIRTH_BORN);
    finish();
}

/* ---- commands in a cluster ------------------------------------------------------------------- */

#define KEY "{k}"
#define OTHER "{k}2"
#define LETTERS "abcd"

static struct rig_cluster cluster;
static struct {
    unsigned place; /* of the node without memory: 0 owner, 1 its successor, 2 sender */
    bool has_owners, is_strict;
    bool has_cold_stores;
} casting;

static void await_replies(const struct rig *sender) {
    for (int i = 0; sender->unanswered > 0 && i < 300; i++)
        rig_cluster_elapse(&cluster, 10);
    ck_assert_uint_eq(sender->unanswered, 0);
}

/* With an owner no disk ever has a part of a transaction. */
static void check_whole(struct rig *node) {
    const bool is_there = rig_row(node, 0, KEY) != NULL;
    ck_assert(is_there == (rig_row(node, 0, OTHER) != NULL));
}

/* Each letter was appended by one command. It is there once if that was acknowledged, and not at
 * all if the client was told that nothing was written. */
static void check_letters(struct rig *sender, const uint64_t *tags) {
    const uint64_t tag = rig_command(sender, (struct client_request){0}, KEY, NULL, "?");
    await_replies(sender);
    struct client_reply *read = rig_reply(sender, tag);
    ck_assert_msg(read->err == RD_OK, "%s", read->text);
    for (size_t i = 0; i < strlen(LETTERS); i++) {
        struct client_reply *reply = rig_reply(sender, tags[i]);
        unsigned count = 0;
        for (size_t at = 0; at < buf_len(&read->reply); at++)
            count += buf_data(&read->reply)[at] == (uint8_t)LETTERS[i];
        ck_assert_uint_le(count, 1);
        if (reply != NULL && reply->err == RD_OK)
            ck_assert_uint_eq(count, 1);
        else if (reply != NULL && strstr(reply->text, "nothing was written") != NULL)
            ck_assert_uint_eq(count, 0);
        else
            ck_assert(oom.fired);
        client_reply_free(reply);
    }
    client_reply_free(read);
}

static uint64_t count_in_flight(void) {
    uint64_t count = 0;
    for (unsigned i = 0; i < 3; i++) {
        const struct node_stats stats = rig_stats(&cluster.nodes[i]);
        count += stats.requests_in_flight + stats.keys_in_flight;
    }
    return count;
}

/* A takeover, a pipeline, a collection, and an owner that is cut off with an entry in flight.
 * The collection has no nodes: without memory for their keys the process ends (tree_cache.c). */
static void live_in_a_cluster(void) {
    const struct client_request request = {.connection = 1};
    struct node_conf conf = rig_conf();
    unsigned homes[3];
    uint64_t tags[sizeof(LETTERS)];
    cluster.has_cold_stores = casting.has_cold_stores;
    conf.has_no_owners = !casting.has_owners;
    if (casting.is_strict) {
        conf.partitioner = PARTITIONER_DATABASE;
        (void)database_set_add(&conf.strict_databases, 0);
    }
    rig_cluster_start(&cluster, &conf, 3);
    for (unsigned place = 0; place < 3; place++)
        homes[place] = rig_cluster_home(&cluster, KEY, place);
    struct rig *sender = &cluster.nodes[homes[2]];
    oom_steps_watch(&oom, &cluster.nodes[homes[casting.place]]);
    tags[0] = rig_command(sender, request, KEY, OTHER, "a");
    tags[1] = rig_command(sender, request, KEY, OTHER, "b");
    rig_command(sender, request, "{k}set", NULL, "+a");
    rig_command(sender, request, "{k}set", NULL, "+b");
    await_replies(sender);
    for (unsigned i = 0; i < 3 && casting.has_owners; i++)
        check_whole(&cluster.nodes[i]);
    tags[2] = rig_command(sender, request, KEY, NULL, "c");
    rig_cluster_iterate(&cluster, homes[2]);
    rig_cluster_iterate(&cluster, homes[0]);
    cluster.is_cut_off[homes[0]] = casting.has_owners;
    tags[3] = rig_command(sender, request, KEY, NULL, "d");
    rig_set(sender, "{k}set", NULL);
    await_replies(sender);
    oom.left = 0;
    cluster.is_cut_off[homes[0]] = false;
    rig_cluster_elapse(&cluster, 1500);
    check_letters(sender, tags);
    rig_cluster_elapse(&cluster, 1500);
    for (unsigned i = 0; i < 10 && count_in_flight() > 0; i++)
        rig_cluster_elapse(&cluster, 100); /* a partition may be changing hands just now */
    ck_assert_uint_eq(count_in_flight(), 0);
    rig_cluster_free(&cluster);
}

/* One of two rows is left to be encoded when the turn ends, as after a merge. That may fail. */
static bool fails_with_a_row(void) {
    const struct node_conf conf = rig_conf();
    struct rig *node = &cluster.nodes[0];
    rig_cluster_start(&cluster, &conf, 1);
    rig_command(node, (struct client_request){0}, "warm", NULL, "a");
    await_replies(node);
    const uint64_t tag = rig_command(node, (struct client_request){0}, KEY, OTHER, "a");
    rig_get(node, "warm", 1); /* what has come before a read is done first */
    struct replica *replica = &node->node->replica;
    const uint64_t hash = replica_hash(replica, rig_slice(OTHER));
    const struct row_claim *claim = claims_find(replica, rig_slice(OTHER), hash);
    struct replica_entry *entry;
    ck_assert_int_eq(replica_open(replica, claim->key, claim->slot, hash, &entry), RD_OK);
    replica_drop_row(entry);
    oom_steps_watch(&oom, node);
    rig_turn_end(node);
    oom.left = 0;
    await_replies(node);
    struct client_reply *reply = rig_reply(node, tag);
    const bool has_failed = reply->err != RD_OK;
    ck_assert(has_failed || (rig_row(node, 0, KEY) != NULL && rig_row(node, 0, OTHER) != NULL));
    client_reply_free(reply);
    rig_cluster_free(&cluster);
    return has_failed;
}

START_TEST(a_row_that_fails_alone_fails_its_entry) {
    unsigned failed_entries = 0;
    oom_spare(sizeof(UT_hash_table), HASH_INITIAL_NUM_BUCKETS * sizeof(UT_hash_bucket));
    for (unsigned long n = 1; n == 1 || oom.fired; n++) {
        oom = (struct oom_steps){.left = n};
        failed_entries += fails_with_a_row();
    }
    ck_assert_uint_gt(failed_entries, 0);
}
END_TEST

/* ---- all of them ----------------------------------------------------------------------------- */

static void run_all(void (*live)(void), bool last, unsigned long stride) {
    oom_spare(sizeof(UT_hash_table), HASH_INITIAL_NUM_BUCKETS * sizeof(UT_hash_bucket));
    unsigned long n = 1;
    for (;; n += stride) {
        oom = (struct oom_steps){.left = n, .lasting = last};
        live();
        if (!oom.fired)
            break;
    }
    ck_assert_uint_gt(n, 60);
}

START_TEST(a_born_node) {
    run_all(live_born, _i == 1, 1);
}
END_TEST

START_TEST(an_unborn_node) {
    run_all(live_unborn, _i == 1, 1);
}
END_TEST

/* The short run fails each allocation only with an owner and rows in memory, and samples the rest. */
START_TEST(an_owner_a_follower_or_a_sender) {
    casting.place = (unsigned)_i / 2 % 3;
    casting.has_cold_stores = _i / 6 % 2 == 1;
    casting.is_strict = _i >= 24;
    casting.has_owners = _i < 12 || casting.is_strict;
    const bool is_complete = test_long() || (_i < 6 && _i % 2 == 0 && !test_is_slow());
    run_all(live_in_a_cluster, _i % 2 == 1, is_complete ? 1 : 23);
}
END_TEST

/* node_new itself. */
START_TEST(a_start) {
    struct node_conf conf = rig_conf();
    const struct node_setup node_setup = {.seed = {1, 2, 3, 4}};
    struct node_address seeds[2] = {{"a", 1}, {"b", 2}};
    char reason[256];
    rig.conf = conf;
    rig_store_identity(&rig);
    rig_store_birth(&rig, 2);
    conf.meta_identity = rig_row(&rig, 2, "identity");
    conf.meta_birth = rig_row(&rig, 2, "birth");
    conf.seeds = seeds;
    conf.seed_count = 2;
    for (unsigned n = 1;; n++) {
        struct node *node = NULL;
        oom_fail_at(n);
        enum rd_err err = node_new(&conf, &node_setup, &node, reason);
        bool failed = oom_stop();
        if (!failed) {
            ck_assert_int_eq(err, RD_OK);
            node_check(node);
            node_free(&node);
            ck_assert_uint_gt(n, 5);
            break;
        }
        ck_assert_int_eq(err, RD_ENOMEM);
        ck_assert_str_eq(reason, "out of memory");
        ck_assert_ptr_null(node);
    }
    rig_reset(&rig);
}
END_TEST

static Suite *make_suite(void) {
    Suite *suite = suite_create("node without memory");
    TCase *tcase = tcase_create("steps");
    tcase_set_timeout(tcase, 300);
    tcase_add_loop_test(tcase, a_born_node, 0, 2);
    tcase_add_loop_test(tcase, an_unborn_node, 0, 2);
    tcase_add_loop_test(tcase, an_owner_a_follower_or_a_sender, 0, 30);
    tcase_add_test(tcase, a_row_that_fails_alone_fails_its_entry);
    tcase_add_test(tcase, a_start);
    suite_add_tcase(suite, tcase);
    return suite;
}

int main(void) {
    return test_run(make_suite());
}
