/* 35 clients use a few keys of all types at the standalone-port of three nodes, while one node at a
 * time is killed or paused. Each workload's file says what it judges (worker.h). This one strikes
 * the nodes, and demands that none fails by itself, and that the replicas end equal.
 *
 * The test goes on only when every workload has judged some more steps: during each fault, and
 * after it. So a slow machine makes it longer, and not weaker. With sanitizers, or with RD_LONG,
 * each node suffers each fault, and faults go on for LONG_SECONDS. Otherwise each suffers one. */
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/stress/crowd.h"

#define LONG_SECONDS 80
#define STEPS_PER_PHASE 3
#define LAST_CALL_MS 200 /* in which clients send reads to a node that is about to resume */
#define FEWEST_KEYS 25   /* that are never empty */

/* The promises hold while a majority is in touch. So the timeouts are long enough that a busy
 * machine is no second fault. A paused owner is replaced after a fifth of request-timeout. */
#define SETTINGS "request-timeout 5000\nanti-entropy-interval 2000\n"

struct trial {
    struct stress stress;
    struct cluster *cluster;
    struct crowd *crowd;
    uint64_t began_ms;
    long long takeovers; /* by processes that have been killed */
};

static double seconds_of(const struct trial *trial) {
    return (double)(proc_now_ms() - trial->began_ms) / 1000;
}

static void assert_all_is_well(struct trial *trial) {
    for (int i = 0; i < STRESS_NODES; i++) {
        const pid_t pid = trial->cluster->nodes[i].pid;
        siginfo_t ended = {0};
        if (pid != 0 && waitid(P_PID, (id_t)pid, &ended, WEXITED | WNOHANG | WNOWAIT) == 0 &&
            ended.si_pid != 0) {
            trial->stress.wrong++; /* stops the clients */
            ck_abort_msg("node %d has crashed, after %.1f s", i, seconds_of(trial));
        }
    }
    if (trial->stress.wrong > 0) {
        ck_abort_msg("a client has found something wrong, after %.1f s", seconds_of(trial));
    }
}

static void await_work(struct trial *trial) {
    const uint64_t began_ms = proc_now_ms();
    crowd_set_goal(trial->crowd, STEPS_PER_PHASE);
    for (const char *behind; (behind = crowd_find_behind(trial->crowd)) != NULL;) {
        assert_all_is_well(trial);
        ck_assert_msg(proc_now_ms() - began_ms < 2 * WAIT_SECONDS * 1000, "%s is stuck", behind);
        proc_pause_in_wait(began_ms);
    }
}

static void strike(struct trial *trial, int index, bool kills) {
    struct node *node = &trial->cluster->nodes[index];
    printf("%5.1f s: %s node %d\n", seconds_of(trial), kills ? "kill" : "pause", index);
    fflush(stdout);
    trial->stress.faults++;
    if (kills) {
        trial->takeovers += node_info(node, "owner_takeovers");
        node_kill(node);
        await_work(trial);
        node_start(node);
    } else {
        trial->stress.stays_paused[index] = true;
        node_pause(node);
        await_work(trial);
        trial->stress.stays_paused[index] = false;
        proc_sleep_ms(LAST_CALL_MS);
        node_resume(node);
    }
    cluster_wait(trial->cluster);
    trial->stress.faults++;
    await_work(trial);
}

/* ---- the end --------------------------------------------------------------------------------- */

static const char *field_of(const redisReply *map, const char *name) {
    for (size_t i = 0; i + 1 < map->elements; i += 2) {
        if (strcmp(map->element[i]->str, name) == 0 && map->element[i + 1]->str != NULL) {
            return map->element[i + 1]->str;
        }
    }
    return "";
}

/* DYNREPLICAS repairs nothing. */
static bool replicas_are_equal(struct client *client, const char *key) {
    redisReply *reply = client_call(client, 2, (const char *[]){"DYNREPLICAS", key}, NULL);
    bool are_equal = reply != NULL && reply->elements == STRESS_NODES;
    for (size_t i = 0; are_equal && i < STRESS_NODES; i++) {
        const char *state = field_of(reply->element[i], "state");
        are_equal = (strcmp(state, "ok") == 0 || strcmp(state, "not-found") == 0) &&
                    strcmp(field_of(reply->element[i], "digest"),
                           field_of(reply->element[0], "digest")) == 0;
    }
    freeReplyObject(reply);
    return are_equal;
}

