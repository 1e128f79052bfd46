/* The clerks of a bank. See bank.h. */
#include "redis-tests/lib/bank.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/proc.h"

#define CLERKS 8
#define ACCOUNTS 4
#define MOST (1 << 20) /* of rounds, and so of ids and jobs */
#define PATIENCE_S 1   /* for one reply */

#define RELEASE "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end"
#define TRANSFER "redis.call('DECRBY', KEYS[1], ARGV[1]) redis.call('INCRBY', KEYS[2], ARGV[1])"

enum job { JOB_UNKNOWN, JOB_REFUSED, JOB_ADDED };

struct clerk {
    struct bank *bank;
    pthread_t thread;
    size_t node;
    redisContext *redis;
    redisReply *reply; /* the last one; owned */
    atomic_long token; /* with which it asks for the lock, or holds it; 0: neither */
};

struct bank {
    const struct shop_address *nodes;
    size_t count;
    int database;
    struct clerk clerks[CLERKS];
    atomic_bool stops;
    atomic_long rounds, succeeded, failed, wrong;
    atomic_long highest_id, holders, locks;
    atomic_uchar ids[MOST], jobs[MOST], taken[MOST]; /* given; enum job; taken by a clerk */
};

static void demand(struct bank *bank, bool is_right, const char *wrong, long long number) {
    if (!is_right && bank->wrong++ < 10) {
        fprintf(stderr, "bank: %s: %lld\n", wrong, number);
    }
}

/* ---- commands -------------------------------------------------------------------------------- */

static bool connect_clerk(struct clerk *clerk) {
    const struct shop_address *at = &clerk->bank->nodes[clerk->node];
    const struct timeval patience = {.tv_sec = PATIENCE_S};
    clerk->redis = redisConnectWithTimeout(at->host, at->port, patience);
    redisReply *reply = clerk->redis != NULL && clerk->redis->err == 0 &&
                                redisSetTimeout(clerk->redis, patience) == REDIS_OK
                            ? redisCommand(clerk->redis, "SELECT %d", clerk->bank->database)
                            : NULL;
    const bool is_selected = reply != NULL && reply->type == REDIS_REPLY_STATUS;
    freeReplyObject(reply);
    return is_selected;
}

static void hang_up(struct clerk *clerk) {
    redisFree(clerk->redis);
    clerk->redis = NULL;
}

/* False: it has failed. Either way clerk->reply is the reply, or NULL. */
static bool call(struct clerk *clerk, const char *format, ...) {
    freeReplyObject(clerk->reply);
    clerk->reply = NULL;
    if (clerk->redis != NULL || connect_clerk(clerk)) {
        va_list args;
        va_start(args, format);
        clerk->reply = redisvCommand(clerk->redis, format, args);
        va_end(args);
    }
    if (clerk->reply != NULL && clerk->reply->type != REDIS_REPLY_ERROR) {
        clerk->bank->succeeded++;
        return true;
    }
    clerk->bank->failed++;
    hang_up(clerk);
    proc_sleep_ms(1);
    clerk->node = (clerk->node + 1) % clerk->bank->count;
    return false;
}

/* Nil counts as 0. */
static long number_of(const redisReply *reply) {
    return reply->str != NULL ? strtol(reply->str, NULL, 10) : (long)reply->integer;
}

/* ---- the work -------------------------------------------------------------------------------- */

static void note_id(struct bank *bank, long id, long known) {
    demand(bank, id >= known, "the counter has gone back to", id);
    while (known < id && !atomic_compare_exchange_weak(&bank->highest_id, &known, id)) {
    }
}

static void read_id(struct clerk *clerk) {
    const long known = clerk->bank->highest_id;
    if (call(clerk, "GET id")) {
        note_id(clerk->bank, number_of(clerk->reply), known);
    }
}

static void draw_id(struct clerk *clerk) {
    struct bank *bank = clerk->bank;
    const long known = bank->highest_id;
    if (call(clerk, "INCR id")) {
        const long id = number_of(clerk->reply);
        note_id(bank, id, known);
        demand(bank, id > known && id < MOST && bank->ids[id]++ == 0, "an id was given twice", id);
    }
}

static bool is_in_use(const struct bank *bank, long token) {
    for (size_t i = 0; i < CLERKS; i++) {
        if (bank->clerks[i].token == token) {
            return true;
        }
    }
    return false;
}

/* A clerk that got no answer may have the lock without knowing. Any other one then releases it. */
static void take_lock(struct clerk *clerk, long token) {
    struct bank *bank = clerk->bank;
    clerk->token = token;
    const bool is_answered = call(clerk, "SET lock %ld NX GET", token);
    if (is_answered && clerk->reply->type == REDIS_REPLY_NIL) {
        demand(bank, ++bank->holders == 1, "the lock has a second holder", token);
        bank->locks++;
        read_id(clerk);
        bank->holders--;
    } else if (is_answered) {
        token = number_of(clerk->reply);
    }
    clerk->token = 0;
    if (!is_in_use(bank, token)) {
        (void)call(clerk, "EVAL %s 1 lock %ld", RELEASE, token);
    }
}

/* Writes absolute amounts, so that a WATCH that misses a change spoils the total. */
static void transfer_watching(struct clerk *clerk, long from, long to) {
    if (!call(clerk, "WATCH account%ld account%ld", from, to) ||
        !call(clerk, "MGET account%ld account%ld", from, to)) {
        return;
    }
    const long left = number_of(clerk->reply->element[0]) - 3;
    const long right = number_of(clerk->reply->element[1]) + 3;
    (void)(call(clerk, "MULTI") && call(clerk, "SET account%ld %ld", from, left) &&
           call(clerk, "SET account%ld %ld", to, right) && call(clerk, "EXEC"));
}

