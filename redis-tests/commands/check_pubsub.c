/* Publish and subscribe over real nodes: who subscribes anywhere gets what is published anywhere.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define NODES 3
#define MESSAGES 2000

static struct cluster *cluster;

static void setup(void) {
    cluster = cluster_start(NODES, "");
}

static void teardown(void) {
    cluster_free(&cluster);
}

static void say(struct raw *raw, const char *line, const char *reply) {
    raw_command(raw, line);
    raw_expect(raw, reply);
}

START_TEST(messages_come_from_any_node) {
    struct raw listeners[NODES];
    struct client publisher;
    for (int i = 0; i < NODES; i++) {
        raw_open(&listeners[i], cluster->nodes[i].port);
        say(&listeners[i], "SUBSCRIBE news", "[\"subscribe\", \"news\", :1]");
        say(&listeners[i], "PSUBSCRIBE n*s", "[\"psubscribe\", \"n*s\", :2]");
    }
    for (int i = 0; i < NODES; i++) {
        client_open(&publisher, cluster->nodes[i].port);
        expect(&publisher, ":6", "PUBLISH news %d", i);
        expect(&publisher, ":0", "SPUBLISH news shard");
        expect(&publisher, ":0", "PUBLISH other %d", i);
        client_close(&publisher);
        for (int j = 0; j < NODES; j++) {
            char text[64];
            snprintf(text, sizeof text, "[\"message\", \"news\", \"%d\"]", i);
            raw_expect(&listeners[j], text);
            snprintf(text, sizeof text, "[\"pmessage\", \"n*s\", \"news\", \"%d\"]", i);
            raw_expect(&listeners[j], text);
        }
    }
    for (int i = 0; i < NODES; i++) {
        ck_assert(raw_is_quiet(&listeners[i], 20));
        raw_close(&listeners[i]);
    }
}
END_TEST

START_TEST(a_publisher_s_order_is_kept) {
    struct raw listener;
    struct client publisher;
    raw_open(&listener, cluster->nodes[0].port);
    say(&listener, "HELLO 3", "*");
    say(&listener, "SSUBSCRIBE numbers", "*\"ssubscribe\", \"numbers\", :1*");
    client_open(&publisher, cluster->nodes[1].port);
    for (int i = 0; i < MESSAGES; i++) {
        ck_assert_int_eq(redisAppendCommand(publisher.redis, "SPUBLISH numbers %d", i), REDIS_OK);
    }
    for (int i = 0; i < MESSAGES; i++) {
        redisReply *reply = NULL;
        ck_assert_int_eq(redisGetReply(publisher.redis, (void **)&reply), REDIS_OK);
        ck_assert_int_eq(reply->type, REDIS_REPLY_INTEGER);
        freeReplyObject(reply);
    }
    for (int i = 0; i < MESSAGES; i++) {
        char text[64];
        snprintf(text, sizeof text, "*\"smessage\", \"numbers\", \"%d\"*", i);
        raw_expect(&listener, text);
    }
    client_close(&publisher);
    say(&listener, "GET nothing", "nil"); /* RESP3 allows other commands between messages */
    raw_close(&listener);
}
END_TEST

