/* replication/birth_row: what a node has on disk about its cluster, read after a restart, damaged, and under other settings. */
#include "replication/cluster/bootstrap/birth.h"

#include <stdio.h>
#include <string.h>

#include "replication/version/varint.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"

static struct rig rig;

static void teardown(void) {
    rig_reset(&rig);
}

static void start_born(void) {
    struct node_conf conf = rig_conf();
    rig_start_born(&rig, &conf, 2, true);
}

static void restart(void) {
    rig_restart(&rig);
    rig_link(&rig, 2, false);
    rig_drop_frames(&rig);
}

/* ---- members --------------------------------------------------------------------------------- */

/* Peer 2 says, in its start `generation`, where it is; time for a row to be written passes. */
static void move(uint64_t generation, const char *host, uint16_t port) {
    struct wire_msg msg = {.kind = WIRE_ENTRIES};
    struct member member = {.id = rig_id(2), .generation = generation, .vnodes = 16};
    struct buf entry = {0};
    member.cluster_port = port;
    snprintf(member.address.host, sizeof(member.address.host), "%s", host);
    ck_assert_int_eq(members_encode_one(&member, &entry), RD_OK);
    msg.entries.entries = resp_slice_of(&entry);
    rig_say(&rig, 2, &msg);
    rig_elapse(&rig, 60);
    buf_free(&entry);
}

static void expect_at(const char *host, uint16_t port) {
    struct node_id id = rig_id(2);
    const struct member *member = &rig.node->members.items[members_find(&rig.node->members, &id)];
    ck_assert_str_eq(member->address.host, host);
    ck_assert_uint_eq(member->cluster_port, port);
}

static struct buf certificate_text(void) {
    struct buf text = {0};
    ck_assert_int_eq(certificate_encode(&rig.node->birth.certificate, NULL, &text), RD_OK);
    return text;
}

/* Else nobody would find its place when its disk is lost while all are off. */
START_TEST(where_members_were_survives_a_restart) {
    start_born();
    struct buf before = certificate_text();
    move(5, "10.0.0.9", 17009);
    ck_assert(birth_dirty(&rig.node->birth));
    rig_settle(&rig);
    move(5, "10.0.0.9", 17009); /* no news, no row */
    ck_assert(!birth_dirty(&rig.node->birth));
    restart();
    expect_at("10.0.0.9", 17009);
    struct buf after = certificate_text(); /* it is what all others have */
    ck_assert_uint_eq(buf_len(&after), buf_len(&before));
    ck_assert_mem_eq(buf_data(&after), buf_data(&before), buf_len(&before));
    move(4, "10.0.0.4", 17004); /* overtaken */
    expect_at("10.0.0.9", 17009);
    move(6, "", 17010); /* it has just started */
    rig_settle(&rig);
    restart();
    expect_at("10.0.0.9", 17010);
    buf_free(&before);
    buf_free(&after);
}
END_TEST

/* ---- damaged rows ---------------------------------------------------------------------------- */

/* node_new with the row "birth" cut to `len` bytes, or whole and with one byte changed. */
static enum rd_err try_row(const struct blob *row, size_t len, size_t at, uint8_t change) {
    struct node_conf conf = rig_conf();
    const struct node_setup node_setup = {.seed = {9, 9, 9, 9}};
    struct node *node = NULL;
    char reason[256] = "";
    struct blob *damaged;
    ck_assert_int_eq(blob_new(row->bytes, len, &damaged), RD_OK);
    if (len > at)
        damaged->bytes[at] ^= change;
    conf.meta_identity = rig_row(&rig, 2, "identity");
    conf.meta_birth = damaged;
    enum rd_err err = node_new(&conf, &node_setup, &node, reason);
    if (err == RD_OK)
        node_free(&node);
    else if (err != RD_ECONF)
        ck_assert_str_eq(
            reason, "the stored certificate of the cluster is damaged or belongs to another node");
    blob_unref(damaged);
    return err;
}

/* A node that knows its id and two peers, and has no cluster yet. */
static void start_unborn(void) {
    struct node_conf conf = rig_conf();
    rig.conf = conf;
    rig_store_identity(&rig);
    rig_start(&rig, &conf);
    rig_settle(&rig);
    rig_step(&rig, &(struct event){.kind = EV_TIMER});
    for (unsigned i = 1; i <= 2; i++) {
        rig_link(&rig, i, false);
        rig_tell_clock(&rig, i);
    }
    rig_drop_frames(&rig);
}

