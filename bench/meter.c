/* Runs commands on a cluster (rig.h), and counts what they cost it. bench/growth drives it.
 *
 * usage: meter DIR NODES [regions]
 *
 * An order on standard input is a line "NODE COMMANDS BYTES PAUSE_MS", and then so many bytes of
 * commands for that node. The answer is a line "NET DISK READS BYTES", and then the replies. The
 * counts are of all nodes, until they are quiet again: bytes between them, bytes to their journals,
 * and rows and tree nodes that were read, also from a cache. The pause comes first. */
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buf.h"
#include "bench/generator/replies.h"
#include "bench/rig.h"
#include "bench/stepped_clock.h"
#include "replication/collection/collection.h"
#include "server/driver.h"
#include "store/store.h"

#define QUIET_TURNS 3 /* in which nothing is sent or stored */
#define BUSY_TURNS 64 /* without a reply; then a background thread is probably at work */
#define STEP_US 500   /* of a turn that waits for timers */
#define READ_BYTES 65536
#define LOST_BYTES 4096 /* more than the greetings on links that were closed at the start */

/* ---- counting -------------------------------------------------------------------------------- */

typedef enum rd_err node_loader(struct btree_pager *pager, uint64_t number, struct blob **out);

/* Background threads read trees too. */
struct node_reads {
    _Atomic(node_loader *) load;
    atomic_uint_fast64_t count;
};

/* The function that is replaced here has no argument that could bring it. */
static struct node_reads *the_reads(void) {
    static struct node_reads reads;
    return &reads;
}

static enum rd_err load_counted(struct btree_pager *pager, uint64_t number, struct blob **out) {
    node_loader *load = the_reads()->load;
    the_reads()->count++;
    return load(pager, number, out);
}

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker's names */
void __real_collection_read(const struct collection *collection, const struct tree_access *access,
                            struct collection_reader *out);
void __wrap_collection_read(const struct collection *collection, const struct tree_access *access,
                            struct collection_reader *out);
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

void __wrap_collection_read(const struct collection *collection, const struct tree_access *access,
                            struct collection_reader *out) {
    __real_collection_read(collection, access, out);
    the_reads()->load = out->pagers[0].pager.load;
    for (size_t i = 0; i < COLLECTION_TREES; i++) {
        out->pagers[i].pager.load = load_counted;
    }
}

/* Signed, since a journal may be emptied. */
struct counts {
    long long net_bytes, disk_bytes, reads;
};

static struct counts count_all(const struct rig *rig) {
    struct counts counts = {.reads = (long long)the_reads()->count};
    for (size_t i = 0; i < rig->count; i++) {
        struct driver_stats driver;
        struct store_stats store;
        driver_stats(rig->servers[i]->driver, &driver);
        store_stats(rig->servers[i]->store, &store);
        counts.net_bytes += (long long)driver.bytes_out;
        counts.disk_bytes += (long long)store.journal_bytes;
        counts.reads += (long long)store.gets;
    }
    return counts;
}

/* ---- running --------------------------------------------------------------------------------- */

static void step(struct rig *rig) {
    stepped_clock_advance(STEP_US);
    rig_turn(rig);
}

/* True while a long message is in a socket, or a thread writes a commit. Both take real time, so
 * on a busy machine they would count for a later command. */
static bool is_under_way(const struct rig *rig) {
    long long unread_bytes = 0;
    bool is_committing = false;
    for (size_t i = 0; i < rig->count; i++) {
        struct driver_stats driver;
        driver_stats(rig->servers[i]->driver, &driver);
        unread_bytes += (long long)driver.bytes_out - (long long)driver.bytes_in;
        is_committing |= store_is_committing(rig->servers[i]->store);
    }
    return is_committing || unread_bytes > LOST_BYTES;
}

/* Returns the counts once the nodes are quiet. */
static struct counts settle(struct rig *rig) {
    struct counts last = count_all(rig);
    for (int quiet = 0; quiet < QUIET_TURNS;) {
        step(rig);
        while (is_under_way(rig)) {
            usleep(STEP_US / 10);
            rig_turn(rig);
        }
        const struct counts now = count_all(rig);
        const bool is_same = now.net_bytes == last.net_bytes && now.disk_bytes == last.disk_bytes;
        quiet = is_same ? quiet + 1 : 0;
        last = now;
    }
    return last;
}