static bool check_total(struct clerk *clerk) {
    long total = 0;
    if (!call(clerk, "MGET account0 account1 account2 account3")) {
        return false;
    }
    for (size_t i = 0; i < clerk->reply->elements; i++) {
        total += number_of(clerk->reply->element[i]);
    }
    demand(clerk->bank, total == 0, "the accounts have a total of", total);
    return true;
}

static void move_money(struct clerk *clerk, long round) {
    const long from = round / 2 % ACCOUNTS, to = (from + 1 + round % 3) % ACCOUNTS;
    if (round % 2 == 0) {
        (void)call(clerk, "EVAL %s 2 account%ld account%ld 7", TRANSFER, from, to);
    } else {
        transfer_watching(clerk, from, to);
    }
    (void)check_total(clerk);
}

static void pass_job(struct clerk *clerk, long job) {
    struct bank *bank = clerk->bank;
    if (call(clerk, "RPUSH jobs %ld", job)) {
        bank->jobs[job] = JOB_ADDED;
    } else if (clerk->reply != NULL && strncmp(clerk->reply->str, "NOQUORUM", 8) == 0) {
        bank->jobs[job] = JOB_REFUSED;
    }
    if (call(clerk, job % 2 == 0 ? "LMOVE jobs done LEFT RIGHT" : "BRPOPLPUSH jobs done 0.05") &&
        clerk->reply->type == REDIS_REPLY_STRING) {
        const long got = number_of(clerk->reply);
        demand(bank, got > 0 && got < MOST && bank->taken[got]++ == 0, "a job was taken twice",
               got);
    }
}

static void *work(void *arg) {
    struct clerk *clerk = arg;
    struct bank *bank = clerk->bank;
    for (long round = ++bank->rounds; round < MOST && !bank->stops; round = ++bank->rounds) {
        draw_id(clerk);
        take_lock(clerk, round);
        move_money(clerk, round);
        pass_job(clerk, round);
        read_id(clerk);
        if (round % 8 == 0) { /* so that nodes which have come back get clients again */
            hang_up(clerk);
            clerk->node = (size_t)round / 8 % bank->count;
        }
        proc_sleep_ms(2);
    }
    return NULL;
}

/* ---- the test's side ------------------------------------------------------------------------- */

struct bank *bank_open(const struct shop_address *nodes, size_t count, int database) {
    struct bank *bank = calloc(1, sizeof *bank);
    ck_assert(bank != NULL);
    bank->nodes = nodes;
    bank->count = count;
    bank->database = database;
    for (size_t i = 0; i < CLERKS; i++) {
        struct clerk *clerk = &bank->clerks[i];
        clerk->bank = bank;
        clerk->node = i % count;
        ck_assert_int_eq(pthread_create(&clerk->thread, NULL, work, clerk), 0);
    }
    return bank;
}

void bank_wait(struct bank *bank, long commands) {
    const long goal = bank->succeeded + commands, locks = bank->locks;
    WAIT_FOR(bank->wrong > 0 || (bank->succeeded >= goal && bank->locks > locks));
    ck_assert_int_eq(bank->wrong, 0);
}

static void check_jobs(struct bank *bank, const redisReply *lists) {
    enum { WAITING = 1, DONE = 2 };
    uint8_t *found = calloc(MOST, 1);
    ck_assert(found != NULL);
    for (size_t list = 0; list < 2; list++) {
        for (size_t i = 0; i < lists->element[list]->elements; i++) {
            const long job = number_of(lists->element[list]->element[i]) % MOST;
            demand(bank, found[job] == 0, "a job is there twice", job);
            found[job] = list == 0 ? WAITING : DONE;
        }
    }
    for (long job = 1; job < MOST; job++) {
        demand(bank, bank->jobs[job] != JOB_ADDED || found[job] != 0, "a job is lost", job);
        demand(bank, bank->jobs[job] != JOB_REFUSED || found[job] == 0, "a refused job exists",
               job);
        demand(bank, bank->taken[job] == 0 || found[job] == DONE, "a job has come back", job);
    }
    free(found);
}

static void audit(struct bank *bank, size_t node) {
    struct clerk clerk = {.bank = bank, .node = node};
    WAIT_FOR(check_total(&clerk));
    read_id(&clerk);
    WAIT_FOR(call(&clerk, "EVAL %s 2 jobs done",
                  "return {redis.call('LRANGE', KEYS[1], 0, -1), "
                  "redis.call('LRANGE', KEYS[2], 0, -1)}"));
    check_jobs(bank, clerk.reply);
    freeReplyObject(clerk.reply);
    hang_up(&clerk);
}

void bank_close(struct bank **handle) {
    struct bank *bank = *handle;
    bank->stops = true;
    for (size_t i = 0; i < CLERKS; i++) {
        ck_assert_int_eq(pthread_join(bank->clerks[i].thread, NULL), 0);
        freeReplyObject(bank->clerks[i].reply);
        hang_up(&bank->clerks[i]);
    }
    for (size_t node = 0; node < bank->count; node++) {
        audit(bank, node);
    }
    fprintf(stderr, "bank: %ld commands succeeded, %ld failed; %ld ids, %ld locks\n",
            (long)bank->succeeded, (long)bank->failed, (long)bank->highest_id, (long)bank->locks);
    ck_assert_int_eq(bank->wrong, 0);
    free(bank);
    *handle = NULL;
}
