/* Scenarios: clients that wait for elements of a list, as the server's do
 * (server/commands/keys/blocking.h): they ask, wait to be told or for a second, and ask again. What
 * goes between the nodes may be lost, come twice or come late. */
#include <stdio.h>
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/world/reply.h"

#define LOOK_MS 1000

static const unsigned n123[] = {1, 2, 3};

/* One that waits. */
struct waiting {
    unsigned node;
    uint64_t since_us;
    uint64_t told; /* so often was its node told when it asked last */
    struct op *ask;
    unsigned asked;
    char got[16]; /* the element */
};

static void ask(struct cluster *c, struct waiting *waiting, const char *key) {
    waiting->told = world_filled(cluster_world(c), waiting->node - 1);
    waiting->ask = shown_send(c, waiting->node, key, "BLPOP $k 0");
    waiting->ask->waits_us = 1 + world_now_us(cluster_world(c)) - waiting->since_us;
    waiting->asked++;
}

/* Has it asked, and found nothing. */
static struct waiting begin(struct cluster *c, unsigned node, const char *key) {
    struct waiting waiting = {.node = node, .since_us = world_now_us(cluster_world(c))};
    ask(c, &waiting, key);
    cluster_expect_reply(c, waiting.ask, "(nil)");
    return waiting;
}

/* Goes on until it has an element; returns how often it asked for that. */
static unsigned await(struct cluster *c, struct waiting *waiting, const char *key) {
    const struct world *world = cluster_world(c);
    unsigned before = waiting->asked;
    while (waiting->got[0] == 0) {
        for (unsigned ms = 0;
             ms < LOOK_MS && world_filled(world, waiting->node - 1) == waiting->told; ms++) {
            cluster_elapse_ms(c, 1);
        }
        ask(c, waiting, key);
        const struct op *op = cluster_await(c, waiting->ask);
        if (op->err == RD_OK && !reply_is(op->result, "(nil)")) {
            struct resp_words words = {0};
            reply_words(op->result, &words);
            cluster_expect_true(c, words.count == 2, "the reply is a key and an element");
            snprintf(waiting->got, sizeof waiting->got, "%.*s", (int)words.items[1].len,
                     (const char *)words.items[1].data);
            resp_words_free(&words);
        }
        cluster_expect_true(c, waiting->asked < before + 10, "it does not ask for ever");
    }
    return waiting->asked - before;
}

static void prepare(struct cluster *c, char key[32]) {
    cluster_key_at(c, n123, 3, key);
    shown_run(c, 1, key, "RPUSH $k 0");
    shown_run(c, 1, key, "LPOP $k"); /* all use the level by now */
    cluster_elapse_ms(c, 100);
}

static void expect_got(struct cluster *c, const struct waiting *waiting, const char *element) {
    char what[100];
    snprintf(what, sizeof what, "it gets \"%s\", and not \"%s\"", element, waiting->got);
    cluster_expect_true(c, strcmp(waiting->got, element) == 0, what);
}

/* Three wait at nodes of which two are no homes. Each element that comes wakes one of them, who has
 * waited longest, and each of them asks once. */
void scenario_elements_wake_the_oldest(struct cluster *c) {
    char key[32];
    prepare(c, key);
    struct waiting first = begin(c, 4, key), second = begin(c, 1, key), third = begin(c, 5, key);
    uint64_t told = world_filled(cluster_world(c), 0) + world_filled(cluster_world(c), 4);
    shown_run(c, 5, key, "RPUSH $k a");
    cluster_elapse_ms(c, 10);
    cluster_expect_true(
        c, told == world_filled(cluster_world(c), 0) + world_filled(cluster_world(c), 4),
        "the others hear nothing");
    cluster_expect_true(c, await(c, &first, key) == 1, "one word is enough");
    expect_got(c, &first, "a");
    shown_run(c, 2, key, "RPUSH $k b c"); /* who takes the one wakes the other for the next */
    cluster_expect_true(c, await(c, &second, key) == 1, "the second asks once");
    cluster_expect_true(c, await(c, &third, key) == 1, "and so does the third");
    expect_got(c, &second, "b");
    expect_got(c, &third, "c");
}

/* The word is lost; it comes twice; it comes when the element has been taken. Nobody waits for ever
 * beside an element, and none is handed out twice. */
void scenario_words_of_elements_get_lost(struct cluster *c) {
    char key[32];
    prepare(c, key);
    struct waiting waiting = begin(c, 4, key);
    cluster_lose(c, 1, 4, WIRE_FILLED, 1);
    shown_run(c, 5, key, "RPUSH $k a");
    cluster_expect_true(c, await(c, &waiting, key) == 1, "it looks for itself");
    expect_got(c, &waiting, "a");
    waiting = begin(c, 4, key);
    struct waiting other = begin(c, 5, key);
    world_network_conf(cluster_world(c))->duplicate_ppm = 1000000;
    shown_run(c, 1, key, "RPUSH $k b");
    cluster_elapse_ms(c, 20);
    world_network_conf(cluster_world(c))->duplicate_ppm = 0;
    (void)await(c, &waiting, key);
    expect_got(c, &waiting, "b");
    waiting = (struct waiting){.node = 4, .since_us = world_now_us(cluster_world(c))};
    cluster_keep(c, 1, 5, WIRE_FILLED, 1);
    shown_run(c, 1, key, "RPUSH $k c");
    cluster_elapse_ms(c, 10);
    (void)await(c, &waiting, key); /* it has just come, and takes it */
    expect_got(c, &waiting, "c");
    cluster_release(c);
    shown_run(c, 1, key, "RPUSH $k d");
    (void)await(c, &other, key);
    expect_got(c, &other, "d");
}

/* The home that knew who waits dies. The next one learns it from who looks. */
void scenario_who_knew_the_waiting_dies(struct cluster *c) {
    char key[32];
    prepare(c, key);
    struct waiting waiting = begin(c, 4, key);
    cluster_crash(c, 1);
    cluster_elapse_ms(c, 10);
    shown_run(c, 5, key, "RPUSH $k a");
    cluster_expect_true(c, await(c, &waiting, key) <= 2, "it looks for itself");
    expect_got(c, &waiting, "a");
    waiting = begin(c, 4, key);
    shown_run(c, 5, key, "RPUSH $k b");
    cluster_elapse_ms(c, 10);
    cluster_expect_true(c, world_filled(cluster_world(c), 3) > waiting.told,
                        "now the next home tells it");
    (void)await(c, &waiting, key);
    expect_got(c, &waiting, "b");
    cluster_restart(c, 1);
    cluster_await_up(c, 1);
}
