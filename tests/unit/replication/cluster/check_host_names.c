/* replication/handshake: an empty node that answers where a member was dialled replaces it, unless
 * their DNS names differ. A name may still lead to an address that a new node has got. And loopback
 * addresses count only while all peers are on one machine. */
#include <stdio.h>

#include "replication/cluster/peers/handshake.h"
#include "tests/lib/node_rig.h"
#include "tests/lib/run.h"

static const struct {
    const char *member, *empty_node; /* what they announce */
    bool replaces;
} hosts[] = {
    {"db1.example", "db4.example", false}, {"db1.example", "db1", false},
    {"db1.example", "DB1.example", true},  {"db1.example", "", true},
    {"db1.example", "10.0.0.9", true},     {"10.0.0.9", "db4.example", true},
    {"fd00::a", "db4.example", true},
};

static struct rig rig;

/* Lets the node's dial of member 1 succeed, and returns the link. */
static uint64_t connect_to_member(const char *host) {
    struct event event = {.kind = EV_LINK_UP};
    event.link_up.link = ++rig.next_link;
    event.link_up.host = host;
    event.link_up.dial = rig.node->peers.peers[1].dialler.dial;
    rig_step(&rig, &event);
    return event.link_up.link;
}

static void answer_as_empty_node(uint64_t link, const char *host) {
    struct core core = {.conf = rig.conf, .self = rig_id(5)};
    struct handshake_facts mine;
    struct handshake_facts theirs;
    uint8_t proof[HASH_HMAC_BYTES];
    struct wire_msg msg = rig_take_on(&rig, link, WIRE_HELLO);
    ck_assert(handshake_facts_of(&msg.hello, &theirs));
    prng_seed(&core.prng, 1);
    handshake_own(&core, NULL, &mine);
    handshake_prove("s", false, &theirs, &mine, proof);
    handshake_hello(&core, &mine, WIRE_CHALLENGE, proof, &msg);
    msg.hello.host = resp_slice_text(host);
    rig_say_on(&rig, link, &msg);
}

START_TEST(an_empty_node_with_another_name_replaces_nobody) {
    struct node_conf conf = rig_conf();
    rig_start_born(&rig, &conf, 2, false);
    (void)snprintf(rig.node->members.items[1].address.host, NODE_HOST_BYTES, "%s",
                   hosts[_i].member);
    rig_link(&rig, 2, true);
    answer_as_empty_node(connect_to_member("10.0.0.9"), hosts[_i].empty_node);
    ck_assert_uint_eq(rig.node->birth.certificate.successors.count, hosts[_i].replaces);
    ck_assert(rig_logged(&rig, "announce another name") != hosts[_i].replaces);
    rig_reset(&rig);
}
END_TEST

START_TEST(an_empty_node_tells_its_name) {
    struct node_conf conf = rig_conf();
    struct core core = {.conf = conf, .self = rig_id(1)};
    struct event event = {.kind = EV_LINK_UP, .link_up = {.link = 1, .host = "10.0.0.9"}};
    struct handshake_facts facts;
    struct wire_msg msg;
    rig_start(&rig, &conf);
    rig_settle(&rig);
    rig_step(&rig, &event);
    prng_seed(&core.prng, 1);
    handshake_own(&core, NULL, &facts);
    handshake_hello(&core, &facts, WIRE_HELLO, NULL, &msg);
    rig_say_on(&rig, 1, &msg);
    msg = rig_take_on(&rig, 1, WIRE_CHALLENGE);
    ck_assert_uint_gt(msg.hello.host.len, 0);
    rig_reset(&rig);
}
END_TEST

/* Plays member 1 at `host`, which sees the node at `seen`. */
static void welcome_from(const char *host, const char *seen) {
    const struct certificate birth = {.cluster = rig_id(0)};
    struct core core = {.conf = rig.conf, .self = rig_id(1)};
    struct handshake_facts mine;
    struct handshake_facts theirs;
    uint8_t proof[HASH_HMAC_BYTES];
    const uint64_t link = connect_to_member(host);
    struct wire_msg msg = rig_take_on(&rig, link, WIRE_HELLO);
    ck_assert(handshake_facts_of(&msg.hello, &theirs));
    prng_seed(&core.prng, 1);
    handshake_own(&core, &birth, &mine);
    handshake_prove("s", false, &theirs, &mine, proof);
    handshake_hello(&core, &mine, WIRE_CHALLENGE, proof, &msg);
    rig_say_on(&rig, link, &msg);
    msg = (struct wire_msg){.kind = WIRE_WELCOME, .welcome.seen_host = resp_slice_text(seen)};
    rig_say_on(&rig, link, &msg);
    ck_assert(peers_reachable(&rig.node->peers, 1));
}

static char *host_of(uint16_t member) {
    return rig.node->members.items[member].address.host;
}

static void start_announcing(const char *host) {
    struct node_conf conf = rig_conf();
    (void)snprintf(conf.announce_host, sizeof conf.announce_host, "%s", host);
    rig_start_born(&rig, &conf, 2, false);
}

START_TEST(loopback_is_given_up_when_another_machine_comes) {
    start_announcing("");
    rig_accept(&rig, rig.node->peers.peers[2].dialler.dial, 2, true);
    ck_assert_str_eq(host_of(MEMBER_SELF), "127.0.0.1");
    welcome_from("10.0.0.2", "10.0.0.1");
    ck_assert_str_eq(host_of(MEMBER_SELF), "10.0.0.1");
    rig_reset(&rig);
}
END_TEST

START_TEST(loopback_is_not_taken_in_a_cluster_of_several_machines) {
    start_announcing("");
    (void)snprintf(host_of(1), NODE_HOST_BYTES, "10.0.0.2");
    rig_accept(&rig, rig.node->peers.peers[2].dialler.dial, 2, true);
    ck_assert_str_eq(host_of(MEMBER_SELF), "");
    rig_reset(&rig);
}
END_TEST

/* The entries of both members say 127.0.0.1. Where the operator wants that, it stays. */
START_TEST(loopback_of_another_machine_is_not_used) {
    const bool is_wanted = _i == 1;
    start_announcing(is_wanted ? "127.0.0.1" : "");
    welcome_from("10.0.0.2", "10.0.0.1");
    rig_elapse(&rig, 100);
    ck_assert_str_eq(host_of(1), is_wanted ? "127.0.0.1" : "10.0.0.2");
    ck_assert_str_eq(host_of(2), is_wanted ? "127.0.0.1" : "");
    rig_reset(&rig);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("host_names");
    TCase *tcase = tcase_create("host_names");
    tcase_add_loop_test(tcase, an_empty_node_with_another_name_replaces_nobody, 0,
                        sizeof hosts / sizeof *hosts);
    tcase_add_test(tcase, an_empty_node_tells_its_name);
    tcase_add_test(tcase, loopback_is_given_up_when_another_machine_comes);
    tcase_add_test(tcase, loopback_is_not_taken_in_a_cluster_of_several_machines);
    tcase_add_loop_test(tcase, loopback_of_another_machine_is_not_used, 0, 2);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