START_TEST(others_go_on_when_a_node_dies) {
    struct raw listener, lost;
    struct client publisher;
    raw_open(&listener, cluster->nodes[0].port);
    raw_open(&lost, cluster->nodes[2].port);
    say(&listener, "SUBSCRIBE news", "[\"subscribe\", \"news\", :1]");
    say(&lost, "SUBSCRIBE news", "[\"subscribe\", \"news\", :1]");
    node_kill(&cluster->nodes[2]);
    client_open(&publisher, cluster->nodes[1].port);
    WAIT_FOR(strcmp(ask(&publisher, "PUBSUB NUMSUB news"), "[\"news\", :1]") == 0);
    expect(&publisher, ":1", "PUBLISH news while");
    raw_expect(&listener, "[\"message\", \"news\", \"while\"]");
    node_start(&cluster->nodes[2]);
    cluster_wait(cluster);
    raw_close(&lost);
    raw_open(&lost, cluster->nodes[2].port);
    say(&lost, "SUBSCRIBE news", "[\"subscribe\", \"news\", :1]");
    expect(&publisher, ":2", "PUBLISH news again");
    raw_expect(&listener, "[\"message\", \"news\", \"again\"]");
    raw_expect(&lost, "[\"message\", \"news\", \"again\"]"); /* and not what it has missed */
    client_close(&publisher);
    client_open(&publisher, cluster->nodes[2].port); /* it has heard that others listen */
    expect(&publisher, ":2", "PUBLISH news back");
    raw_expect(&listener, "[\"message\", \"news\", \"back\"]");
    client_close(&publisher);
    raw_close(&listener);
    raw_close(&lost);
}
END_TEST

/* Who reads nothing is cut off; others get all. */
START_TEST(slow_readers_are_cut_off) {
    struct raw slow, quick;
    struct client publisher;
    static char text[64 << 10];
    memset(text, 'x', sizeof text);
    client_open(&publisher, cluster->nodes[1].port);
    for (int i = 0; i < NODES; i++) {
        struct client admin;
        client_open(&admin, cluster->nodes[i].port);
        expect(&admin, "+OK", "CONFIG SET client-output-buffer-limit \"pubsub 1mb 0 0\"");
        client_close(&admin);
    }
    raw_open(&slow, cluster->nodes[0].port);
    raw_open(&quick, cluster->nodes[0].port);
    say(&slow, "SUBSCRIBE news", "[\"subscribe\", \"news\", :1]");
    say(&quick, "SUBSCRIBE news", "[\"subscribe\", \"news\", :1]");
    long long cut = -1;
    for (int i = 0; i < 1000 && cut != 1; i++) {
        const char *argv[] = {"PUBLISH", "news", text};
        const size_t lengths[] = {7, 4, sizeof text};
        freeReplyObject(client_call(&publisher, 3, argv, lengths));
        raw_expect(&quick, "[\"message\", \"news\", *]");
        cut = node_info(&cluster->nodes[0], "client_output_buffer_limit_disconnections");
    }
    ck_assert_int_eq(cut, 1);
    ck_assert_int_eq(node_info(&cluster->nodes[0], "pubsub_clients"), 1);
    ck_assert_int_eq(node_info(&cluster->nodes[0], "pubsub_channels"), 1);
    client_close(&publisher);
    raw_close(&slow);
    raw_close(&quick);
}
END_TEST

START_TEST(one_connection_has_100000_channels) {
    enum { BATCH = 1000, CHANNELS = 100 * BATCH };
    static char line[BATCH * 8 + 16];
    struct raw listener;
    struct client publisher;
    raw_open(&listener, cluster->nodes[0].port);
    for (int first = 0; first < CHANNELS; first += BATCH) {
        int len =
            snprintf(line, sizeof line, first % (2 * BATCH) == 0 ? "SUBSCRIBE" : "SSUBSCRIBE");
        for (int i = 0; i < BATCH; i++) {
            len += snprintf(line + len, sizeof line - (size_t)len, " %d", first + i);
        }
        raw_command(&listener, line);
        for (int i = 1; i < BATCH; i++) {
            (void)raw_reply(&listener);
        }
        raw_expect(&listener, "[*subscribe\", \"*999\", :*000]");
    }
    client_open(&publisher, cluster->nodes[1].port);
    expect(&publisher, ":1", "PUBLISH 98999 plain");
    expect(&publisher, ":1", "SPUBLISH 99999 shard");
    raw_expect(&listener, "[\"message\", \"98999\", \"plain\"]");
    raw_expect(&listener, "[\"smessage\", \"99999\", \"shard\"]");
    client_close(&publisher);
    node_stop(&cluster->nodes[1]);
    node_start(&cluster->nodes[1]); /* it lets clients in when it has all counts */
    client_open(&publisher, cluster->nodes[1].port);
    WAIT_FOR(client_info(&publisher, "members_up") == NODES);
    expect(&publisher, "[\"0\", :1, \"98999\", :1]", "PUBSUB NUMSUB 0 98999");
    expect(&publisher, ":1", "SPUBLISH 99999 again");
    client_close(&publisher);
    client_open(&publisher, cluster->nodes[0].port);
    expect(&publisher, "[\"99999\"]", "PUBSUB SHARDCHANNELS 99999");
    expect(&publisher, "[\"0\", :1, \"1000\", :0]", "PUBSUB NUMSUB 0 1000");
    ck_assert_int_eq(client_info(&publisher, "pubsub_channels"), CHANNELS / 2);
    raw_close(&listener);
    WAIT_FOR(client_info(&publisher, "pubsubshard_channels") == 0);
    client_close(&publisher);
}
END_TEST