START_TEST(damaged_rows_are_refused) {
    for (int born = 0; born <= 1; born++) {
        uint64_t tag = 0;
        if (born) {
            start_born();
            move(5, "10.0.0.9", 17009);
            rig_settle(&rig);
        } else {
            start_unborn();
            tag = rig_set(&rig, "k", "v");
            rig_commit(&rig, RD_OK);
        }
        struct blob *row = rig_row(&rig, 2, "birth");
        ck_assert_int_eq(try_row(row, row->len, 0, 0), RD_OK);
        size_t settings = born ? BIRTH_SETTINGS_BYTES : 0;
        size_t head = 2 + NODE_ID_BYTES;
        if (born) { /* behind the flags no records, and entries */
            uint64_t entries;
            head = 3 + settings;
            ck_assert_int_eq(varint_get(row->bytes, row->len, &head, &entries), RD_OK);
            ck_assert_uint_gt(entries, 0);
            head += entries + 1 /* the level */ + NODE_ID_BYTES + CONTEXT_KEY_BYTES;
        }
        size_t item = (row->len - head) / 3; /* cut behind one of them it is a smaller whole */
        for (size_t len = 0; len < row->len; len++)
            if (len <= head || (len - head) % item != 0)
                ck_assert_msg(try_row(row, len, len, 0) == RD_ECORRUPT, "%zu bytes", len);
        ck_assert_int_eq(try_row(row, row->len, 0, 0x40), RD_ECORRUPT);
        /* flags; count */
        ck_assert_int_eq(try_row(row, row->len, 1 + settings, 0x40), RD_ECORRUPT);
        ck_assert_int_eq(try_row(row, row->len, head, 1), RD_ECORRUPT); /* of another node */
        for (size_t at = 0; at < row->len; at++)
            for (uint8_t bit = 1; bit != 0; bit <<= 1) { /* the store's checksum guards the rest */
                enum rd_err err = try_row(row, row->len, at, bit);
                bool fixed = at >= 2 && at < 1 + settings; /* N comes from the row */
                ck_assert(fixed ? err == RD_ECONF : err == RD_OK || err == RD_ECORRUPT);
            }
        if (!born) {
            rig_elapse(&rig, 500);
            rig_expect(&rig, tag, RD_ECLUSTERDOWN);
        }
        rig_reset(&rig);
    }
}
END_TEST

/* What the birth has fixed stays, also where no peer is there to object. */
START_TEST(settings_are_fixed_at_birth) {
    static const char *const names[] = {"partitioner", "conflict-resolution", "partitions",
                                        "partitions"};
    static const char *const before[] = {"crc16", "siblings", "16", "16"};
    static const char *const now[] = {"md5", "last-write-wins", "32", "4096"};
    const struct node_setup node_setup = {.seed = {9, 9, 9, 9}};
    start_born();
    for (size_t i = 0; i <= sizeof(names) / sizeof(names[0]); i++) {
        struct node_conf conf = rig_conf();
        struct node *node = NULL;
        char reason[256] = "", expected[256];
        conf.meta_identity = rig_row(&rig, 2, "identity");
        conf.meta_birth = rig_row(&rig, 2, "birth");
        conf.n++; /* the stored one counts */
        conf.partitioner ^= i == 0;
        conf.conflict_resolution ^= i == 1;
        conf.partitions = i == 2 ? conf.partitions * 2 : i == 3 ? 4096 : conf.partitions;
        enum rd_err err = node_new(&conf, &node_setup, &node, reason);
        if (i == sizeof(names) / sizeof(names[0])) {
            ck_assert_int_eq(err, RD_OK);
            ck_assert_uint_eq(node_live(node)->conf->n, 3);
            node_free(&node);
            break;
        }
        snprintf(
            expected, sizeof(expected),
            "'%s' cannot be changed: the cluster was founded with %s, and now it is %s. Set it "
            "back, or found a new cluster and copy the data with redynamo-tools backup and restore",
            names[i], before[i], now[i]);
        ck_assert_int_eq(err, RD_ECONF);
        ck_assert_str_eq(reason, expected);
    }
}
END_TEST

START_TEST(a_stored_unborn_is_unborn) {
    struct node_conf conf = rig_conf();
    const struct node_setup node_setup = {.seed = {9, 9, 9, 9}};
    struct node *node = NULL;
    char reason[256] = "";
    ck_assert_int_eq(blob_new("\0", 1, &conf.meta_birth), RD_OK);
    ck_assert_int_eq(node_new(&conf, &node_setup, &node, reason), RD_OK);
    ck_assert_int_eq(node->birth.state, BIRTH_UNBORN);
    node_free(&node);
    blob_unref(conf.meta_birth);
}
END_TEST

static Suite *make_suite(void) {
    Suite *suite = suite_create("birth_row");
    TCase *tcase = tcase_create("all");
    tcase_add_checked_fixture(tcase, NULL, teardown);
    tcase_add_test(tcase, where_members_were_survives_a_restart);
    tcase_add_test(tcase, damaged_rows_are_refused);
    tcase_add_test(tcase, settings_are_fixed_at_birth);
    tcase_add_test(tcase, a_stored_unborn_is_unborn);
    suite_add_tcase(suite, tcase);
    return suite;
}

int main(void) {
    return test_run(make_suite());
}
