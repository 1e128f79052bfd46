/* How a restore gives way to the application (tools/restore/pace.h): with real nodes, and a clock
 * that the test moves. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "tools/restore/pace.h"

#define WORK_US 1000
#define BUSY 400 /* commands between two looks */

struct scene {
    struct cluster *cluster;
    char address[32];
    struct connection_options to;
    struct sender sender;
    struct pace pace;
    uint64_t now_us;
    size_t least_batch;
};

static void ignore(struct sender *sender, const struct sender_command *command,
                   const struct reply *reply) {
    (void)sender, (void)command, (void)reply;
}

static struct scene *begin(void) {
    struct scene *scene = calloc(1, sizeof *scene);
    (void)signal(SIGPIPE, SIG_IGN);
    ck_assert_ptr_nonnull(scene);
    scene->cluster = cluster_start(2, "partitions 16\n");
    snprintf(scene->address, sizeof scene->address, "127.0.0.1:%d", scene->cluster->nodes[0].port);
    scene->to.address = scene->address;
    scene->sender.note_reply = ignore;
    ck_assert(sender_open(&scene->sender, &scene->to));
    pace_begin(&scene->pace, &scene->sender, &scene->to);
    scene->sender.after_batch = NULL; /* it has the real clock */
    return scene;
}

static void end(struct scene *scene) {
    ck_assert(transfer_goes_on(&scene->sender.transfer));
    sender_close(&scene->sender);
    pace_free(&scene->pace);
    cluster_free(&scene->cluster);
    free(scene);
}

/* Returns the longest rest of some looks. */
static uint64_t look(struct scene *scene) {
    uint64_t rest_us = 0;
    scene->least_batch = SIZE_MAX;
    for (int i = 0; i < PACE_FIRST_LOOKS; i++) {
        scene->now_us += PACE_LOOK_US;
        const uint64_t us = pace_after_batch(&scene->pace, &scene->sender, scene->now_us, WORK_US);
        rest_us = most(rest_us, us);
        scene->least_batch = least(scene->least_batch, scene->sender.batch_commands);
    }
    return rest_us;
}

/* A member's answer may be of a moment in between, and then one of two looks has half or more. */
static void be_busy(const struct node *node) {
    struct client client;
    client_open(&client, node->port);
    for (int i = 0; i < 2 * BUSY; i++) {
        expect(&client, "+PONG", "PING");
    }
    client_close(&client);
}

/* _i: the node at which the application is. A member that has not answered is asked again later. */
START_TEST(it_rests_while_any_node_has_other_commands) {
    struct scene *scene = begin();
    ck_assert_uint_eq(look(scene), (uint64_t)2 * WORK_US);
    ck_assert_uint_eq(look(scene), 0);
    uint64_t rest_us = 0;
    while (rest_us == 0 && scene->now_us < 100000000) {
        be_busy(&scene->cluster->nodes[_i]);
        rest_us = look(scene);
    }
    ck_assert_uint_eq(rest_us, (uint64_t)2 * WORK_US);
    ck_assert_uint_eq(scene->least_batch, 64);
    ck_assert_uint_eq(look(scene), 0);
    ck_assert_uint_eq(scene->least_batch, SENDER_BATCH_COMMANDS);
    end(scene);
}
END_TEST

START_TEST(its_own_commands_and_a_dead_member_do_not_count) {
    struct scene *scene = begin();
    const char *const words[] = {"MULTI", "SET", "SET", "EXEC"};
    (void)look(scene);
    for (int i = 0; i < 4 * BUSY; i++) {
        sender_add(&scene->sender,
                   (struct sender_command){.count = words[i % 4][0] == 'S' ? 3 : 1,
                                           .words = {resp_slice_text(words[i % 4]),
                                                     resp_slice_text("k"), resp_slice_text("v")}});
    }
    sender_flush(&scene->sender);
    node_kill(&scene->cluster->nodes[1]);
    ck_assert_uint_eq(look(scene), 0);
    end(scene);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("pace");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, it_rests_while_any_node_has_other_commands, 0, 2);
    tcase_add_test(own, its_own_commands_and_a_dead_member_do_not_count);
    return run_tests(suite);
}