/* A subscription holds before the keys are read, and its messages follow the reply. */
START_TEST(a_transaction_subscribes) {
    struct raw raw;
    raw_open(&raw, cluster->nodes[0].port);
    say(&raw, "MULTI", "+OK");
    say(&raw, "SET k v", "+QUEUED");
    say(&raw, "SUBSCRIBE news", "+QUEUED");
    say(&raw, "PUBLISH news first", "+QUEUED");
    say(&raw, "GET k", "+QUEUED");
    say(&raw, "PUBSUB NUMSUB news", "+QUEUED");
    say(&raw, "SCRIPT LOAD 'return 1'", "+QUEUED");
    say(&raw, "EXEC", "[+OK, [\"subscribe\", \"news\", :1], :1, \"v\", [\"news\", :1], \"*\"]");
    raw_expect(&raw, "[\"message\", \"news\", \"first\"]");
    say(&raw, "RESET", "+RESET");
    say(&raw, "WATCH k", "+OK");
    say(&raw, "SET k changed", "+OK");
    say(&raw, "MULTI", "+OK");
    say(&raw, "PSUBSCRIBE n*", "+QUEUED");
    say(&raw, "GET k", "+QUEUED");
    say(&raw, "EXEC", "*nil*");
    say(&raw, "PUBSUB NUMPAT", ":0");
    raw_close(&raw);
}
END_TEST

START_TEST(subscribers_of_all_nodes_are_counted) {
    struct raw raws[3];
    struct client c;
    for (int i = 0; i < 3; i++) {
        raw_open(&raws[i], cluster->nodes[i].port);
        say(&raws[i], "SUBSCRIBE news", "[\"subscribe\", *");
    }
    say(&raws[1], "SUBSCRIBE \"\"", "[\"subscribe\", *");
    say(&raws[1], "SSUBSCRIBE news", "[\"ssubscribe\", *");
    client_open(&c, cluster->nodes[0].port);
    expect(&c, "+OK", "SET key \"no subscriber\"");
    expect(&c, "[\"none\", :0, \"news\", :3, \"\", :1]", "PUBSUB NUMSUB none news \"\"");
    expect(&c, "[\"news\", :1]", "PUBSUB SHARDNUMSUB news");
    expect(&c, "[]", "PUBSUB NUMSUB");
    node_kill(&cluster->nodes[2]);
    WAIT_FOR(strcmp(ask(&c, "PUBSUB NUMSUB news"), "[\"news\", :2]") == 0);
    for (int i = 0; i < 3; i++) {
        raw_close(&raws[i]);
    }
    client_close(&c);
}
END_TEST

