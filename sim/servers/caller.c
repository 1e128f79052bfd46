/* See caller.h. */
#include "sim/servers/caller.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "sim/servers/kernel/tcp.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

enum { READ_BYTES = 16384, TRACED_BYTES = 120 };

struct caller caller_at(struct site *site, int node, uint64_t patience_us) {
    return (struct caller){.site = site,
                           .host = SITE_NEAR_HOST,
                           .node = node,
                           .port = SITE_STANDALONE_PORT,
                           .patience_us = patience_us};
}

static void trace(const struct caller *caller, const char *verb, const void *text, size_t len) {
    kernel_trace(&caller->site->kernel, "c%llu %s n%d:%d  %.*s",
                 (unsigned long long)caller->connection, verb, caller->node, caller->port,
                 (int)least(len, TRACED_BYTES), len > 0 ? (const char *)text : "");
}

void caller_hang_up(struct caller *caller) {
    if (caller->socket != NULL) {
        trace(caller, "hangs up on", "", 0);
        tcp_close(&caller->site->kernel, caller->socket);
    }
    buf_free(&caller->in);
    buf_free(&caller->out);
    caller->socket = NULL;
    caller->connection = 0;
    caller->database = 0;
}

static bool give_up(struct caller *caller, enum site_event why) {
    site_count(caller->site, why);
    trace(caller, why == SITE_EVENT_CLOSED ? "is closed by" : "is tired of", "", 0);
    caller_hang_up(caller);
    return false;
}

static bool await(struct caller *caller, unsigned event) {
    struct kernel *kernel = &caller->site->kernel;
    while ((tcp_events(caller->socket) & event) == 0) {
        if (kernel->now_us >= caller->deadline_us) {
            return give_up(caller, SITE_EVENT_HANG_UP);
        }
        fiber_wait(kernel, caller->socket, caller->deadline_us);
    }
    return true;
}

/* ---- sending --------------------------------------------------------------------------------- */

static void add_line(struct caller *caller, const struct blob *line) {
    struct resp_words words = {0};
    trace(caller, "->", line->bytes, line->len);
    mem_must(resp_words_split(&words, line->bytes, line->len, SIZE_MAX));
    mem_printf(&caller->out, "*%zu\r\n", words.count);
    for (size_t i = 0; i < words.count; i++) {
        mem_printf(&caller->out, "$%zu\r\n", words.items[i].len);
        mem_append(&caller->out, words.items[i].data, words.items[i].len);
        mem_append(&caller->out, "\r\n", 2);
    }
    resp_words_free(&words);
}

void caller_add(struct caller *caller, const char *format, ...) {
    va_list args;
    va_start(args, format);
    struct blob *line = mem_format(format, args);
    va_end(args);
    add_line(caller, line);
    blob_unref(line);
}

bool caller_send(struct caller *caller, size_t kept_bytes) {
    struct kernel *kernel = &caller->site->kernel;
    const uint64_t despair_us = caller->site->despair_us;
    const bool despairs =
        caller->may_despair && despair_us >= kernel->now_us + SITE_LEAST_PATIENCE_US;
    caller->deadline_us = despairs ? despair_us : kernel->now_us + caller->patience_us;
    while (buf_len(&caller->out) > kept_bytes) {
        if (!await(caller, POLLOUT)) {
            return false;
        }
        const ssize_t sent = tcp_send(kernel, caller->socket, buf_data(&caller->out),
                                      buf_len(&caller->out) - kept_bytes);
        if (sent < 0) {
            return give_up(caller, SITE_EVENT_CLOSED);
        }
        buf_consume(&caller->out, (size_t)sent);
    }
    return true;
}

/* ---- receiving ------------------------------------------------------------------------------- */

/* The length of the first RESP2 reply in `in`; 0: it is not complete. */
static size_t measure_reply(const struct buf *in) {
    const char *bytes = (const char *)buf_data(in);
    size_t at = 0;
    for (long open = 1; open > 0; open--) {
        const char *end = at < buf_len(in) ? memchr(bytes + at, '\n', buf_len(in) - at) : NULL;
        if (end == NULL) {
            return 0;
        }
        const char kind = bytes[at];
        const long count = reply_number(
            (struct resp_slice){buf_data(in) + at + 1, (size_t)(end - bytes) - at - 2});
        at = (size_t)(end - bytes) + 1;
        at += kind == '$' && count >= 0 ? (size_t)count + 2 : 0;
        open += kind == '*' && count > 0 ? count : 0;
    }
    return at <= buf_len(in) ? at : 0;
}

static void trace_reply(const struct caller *caller, const struct blob *reply) {
    if (caller->site->kernel.traces) {
        struct buf text = {0};
        reply_text(reply, &text);
        trace(caller, "<-", buf_data(&text), buf_len(&text));
        buf_free(&text);
    }
}

struct blob *caller_receive(struct caller *caller) {
    size_t len = 0;
    while (caller->socket != NULL && (len = measure_reply(&caller->in)) == 0 &&
           await(caller, POLLIN)) {
        char bytes[READ_BYTES];
        const ssize_t got =
            tcp_receive(&caller->site->kernel, caller->socket, bytes, sizeof bytes, false);
        if (got > 0) {
            mem_append(&caller->in, bytes, (size_t)got);
        } else {
            (void)give_up(caller, SITE_EVENT_CLOSED);
        }
    }
    if (len == 0) {
        return NULL;
    }
    struct blob *reply = mem_blob(buf_data(&caller->in), len);
    buf_consume(&caller->in, len);
    site_count(caller->site, SITE_EVENT_REPLY);
    trace_reply(caller, reply);
    return reply;
}

