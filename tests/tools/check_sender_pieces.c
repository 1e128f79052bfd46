/* A large collection arrives whole or not at all (tools/transfer/sender_pieces.h): with a real
 * node. In the loops, 0 is a key that is renamed, and 1 one that is too large for that. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "tools/transfer/sender_pieces.h"

#define MEMBERS (2 * PIECE_ELEMENTS + 1)
#define WHOLE ":4001"

struct scene {
    struct sender sender; /* first */
    struct cluster *cluster;
    struct client client;
    char address[32];
    struct elements members;
    struct sender_collection key;
    unsigned writes_left; /* before the transfer is interrupted */
    char reason[SENDER_REASON_BYTES];
};

static void count_write(struct sender *sender, uint64_t work_us) {
    (void)work_us;
    if (--((struct scene *)sender)->writes_left == 0) {
        transfer_fail(&sender->transfer, "interrupted");
    }
}

static struct scene *begin(bool is_too_large) {
    struct scene *s = calloc(1, sizeof *s);
    (void)signal(SIGPIPE, SIG_IGN);
    ck_assert_ptr_nonnull(s);
    s->cluster = cluster_start(1, "request-timeout 20000\n");
    client_open(&s->client, s->cluster->nodes[0].port);
    (void)snprintf(s->address, sizeof s->address, "127.0.0.1:%d", s->cluster->nodes[0].port);
    ck_assert(sender_open(&s->sender, &(struct connection_options){.address = s->address}));
    s->sender.after_batch = count_write;
    elements_init(&s->members, KIND_SET, 0);
    for (unsigned i = 0; i < MEMBERS; i++) {
        elements_note(&s->members,
                      elements_put(&s->members, elements_keep(&s->members, &i, sizeof i),
                                   (struct resp_slice){0}, 0));
    }
    ck_assert_int_eq(elements_error(&s->members), RD_OK);
    s->key = (struct sender_collection){.name = resp_slice_text("key"),
                                        .temporary = resp_slice_text("{key}aside"),
                                        .elements = &s->members,
                                        .most_renamed_bytes = is_too_large ? 0 : UINT64_MAX};
    return s;
}

static void end(struct scene *s) {
    sender_close(&s->sender);
    elements_free(&s->members);
    client_close(&s->client);
    cluster_free(&s->cluster);
    free(s);
}

static bool send_key(struct scene *s, unsigned most_writes) {
    s->sender.transfer.error[0] = 0;
    s->writes_left = most_writes;
    return sender_add_pieces(&s->sender, &s->key, s->reason);
}

static void refuse(struct scene *s, const char *command) {
    expect(&s->client, "+OK", "ACL SETUSER default +@all -%s", command);
    ck_assert(!send_key(s, UINT32_MAX));
    ck_assert_ptr_nonnull(strstr(s->reason, "NOPERM"));
    expect(&s->client, ":0", "EXISTS {key}aside");
}

START_TEST(the_next_run_completes_an_interrupted_one) {
    struct scene *s = begin(_i == 1);
    for (unsigned writes = 1; !send_key(s, writes); writes++) {
        if (_i == 0 && strcmp(ask(&s->client, "SCARD key"), ":0") != 0) {
            expect(&s->client, WHOLE, "SCARD key");
        }
        ck_assert(send_key(s, UINT32_MAX) || strcmp(s->reason, SENDER_KEY_EXISTS) == 0);
        expect(&s->client, WHOLE, "SCARD key");
        expect(&s->client, ":-1", "TTL key");
        expect(&s->client, ":1", "DEL key {key}aside");
    }
    expect(&s->client, WHOLE, "SCARD key");
    end(s);
}
END_TEST

START_TEST(a_refused_key_leaves_what_was_there) {
    struct scene *s = begin(_i == 1);
    refuse(s, "sadd");
    expect(&s->client, ":0", "EXISTS key");
    expect(&s->client, "+OK", "SET key old");
    ck_assert(!send_key(s, UINT32_MAX));
    ck_assert_str_eq(s->reason, SENDER_KEY_EXISTS);
    s->sender.transfer.replace = true;
    if (_i == 0) {
        refuse(s, "sadd");
        refuse(s, "rename");
    } else {
        ck_assert(!send_key(s, UINT32_MAX));
        ck_assert_ptr_nonnull(strstr(s->reason, "too large to replace"));
    }
    expect(&s->client, "\"old\"", "GET key");
    end(s);
}
END_TEST

START_TEST(a_key_replaces_another_with_its_own_expiry) {
    struct scene *s = begin(_i == 1);
    expect(&s->client, "+OK", "SET key old");
    s->sender.transfer.replace = s->key.may_lose_old_value = true;
    s->key.expires_ms = UINT64_C(4102444800000);
    ck_assert(send_key(s, UINT32_MAX));
    expect(&s->client, WHOLE, "SCARD key");
    expect(&s->client, ":4102444800000", "PEXPIRETIME key");
    s->key.expires_ms = 1;
    ck_assert(send_key(s, UINT32_MAX));
    expect(&s->client, ":0", "EXISTS key {key}aside");
    end(s);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sender_pieces");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, the_next_run_completes_an_interrupted_one, 0, 2);
    tcase_add_loop_test(own, a_refused_key_leaves_what_was_there, 0, 2);
    tcase_add_loop_test(own, a_key_replaces_another_with_its_own_expiry, 0, 2);
    return run_tests(suite);
}
