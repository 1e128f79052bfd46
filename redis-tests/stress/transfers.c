/* Money that moves between accounts of four types: by MULTI, by a script, and by WATCH with the new
 * balances computed at the client. An audit, in a transaction or a script, always finds the same
 * total. So each of them is atomic, and WATCH misses no change. */
#include <stdio.h>

#include "redis-tests/stress/worker.h"

#define TOTAL 4000
#define KEYS "money:string money:hash money:zset money:json"

enum { BY_MULTI, BY_SCRIPT, BY_WATCH, VARIANTS };

/* `add` and `set` lack the amount, which in ZINCRBY and ZADD is not the last argument. */
static const struct account {
    const char *get, *add, *set, *rest;
} accounts[] = {
    {"GET money:string", "INCRBY money:string", "SET money:string", ""},
    {"HGET money:hash n", "HINCRBY money:hash n", "HSET money:hash n", ""},
    {"ZSCORE money:zset n", "ZINCRBY money:zset", "ZADD money:zset", "n"},
    {"JSON.GET money:json $.n", "JSON.NUMINCRBY money:json $.n", "JSON.SET money:json $.n", ""},
};
#define ACCOUNTS (sizeof accounts / sizeof accounts[0])

static const char *const audits[] = {
    "MULTI\nGET money:string\nHGET money:hash n\nZSCORE money:zset n\nJSON.GET money:json "
    "$.n\nEXEC",
    "EVAL_RO \"return {redis.call('GET', KEYS[1]), redis.call('HGET', KEYS[2], 'n'), "
    "redis.call('ZSCORE', KEYS[3], 'n'), redis.call('JSON.GET', KEYS[4], '$.n')}\" 4 " KEYS,
};

struct transfer {
    const struct account *from, *to;
    long amount;
};

static void judge_audit(struct worker *worker) {
    const struct resp_value *reply = worker->connection.reply;
    long total = 0;
    for (uint32_t i = 0; i < reply->count; i++) {
        total += connection_number(resp_value_child(reply, i));
    }
    worker_demand(worker, total == TOTAL, "the balances %s do not add up to %d",
                  worker->connection.text, TOTAL);
}

/* True if the transaction has run. */
static bool execute(struct worker *worker, const char *lines) {
    return worker_call(worker, lines, 0) == OUTCOME_DONE &&
           worker->connection.reply->type == RESP_ARRAY;
}

static bool move_by_multi(struct worker *worker, struct transfer t) {
    char lines[256];
    snprintf(lines, sizeof lines, "MULTI\n%s %ld %s\n%s %ld %s\nEXEC", t.from->add, -t.amount,
             t.from->rest, t.to->add, t.amount, t.to->rest);
    return execute(worker, lines);
}

/* The script's arguments are two commands, with a semicolon behind each. */
static bool move_by_script(struct worker *worker, struct transfer t) {
    char line[512];
    snprintf(line, sizeof line,
             "EVAL \"local from = 1 for i, word in ipairs(ARGV) do if word == ';' then "
             "redis.call(unpack(ARGV, from, i - 1)) from = i + 1 end end\" 4 " KEYS
             " %s %ld %s ; %s %ld %s ;",
             t.from->add, -t.amount, t.from->rest, t.to->add, t.amount, t.to->rest);
    return worker_call(worker, line, 0) == OUTCOME_DONE;
}

static bool read_balance(struct worker *worker, const struct account *account, long *balance) {
    if (worker_call(worker, account->get, 0) != OUTCOME_DONE) {
        return false;
    }
    *balance = worker_number(worker);
    return true;
}

static bool move_by_watch(struct worker *worker, struct transfer t) {
    long from = 0;
    long to = 0;
    char lines[256];
    if (worker_call(worker, "WATCH " KEYS, 0) != OUTCOME_DONE ||
        !read_balance(worker, t.from, &from) || !read_balance(worker, t.to, &to)) {
        worker_call(worker, "UNWATCH", 0);
        return false;
    }
    snprintf(lines, sizeof lines, "MULTI\n%s %ld %s\n%s %ld %s\nEXEC", t.from->set, from - t.amount,
             t.from->rest, t.to->set, to + t.amount, t.to->rest);
    return execute(worker, lines);
}

static bool step(struct worker *worker, int variant) {
    static bool (*const moves[VARIANTS])(struct worker *, struct transfer) = {
        [BY_MULTI] = move_by_multi, [BY_SCRIPT] = move_by_script, [BY_WATCH] = move_by_watch};
    const uint64_t from = prng_below(&worker->prng, ACCOUNTS);
    const uint64_t to = (from + 1 + prng_below(&worker->prng, ACCOUNTS - 1)) % ACCOUNTS;
    const long amount = 1 + (long)prng_below(&worker->prng, 100);
    if (!moves[variant](worker, (struct transfer){&accounts[from], &accounts[to], amount}) ||
        worker_call(worker, audits[prng_below(&worker->prng, 2)], 0) != OUTCOME_DONE) {
        return false;
    }
    judge_audit(worker);
    return true;
}

static void finish(struct worker *worker, int variant) {
    if (worker_insist(worker, audits[variant % 2], 0)) {
        judge_audit(worker);
    }
}

const struct workload transfers_workload = {
    .name = "transfers",
    .workers = 4,
    .variants = VARIANTS,
    .setup = "SET money:string 1000\nHSET money:hash n 1000\nZADD money:zset 1000 n\n"
             "JSON.SET money:json $ '{\"n\":1000}'",
    .step = step,
    .finish = finish,
};