START_TEST(each_confirmed_subscription_counts_everywhere) {
    struct raw here, there;
    struct client c;
    raw_open(&here, cluster->nodes[0].port);
    raw_open(&there, cluster->nodes[1].port);
    client_open(&c, cluster->nodes[0].port);
    say(&there, "HELLO 3", "*");
    for (int i = 0; i < 50; i++) {
        say(&there, "SUBSCRIBE job", "*\"subscribe\"*");
        expect(&c, ":1", "PUBLISH job done");
        raw_expect(&there, "*\"message\"*");
        say(&there, "UNSUBSCRIBE job", "*\"unsubscribe\"*");
        expect(&c, ":0", "PUBLISH job done");
    }
    say(&here, "SUBSCRIBE both", "[\"subscribe\", *");
    say(&here, "PSUBSCRIBE b*", "[\"psubscribe\", *");
    say(&there, "SUBSCRIBE both", "*\"subscribe\"*");
    say(&there, "SUBSCRIBE far", "*\"subscribe\"*");
    say(&there, "PSUBSCRIBE b*", "*\"psubscribe\"*");
    say(&there, "PSUBSCRIBE f*", "*\"psubscribe\"*");
    say(&there, "SSUBSCRIBE foreign", "*\"ssubscribe\"*");
    expect(&c, "[\"both\", \"far\"]", "PUBSUB CHANNELS");
    expect(&c, "[\"far\"]", "PUBSUB CHANNELS f*");
    expect(&c, "[\"foreign\"]", "PUBSUB SHARDCHANNELS");
    expect(&c, ":2", "PUBSUB NUMPAT");
    expect(&c, ":4", "PUBLISH both x");
    expect(&c, ":1", "SPUBLISH foreign x");
    raw_close(&there);
    WAIT_FOR(strcmp(ask(&c, "PUBSUB CHANNELS"), "[\"both\"]") == 0);
    raw_close(&here);
    client_close(&c);
}
END_TEST

/* Of three nodes two at least are not the one that runs the script. */
START_TEST(a_script_asks_who_listens) {
    struct raw raw;
    struct client c;
    raw_open(&raw, cluster->nodes[1].port);
    say(&raw, "SUBSCRIBE news", "[\"subscribe\", *");
    say(&raw, "PSUBSCRIBE n*", "[\"psubscribe\", *");
    for (int i = 0; i < 3; i++) {
        client_open(&c, cluster->nodes[i].port);
        expect(&c, "[:1, [\"news\", :1, \"none\", :0], [\"news\"], :1, []]",
               "EVAL \"local function ask(...) return redis.call('pubsub', ...) end "
               "return {redis.call('incr', '{k}' .. ARGV[1]), ask('numsub', 'news', 'none'), "
               "ask('channels', 'n*'), ask('numpat'), ask('shardchannels')}\" 1 {k} %d",
               i);
        client_close(&c);
    }
    client_open(&c, cluster->nodes[1].port);
    expect(&c, "+OK", "CONFIG SET busy-reply-threshold 1");
    expect(&c, "[\"news\", :1]",
           "EVAL \"for i = 1, 3e6 do end return redis.call('pubsub', 'numsub', 'news')\" 0");
    expect(&c, "-TOOLARGE *",
           "EVAL \"redis.call('del', KEYS[1]) "
           "return redis.call('pubsub', 'numsub', ('x'):rep(70000))\" 1 {k}1");
    expect(&c, "\"1\"", "GET {k}1");
    client_close(&c);
    raw_close(&raw);
}
END_TEST

