/* See pair_runs.h. */
#include "tests/cluster/pair_runs.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "sim/checks/model.h"
#include "sim/scenarios/regions/region_stage.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

#define TTL_MS 100000 /* of the examples that give no absolute time */
#define LATER_MS INT64_C(4102444800000)
#define PAIRS_AT_ONCE 128
#define PAIRS_PER_CLUSTER 1024 /* a simulated world keeps all requests */
#define MODEL_KEYS 5           /* K, and each side's S and T */

/* ---- from an example to commands ------------------------------------------------------------- */

/* What the words and signs of an example stand for. */
struct names {
    const struct example_type *type;
    size_t number; /* of the pair */
    unsigned side;
    uint64_t soon_ms;
};

static void append_word(const struct names *names, struct resp_slice word, struct buf *out) {
    if (resp_slice_equal(word, resp_slice_text("K"))) {
        mem_printf(out, "{%zu}K", names->number);
    } else if (word.len == 1 && (word.data[0] == 'S' || word.data[0] == 'T')) {
        mem_printf(out, "{%zu}%c%u", names->number, word.data[0], names->side);
    } else if (resp_slice_equal(word, resp_slice_text("SOON"))) {
        mem_printf(out, "%" PRIu64, names->soon_ms);
    } else if (resp_slice_equal(word, resp_slice_text("LATER"))) {
        mem_printf(out, "%" PRId64, LATER_MS);
    } else {
        static const char signs[] = "@#%";
        for (size_t i = 0; i < word.len; i++) {
            const char *sign = strchr(signs, word.data[i]);
            const char *meanings = names->side == 0 ? "a12" : "b21";
            mem_append(out, sign != NULL ? meanings + (sign - signs) : (const char *)word.data + i,
                       1);
        }
    }
}

/* Appends the commands of `text`, each as a string with its terminating zero. */
static void append_commands(const struct names *names, const char *text, struct buf *out) {
    while (*text != 0) {
        const struct resp_slice word = {(const uint8_t *)text, strcspn(text, " ;")};
        text += word.len;
        if (resp_slice_equal(word, resp_slice_text("CLEAR"))) {
            append_commands(names, names->type->removal != NULL ? names->type->removal : "DEL K",
                            out);
        } else {
            append_word(names, word, out);
            mem_append(out, *text == ' ' ? " " : "", 1);
        }
        text += strspn(text, " ;");
    }
}

static bool has_source(const char *write) {
    const size_t len = strlen(write);
    return strstr(write, " S ") != NULL || strcmp(write + len - 2, " S") == 0;
}

static void append_start(const struct pair *pair, struct names names, struct buf *out) {
    if (pair->start != START_ABSENT)
        append_commands(&names, pair->type->creation, out);
    if (pair->start == START_EXPIRING)
        append_commands(&names, "PEXPIREAT K SOON", out);
    for (names.side = 0; names.side < 2; names.side++)
        if (has_source(pair->writes[names.side]->write))
            append_commands(&names, pair->type->source, out);
}

static void append_reads(const struct names *names, struct buf *out) {
    append_commands(names, names->type->reads, out);
    append_commands(names, "PEXPIRETIME K", out);
}

/* The command at `*at` of those that append_commands has made, or NULL. Moves behind it. */
static const char *next_command(const struct buf *commands, size_t *at) {
    if (*at == buf_len(commands))
        return NULL;
    const char *command = (const char *)buf_data(commands) + *at;
    *at += strlen(command) + 1;
    return command;
}

/* The name of a key has the number of its pair. */
static struct resp_slice without_number(struct resp_slice word) {
    const bool is_key = word.len > 2 && memcmp(word.data + word.len - 2, "}K", 2) == 0;
    return is_key ? resp_slice_text("K") : word;
}

/* Times are named, since relative ones depend on when they were given. Of an error only its code
 * is shown, since the rest may have the key. */