/* Appends what has come; false: nothing has. */
static bool receive(int fd, struct buf *replies) {
    const size_t before = buf_len(replies);
    uint8_t bytes[READ_BYTES];
    ssize_t got;
    while ((got = recv(fd, bytes, sizeof bytes, MSG_DONTWAIT)) > 0) {
        if (buf_append(replies, bytes, (size_t)got) != RD_OK) {
            rig_die("out of memory");
        }
    }
    if (got == 0) {
        rig_die("a node has closed the connection");
    }
    return buf_len(replies) > before;
}

/* Moves `*at` behind the replies that are complete, and returns how many these are. */
static size_t pass_replies(const struct buf *replies, size_t *at) {
    for (size_t count = 0;; count++) {
        struct reply reply;
        const enum reply_kind kind =
            reply_read(buf_data(replies) + *at, buf_len(replies) - *at, &reply);
        if (kind == REPLY_BAD) {
            rig_die("a reply cannot be read");
        }
        if (kind == REPLY_INCOMPLETE) {
            return count;
        }
        *at += reply.bytes;
    }
}

static void exchange(struct rig *rig, struct resp_slice commands, size_t count,
                     struct buf *replies) {
    for (size_t sent = 0, at = 0, turns = 0; count > 0; turns++) {
        if (sent < commands.len) {
            const ssize_t len =
                send(rig->fd, commands.data + sent, commands.len - sent, MSG_DONTWAIT);
            sent += len > 0 ? (size_t)len : 0;
        }
        rig_turn(rig);
        if (receive(rig->fd, replies)) {
            count -= pass_replies(replies, &at);
            turns = 0;
        } else if (turns > BUSY_TURNS) {
            usleep(STEP_US);
            stepped_clock_advance(STEP_US / 10);
        }
    }
}

/* Carries out the order that begins with `line`. */
static void serve(struct rig *rig, char *line) {
    const size_t node = strtoul(line, &line, 10), count = strtoul(line, &line, 10);
    const size_t len = strtoul(line, &line, 10), pause_ms = strtoul(line, &line, 10);
    struct buf replies = {0};
    uint8_t *commands = malloc(len + 1);
    if (node >= rig->count || commands == NULL || fread(commands, 1, len, stdin) != len) {
        rig_die("the order cannot be read");
    }
    for (size_t us = 0; us < pause_ms * 1000; us += STEP_US) {
        step(rig);
    }
    const struct counts before = count_all(rig);
    rig->fd = rig->fds[node];
    exchange(rig, (struct resp_slice){commands, len}, count, &replies);
    const struct counts after = settle(rig);
    printf("%lld %lld %lld %zu\n", after.net_bytes - before.net_bytes,
           after.disk_bytes - before.disk_bytes, after.reads - before.reads, buf_len(&replies));
    if (buf_len(&replies) > 0) {
        fwrite(buf_data(&replies), 1, buf_len(&replies), stdout);
    }
    fflush(stdout);
    buf_free(&replies);
    free(commands);
}

int main(int argc, char **argv) {
    /* Threads keep real time, so they can seem very slow. */
    struct rig rig = {.count = argc > 2 ? strtoul(argv[2], NULL, 10) : 0,
                      .has_regions = argc > 3 && strcmp(argv[3], "regions") == 0,
                      .directives = "appendfsync no\nrequest-timeout 10000\n"
                                    "failure-timeout 60000\n"};
    char line[128];
    if (rig.count < 1 || rig.count > RIG_MOST_NODES) {
        rig_die("usage: bench/meter DIR NODES [regions]");
    }
    signal(SIGPIPE, SIG_IGN);
    rig_open(&rig, argv[1]);
    while (fgets(line, sizeof line, stdin) != NULL) {
        serve(&rig, line);
    }
    rig_close(&rig);
    return 0;
}