static void await_equal_replicas(const struct trial *trial) {
    struct client client;
    client_open(&client, trial->stress.ports[0]);
    redisReply *keys = client_call(&client, 2, (const char *[]){"KEYS", "*"}, NULL);
    ck_assert(keys != NULL && keys->type == REDIS_REPLY_ARRAY);
    ck_assert_uint_ge(keys->elements, FEWEST_KEYS);
    const uint64_t began_ms = proc_now_ms();
    for (size_t i = 0; i < keys->elements; i++) {
        const char *key = keys->element[i]->str;
        while (!replicas_are_equal(&client, key)) {
            ck_assert_msg(proc_now_ms() - began_ms < WAIT_SECONDS * 1000,
                          "the replicas of %s stay different: %.2000s", key,
                          ask(&client, "DYNREPLICAS %s", key));
            proc_pause_in_wait(began_ms);
        }
    }
    freeReplyObject(keys);
    client_close(&client);
}

static void end(struct trial *trial) {
    crowd_stop(trial->crowd);
    assert_all_is_well(trial);
    await_equal_replicas(trial); /* before the last reads can repair any */
    crowd_finish(&trial->crowd);
    assert_all_is_well(trial);
    await_equal_replicas(trial);
    for (int i = 0; i < STRESS_NODES; i++) {
        trial->takeovers += node_info(&trial->cluster->nodes[i], "owner_takeovers");
    }
    const atomic_long *outcomes = trial->stress.outcomes;
    printf("%5.1f s: %ld commands done, %ld refused, %ld unknown; %lld takeovers\n",
           seconds_of(trial), (long)outcomes[OUTCOME_DONE], (long)outcomes[OUTCOME_REFUSED],
           (long)outcomes[OUTCOME_UNKNOWN], trial->takeovers);
    ck_assert_int_gt(trial->takeovers, 0);
    cluster_stop(trial->cluster);
    for (int i = 0; i < STRESS_NODES; i++) { /* the logs are also those of the killed processes */
        ck_assert_uint_eq(node_log_lines(&trial->cluster->nodes[i], "Sanitizer"), 0);
        ck_assert_uint_eq(node_log_lines(&trial->cluster->nodes[i], "runtime error"), 0);
    }
    cluster_free(&trial->cluster);
}

/* So that faults meet clients that get errors, and clients that wait instead. */
static void let_commands_fail(struct trial *trial, int index) {
    struct node *node = &trial->cluster->nodes[index];
    char directives[sizeof SETTINGS + 64];
    (void)snprintf(directives, sizeof directives, "standalone-port %d\nstandalone-wait 0\n%s",
                   trial->stress.ports[index], SETTINGS);
    node_stop(node);
    node_configure(node, trial->cluster, directives);
    node_start(node);
    cluster_wait(trial->cluster);
}

START_TEST(clients_are_served_rightly_while_nodes_fail) {
    const bool is_long = TEST_SANITIZED || test_long();
    const int faults = is_long ? 2 * STRESS_NODES : STRESS_NODES;
    static struct trial trial; /* the threads outlive a failed assertion */
    trial.cluster = cluster_start_standalone(STRESS_NODES, SETTINGS, trial.stress.ports);
    let_commands_fail(&trial, 2);
    trial.began_ms = proc_now_ms();
    trial.crowd = crowd_start(&trial.stress);
    await_work(&trial);
    for (int i = 0; i < faults || (is_long && seconds_of(&trial) < LONG_SECONDS); i++) {
        strike(&trial, i % STRESS_NODES, i % 2 == 0);
    }
    end(&trial);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("stress");
    tcase_add_test(run_group(suite, NULL, NULL), clients_are_served_rightly_while_nodes_fail);
    return run_tests(suite);
}