static void append_reply(const char *command, const struct blob *reply, struct buf *out) {
    struct resp_words words = {0};
    reply_words(reply, &words);
    for (size_t i = 0; i < words.count; i++) {
        const struct resp_slice word = without_number(words.items[i]);
        const int64_t ms = strstr(command, "EXPIRETIME") != NULL ? reply_number(word) : 0;
        if (ms > 0 || word.data == NULL)
            mem_printf(out, "%s", ms == 0 ? "(nil)" : ms == LATER_MS ? "LATER" : "SOON");
        for (size_t k = 0; ms <= 0 && k < word.len; k++) {
            const uint8_t byte = word.data[k];
            if (byte == ' ' && reply->bytes[0] == '-')
                break;
            if (byte >= ' ' && byte <= '~')
                mem_append(out, &byte, 1);
            else
                mem_printf(out, "\\%o", byte);
        }
        mem_append(out, " ", 1);
    }
    resp_words_free(&words);
}

/* ---- on one server --------------------------------------------------------------------------- */

struct server {
    struct commands *commands;
    struct model_key keys[MODEL_KEYS]; /* without names */
    uint64_t tag;
};

/* The keys of pair 0 are {0}K, {0}S0, {0}S1, {0}T0 and {0}T1. */
static size_t key_index(struct resp_slice name) {
    const uint8_t *last = name.data + name.len - 1;
    return *last == 'K' ? 0 : 1 + 2 * (last[-1] == 'T') + (*last == '1');
}

/* Returns the reply, a new blob. `expired`: as in model_run. */
static struct blob *serve(struct server *server, const char *command, uint64_t expired) {
    struct op op = {.tag = ++server->tag, .command = mem_blob(command, strlen(command))};
    struct model_key keys[MODEL_KEYS];
    size_t count = 0;
    uint64_t digest = 0;
    commands_prepare_transaction(server->commands, &op);
    for (size_t at = 0; history_next_key(&op, &at, &keys[count].name); count++)
        keys[count].state = server->keys[key_index(keys[count].name)].state;
    struct blob *reply =
        model_run(server->commands, &op, keys, count, MODEL_ANY_TIME, expired, &digest);
    for (size_t i = 0; i < count; i++)
        server->keys[key_index(keys[i].name)].state = keys[i].state;
    struct blob *const made[] = {op.command, op.key, op.others, op.order, op.value};
    for (size_t i = 0; i < sizeof made / sizeof *made; i++)
        blob_unref(made[i]);
    return reply;
}

/* Appends the replies to `replies`, unless that is NULL. False: one is an error. */
static bool serve_all(struct server *server, const struct buf *commands, struct buf *replies) {
    bool is_fine = true;
    const char *command = NULL;
    for (size_t at = 0; (command = next_command(commands, &at)) != NULL;) {
        struct blob *reply = serve(server, command, 0);
        is_fine &= reply->bytes[0] != '-';
        if (replies != NULL)
            append_reply(command, reply, replies);
        blob_unref(reply);
    }
    return is_fine;
}

/* The model has no clock. Only the key and its field f are ever given an expiry. */
static void pass_soon(struct server *server) {
    static const char *const questions[] = {"PEXPIRETIME {0}K", "HPEXPIRETIME {0}K FIELDS 1 f"};
    struct resp_words words = {0};
    uint64_t expired = 0;
    for (unsigned i = 0, bit = 0;
         i < 2 && model_count_expiring(&server->keys[0], 1, MODEL_ANY_TIME) > bit; i++) {
        struct blob *reply = serve(server, questions[i], 0);
        reply_words(reply, &words);
        const int64_t ms = reply_number(words.items[0]);
        if (ms > 0)
            expired |= (uint64_t)(ms != LATER_MS) << bit++;
        blob_unref(reply);
    }
    resp_words_free(&words);
    if (expired != 0)
        blob_unref(serve(server, "EXISTS {0}K", expired));
}

void pair_outcome_free(struct pair_outcome *outcome) {
    buf_free(&outcome->result);
    buf_free(&outcome->replies[0]);
    buf_free(&outcome->replies[1]);
}