enum caller_outcome caller_outcome(const struct caller *caller, const struct blob *reply) {
    static const char *const refusals[] = {"-NOQUORUM", "-CLUSTERDOWN", "-LOADING", "-REMOVED"};
    static const char nothing[] = "; nothing was written";
    if (reply == NULL) {
        return CALLER_UNKNOWN;
    }
    const struct resp_slice text = {reply->bytes, reply->len};
    enum caller_outcome outcome =
        resp_slice_begins(text, "-UNKNOWN") ? CALLER_UNKNOWN : CALLER_REPLIED;
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++) {
        outcome = resp_slice_begins(text, refusals[i]) ? CALLER_NOT_RUN : outcome;
    }
    if (outcome != CALLER_REPLIED && caller->port == SITE_STANDALONE_PORT &&
        !resp_slice_begins(text, "-LOADING")) {
        site_fail(caller->site,
                  "refused: in place of a wait, the standalone port of n%d gives '%.*s'",
                  caller->node, (int)text.len - 2, (const char *)text.data);
    }
    if (reply->bytes[0] == '-' && memmem(text.data, text.len, nothing, strlen(nothing)) != NULL) {
        outcome = CALLER_NOT_RUN;
    }
    if (outcome != CALLER_REPLIED) {
        site_count(caller->site, SITE_EVENT_ERROR);
    }
    return outcome;
}

/* ---- connections ----------------------------------------------------------------------------- */

static bool dial(struct caller *caller) {
    struct kernel *kernel = &caller->site->kernel;
    caller->connection = ++caller->site->connection_count;
    caller->socket = tcp_open(kernel, caller->host);
    caller->deadline_us = kernel->now_us + caller->patience_us;
    tcp_connect(kernel, caller->socket, caller->node, caller->port);
    return await(caller, POLLOUT) &&
           (caller->socket->error == 0 || give_up(caller, SITE_EVENT_CLOSED));
}

bool caller_connect(struct caller *caller, int database) {
    if (caller->socket == NULL && !dial(caller)) {
        return false;
    }
    if (caller->database == database) {
        return true;
    }
    caller_add(caller, "SELECT %d", database);
    struct blob *reply = caller_send(caller, 0) ? caller_receive(caller) : NULL;
    const bool is_selected = reply != NULL && reply_is(reply, "OK");
    blob_unref(reply);
    caller->database = database;
    if (!is_selected) {
        caller_hang_up(caller);
    }
    return is_selected;
}

static struct blob *ask_line(struct caller *caller, int database, const struct blob *line) {
    if (!caller_connect(caller, database)) {
        return NULL;
    }
    add_line(caller, line);
    return caller_send(caller, 0) ? caller_receive(caller) : NULL;
}

struct blob *caller_ask(struct caller *caller, const char *format, ...) {
    va_list args;
    va_start(args, format);
    struct blob *line = mem_format(format, args);
    va_end(args);
    struct blob *reply = ask_line(caller, caller->database, line);
    blob_unref(line);
    return reply;
}

struct blob *caller_insist(struct site *site, int node, int database, const char *format, ...) {
    const uint64_t end_us = site->kernel.now_us + 60 * SECOND;
    struct caller caller = caller_at(site, node, 10 * SECOND);
    va_list args;
    va_start(args, format);
    struct blob *line = mem_format(format, args);
    va_end(args);
    for (;; fiber_sleep(&site->kernel, 50 * MS)) {
        struct blob *reply = ask_line(&caller, database, line);
        caller_hang_up(&caller);
        if (reply != NULL && !reply_has_error(reply)) {
            blob_unref(line);
            return reply;
        }
        if (site->kernel.now_us > end_us) {
            site_fail(site, "not alive: '%.*s' at n%d still gets '%.*s'",
                      (int)least(line->len, TRACED_BYTES), (const char *)line->bytes, node,
                      reply != NULL ? (int)reply->len - 2 : 0,
                      reply != NULL ? (const char *)reply->bytes : "");
        }
        blob_unref(reply);
    }
}

/* ---- choosing a node ------------------------------------------------------------------------- */

/* Its node serves as the Sentinel. If that names no master, the caller stays there. */
static void go_to_master(struct caller *caller) {
    struct caller sentinel = caller_at(caller->site, caller->node, 300 * MS);
    struct blob *reply = caller_ask(&sentinel, "SENTINEL get-master-addr-by-name mymaster");
    caller_hang_up(&sentinel);
    if (reply != NULL && reply->bytes[0] == '*') {
        struct resp_words words = {0};
        reply_words(reply, &words);
        if (words.count == 2) {
            caller->node = words.items[0].data[words.items[0].len - 1] - '0';
            caller->port = (int)reply_number(words.items[1]);
        }
        resp_words_free(&words);
    }
    blob_unref(reply);
}

void caller_go_elsewhere(struct caller *caller) {
    caller_hang_up(caller);
    caller->node = site_draw_node(caller->site, caller->node);
    fiber_rest(&caller->site->kernel, 5 * MS, 15 * MS);
    if (caller->follows_sentinel) {
        go_to_master(caller);
    }
}

void caller_wander(struct caller *caller) {
    struct site *site = caller->site;
    const bool is_drawn = caller->favourite != site->favourite && site->favourite != 0;
    int node = caller->node;
    if (caller->follows_sentinel) {
        node = caller->master != site->master ? site->master : node;
    } else if (is_drawn && !kernel_chance(&site->kernel, 4)) {
        node = site->favourite;
    } else if (site->favourite == 0 && kernel_chance(&site->kernel, 30)) {
        node = site_draw_node(site, 0);
    }
    caller->favourite = site->favourite;
    caller->master = site->master;
    if (node != caller->node) {
        caller_hang_up(caller);
        caller->node = node;
    }
}