/* It is carried out to its end, whichever step the connection's end meets. */
START_TEST(a_transaction_outlives_its_connection) {
    static const char sent[] = "MULTI\r\nSUBSCRIBE c\r\nSCRIPT FLUSH\r\nCLIENT SETNAME x\r\n"
                               "INCR n\r\nCLIENT TRACKING ON\r\nINCR n\r\nINFO\r\nEXEC\r\n";
    const struct linger reset = {.l_onoff = 1};
    struct client c;
    struct raw raw;
    client_open(&c, cluster->nodes[0].port);
    raw_open(&raw, cluster->nodes[0].port);
    ck_assert(raw_send(&raw, sent, strlen(sent)));
    raw_expect(&raw, "+OK");
    ck_assert_int_eq(setsockopt(raw.fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
    raw_close(&raw);
    WAIT_FOR(strcmp(ask(&c, "GET n"), "\"2\"") == 0);
    WAIT_FOR(client_info(&c, "pubsub_channels") == 0);
    client_close(&c);
}
END_TEST

/* EXEC waits behind a write that lacks replicas, and begins when the connection's input has been
 * freed. */
START_TEST(a_transaction_begins_after_its_connection) {
    static const char sent[] = "PING\r\nSET a 1\r\nMULTI\r\nINCR late\r\nCLIENT ID\r\nEXEC\r\n";
    struct client c;
    struct raw raw;
    client_open(&c, cluster->nodes[0].port);
    expect(&c, "+OK", "SET a founded");
    node_pause(&cluster->nodes[1]);
    node_pause(&cluster->nodes[2]);
    raw_open(&raw, cluster->nodes[0].port);
    ck_assert(raw_send(&raw, sent, strlen(sent)));
    raw_expect(&raw, "+PONG");
    ck_assert_str_ne(ask(&c, "CLIENT KILL TYPE normal"), ":0");
    WAIT_FOR(client_info(&c, "connected_clients") == 1);
    node_resume(&cluster->nodes[1]);
    node_resume(&cluster->nodes[2]);
    WAIT_FOR(strcmp(ask(&c, "GET late"), "\"1\"") == 0);
    raw_close(&raw);
    client_close(&c);
}
END_TEST

/* Nothing is published after the node has come back, so no later message shows the gap. */
START_TEST(who_has_missed_messages_is_disconnected) {
    struct raw listener;
    struct client publisher;
    raw_open(&listener, cluster->nodes[0].port);
    client_open(&publisher, cluster->nodes[1].port);
    say(&listener, "SUBSCRIBE news", "[\"subscribe\", \"news\", :1]");
    node_pause(&cluster->nodes[0]);
    expect_soon(&publisher, "[\"news\", :0]", "PUBSUB NUMSUB news");
    expect(&publisher, ":0", "PUBLISH news missed");
    node_resume(&cluster->nodes[0]);
    raw_expect(&listener, "closed");
    raw_close(&listener);
    cluster_wait(cluster);
    raw_open(&listener, cluster->nodes[0].port);
    say(&listener, "SUBSCRIBE news", "[\"subscribe\", \"news\", :1]");
    expect_soon(&publisher, "[\"news\", :1]", "PUBSUB NUMSUB news");
    expect(&publisher, ":1", "PUBLISH news again");
    raw_expect(&listener, "[\"message\", \"news\", \"again\"]");
    ck_assert_uint_eq(node_log_lines(&cluster->nodes[0], "Disconnected 1 subscribers"), 1);
    raw_close(&listener);
    client_close(&publisher);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("pubsub");
    TCase *tcase = tcase_create("pubsub");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, messages_come_from_any_node);
    tcase_add_test(tcase, a_publisher_s_order_is_kept);
    tcase_add_test(tcase, others_go_on_when_a_node_dies);
    tcase_add_test(tcase, who_has_missed_messages_is_disconnected);
    tcase_add_test(tcase, slow_readers_are_cut_off);
    tcase_add_test(tcase, one_connection_has_100000_channels);
    tcase_add_test(tcase, a_transaction_subscribes);
    tcase_add_test(tcase, subscribers_of_all_nodes_are_counted);
    tcase_add_test(tcase, each_confirmed_subscription_counts_everywhere);
    tcase_add_test(tcase, a_script_asks_who_listens);
    tcase_add_test(tcase, a_transaction_outlives_its_connection);
    tcase_add_test(tcase, a_transaction_begins_after_its_connection);
    suite_add_tcase(suite, tcase);
    return run_tests(suite);
}