bool pair_run_in_order(struct commands *commands, const struct pair *pair,
                       const struct pair_step *steps, struct pair_outcome *outcome) {
    struct buf *result = &outcome->result;
    struct server server = {.commands = commands};
    struct names names = {.type = pair->type, .soon_ms = TTL_MS};
    struct buf lines = {0};
    append_start(pair, names, &lines);
    bool is_fine = serve_all(&server, &lines, NULL);
    pair_outcome_free(outcome);
    for (; steps->write != NULL; steps++) {
        names.side = steps->side;
        buf_truncate(&lines, 0);
        append_commands(&names, steps->write, &lines);
        is_fine &= serve_all(&server, &lines, &outcome->replies[steps->side]);
    }
    buf_truncate(&lines, 0);
    append_reads(&names, &lines);
    (void)serve_all(&server, &lines, result);
    mem_printf(result, "then ");
    pass_soon(&server);
    (void)serve_all(&server, &lines, result);
    for (size_t i = 0; i < MODEL_KEYS; i++)
        blob_unref(server.keys[i].state);
    buf_free(&lines);
    return is_fine;
}

/* ---- in a cluster ---------------------------------------------------------------------------- */

struct run {
    struct cluster *cluster;
    unsigned nodes; /* the first half of them is the first side */
    const struct pair *pairs;
    size_t count;
    uint64_t soon_ms;
};

enum phase { PHASE_START, PHASE_WRITE, PHASE_READ };

/* A client that sends the commands of one pair, one after the other. */
struct session {
    struct buf commands;
    size_t at;
    const char *command; /* that is under way; NULL: none is left */
    struct op *op;
};

static struct session begin_session(const struct run *run, enum phase phase, unsigned side,
                                    size_t number) {
    const struct pair *pair = &run->pairs[number];
    const struct names names = {pair->type, number, side, run->soon_ms};
    struct session session = {0};
    if (phase == PHASE_START)
        append_start(pair, names, &session.commands);
    else if (phase == PHASE_WRITE)
        append_commands(&names, pair->writes[side]->write, &session.commands);
    else
        append_reads(&names, &session.commands);
    return session;
}

/* Sends the next command of each session, and waits for all. False: none had one. */
static bool advance(const struct run *run, unsigned node, struct session *sessions, size_t count,
                    struct buf *replies) {
    bool has_sent = false;
    for (struct session *at = sessions; at < sessions + count; at++)
        if ((at->command = next_command(&at->commands, &at->at)) != NULL)
            at->op = cluster_command_later(run->cluster, node, "%s", at->command);
    for (size_t i = 0; i < count; i++) {
        if (sessions[i].command == NULL)
            continue;
        has_sent = true;
        cluster_expect_outcome(run->cluster, sessions[i].op, RD_OK);
        if (replies != NULL)
            append_reply(sessions[i].command, sessions[i].op->result, &replies[i]);
    }
    return has_sent;
}

/* `replies`: one for each pair, or NULL. */
static void run_phase(const struct run *run, enum phase phase, unsigned side, struct buf *replies) {
    struct session sessions[PAIRS_AT_ONCE];
    for (size_t first = 0; first < run->count; first += PAIRS_AT_ONCE) {
        const size_t count = least(run->count - first, PAIRS_AT_ONCE);
        for (size_t i = 0; i < count; i++)
            sessions[i] = begin_session(run, phase, side, first + i);
        while (advance(run, side == 0 ? 1 : run->nodes, sessions, count,
                       replies != NULL ? replies + first : NULL)) {
        }
        for (size_t i = 0; i < count; i++)
            buf_free(&sessions[i].commands);
    }
}

static void write_apart(const struct run *run, struct pair_outcome *outcomes) {
    regions_cut(run->cluster, run->nodes / 2, false);
    for (unsigned side = 0; side < 2; side++) {
        struct buf *replies = mem_zero(run->count * sizeof *replies);
        cluster_elapse_ms(run->cluster, 2000); /* longer than a command may be stamped early */
        run_phase(run, PHASE_WRITE, side, replies);
        for (size_t i = 0; i < run->count; i++)
            outcomes[i].replies[side] = replies[i];
        free(replies);
    }
}

/* Each write is one command. Its key decides whether one of the two nodes is the owner. */
static void write_at_once(const struct run *run, struct pair_outcome *outcomes) {
    for (size_t i = 0; i < run->count; i++) {
        struct session sides[2];
        for (unsigned side = 0; side < 2; side++) {
            struct session *at = &sides[side];
            *at = begin_session(run, PHASE_WRITE, side, i);
            at->command = next_command(&at->commands, &at->at);
            at->op = cluster_command_later(run->cluster, 1 + side, "%s", at->command);
            cluster_elapse_ms(run->cluster, i % 2);
        }
        for (unsigned side = 0; side < 2; side++) {
            cluster_expect_outcome(run->cluster, sides[side].op, RD_OK);
            append_reply(sides[side].command, sides[side].op->result, &outcomes[i].replies[side]);
            buf_free(&sides[side].commands);
        }
    }
}

static void read_both_sides(const struct run *run, struct pair_outcome *outcomes) {
    struct buf *read = mem_zero(2 * run->count * sizeof *read);
    run_phase(run, PHASE_READ, 0, read);
    run_phase(run, PHASE_READ, 1, read + run->count);
    for (size_t i = 0; i < run->count; i++) {
        const struct resp_slice one = resp_slice_of(&read[i]);
        const struct resp_slice other = resp_slice_of(&read[run->count + i]);
        mem_append(&outcomes[i].result, one.data, one.len);
        if (!resp_slice_equal(one, other))
            mem_printf(&outcomes[i].result, "but on the other side %.*s", (int)other.len,
                       other.data);
        buf_free(&read[i]);
        buf_free(&read[run->count + i]);
    }
    free(read);
}

static void begin_cluster(enum pair_cut cut, struct run *run) {
    struct world_conf conf = regions_conf(1, 1, 0);
    conf.node.tree_node_entries = 0;
    if (cut != BETWEEN_REGIONS)
        cluster_conf(&conf, cut == NO_CUT ? 3 : 4);
    conf.node.partitions = 8;
    conf.node.trace = false;
    conf.check_every = 0;
    run->nodes = conf.nodes;
    run->cluster = regions_begin(&conf, conf.nodes);
    world_trace(cluster_world(run->cluster))->listener = NULL;
    run->soon_ms = shown_wall_ms(run->cluster) + TTL_MS;
}

static void run_cluster(enum pair_cut cut, struct run run, struct pair_outcome *outcomes) {
    begin_cluster(cut, &run);
    struct cluster *c = run.cluster;
    run_phase(&run, PHASE_START, 0, NULL);
    cluster_elapse_ms(c, 1000);
    if (cut == NO_CUT)
        write_at_once(&run, outcomes);
    else
        write_apart(&run, outcomes);
    const uint64_t last_expiry_ms = shown_wall_ms(c) + TTL_MS;
    regions_heal(c);
    (void)cluster_repair(c);
    cluster_elapse_ms(c, 5000);
    read_both_sides(&run, outcomes);
    cluster_expect_true(c, shown_wall_ms(c) < run.soon_ms, "all is read before it expires");
    cluster_elapse_ms(c, last_expiry_ms + 1000 - shown_wall_ms(c));
    for (size_t i = 0; i < run.count; i++)
        mem_printf(&outcomes[i].result, "then ");
    read_both_sides(&run, outcomes);
    cluster_stop(&c);
}

void pair_run_apart(enum pair_cut cut, const struct pair *pairs, size_t count,
                    struct pair_outcome *outcomes) {
    for (size_t first = 0; first < count; first += PAIRS_PER_CLUSTER) {
        const struct run run = {.pairs = pairs + first,
                                .count = least(count - first, PAIRS_PER_CLUSTER)};
        run_cluster(cut, run, outcomes + first);
    }
}
