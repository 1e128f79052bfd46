/* The link of a replica; see replica_link.h.
 *
 * 1. A spool is its snapshot and then its stream. The thread only appends to it.
 * 2. The state describes a spool only once its snapshot is complete.
 * 3. The reader has a descriptor of its own, so the thread may drop a spool at any time. */
#include "tools/import/source/replica_link.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "store/common/timing.h"

#define POLL_MS 20
#define ACK_EVERY_MS 1000
#define RETRY_MS 500
#define SILENCE_MS 60000 /* as repl-timeout; the server sends a PING every 10 s */
#define NUMBER_BYTES 24
#define MOST_FAILED_SNAPSHOTS 3

struct spool {
    int fd; /* -1: there is none */
    uint64_t snapshot_bytes, first_offset;
};

struct replica_link {
    const struct connection_options *options;
    pthread_t thread;
    pthread_mutex_t mutex; /* guards the next five */
    struct replica_state state;
    struct spool spool;
    uint64_t applied_offset;
    bool wants_snapshot, is_closing;
    unsigned failed_snapshots; /* the thread's: so many in a row were promised, and never began */
    struct spool read;         /* the reader's */
    uint64_t read_bytes, read_generation;
};

/* One connection, from PSYNC until it breaks. */
struct session {
    struct replica_link *link;
    struct connection *connection;
    struct psync_reader reader;
    struct spool arriving;
    uint64_t began_ms, heard_ms, acked_ms, acked_offset;
    bool is_streaming;
    bool is_passing; /* the server has said that it cannot serve a replica yet */
    bool is_fatal;
    char error[sizeof((struct replica_state){0}).error];
};

static uint64_t now_ms(void) {
    return timing_now_us() / 1000;
}

static void close_spool(struct spool *spool) {
    if (spool->fd >= 0) {
        close(spool->fd);
    }
    *spool = (struct spool){.fd = -1};
}

/* ---- the thread ------------------------------------------------------------------------------ */

static const char *spool_folder(void) {
    const char *folder = getenv("TMPDIR");
    return folder == NULL || folder[0] == 0 ? "/var/tmp" : folder;
}

static void fail_to_spool(struct session *session) {
    snprintf(session->error, sizeof session->error,
             "cannot write a temporary file in %s: %s. Set TMPDIR to a folder with room for the "
             "snapshot",
             spool_folder(), strerror(errno));
    session->is_fatal = true;
}

static void create_spool(struct session *session) {
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/redynamo-import-XXXXXX", spool_folder());
    session->arriving =
        (struct spool){.fd = mkostemp(path, O_CLOEXEC), .first_offset = session->reader.offset};
    if (session->arriving.fd < 0 || unlink(path) != 0) {
        fail_to_spool(session);
    }
}

static bool append(struct session *session, int fd, struct resp_slice bytes) {
    for (size_t done = 0; done < bytes.len;) {
        ssize_t written = write(fd, bytes.data + done, bytes.len - done);
        if (written < 0) {
            fail_to_spool(session);
            return false;
        }
        done += (size_t)written;
    }
    return true;
}

/* Tells the reader of an event whose bytes have been spooled. */
static void publish(struct session *session, enum psync_event event, size_t len) {
    struct replica_link *link = session->link;
    struct replica_state *state = &link->state;
    pthread_mutex_lock(&link->mutex);
    if (event == PSYNC_SNAPSHOT_END) {
        close_spool(&link->spool);
        link->spool = session->arriving;
        session->arriving = (struct spool){.fd = -1};
        link->applied_offset = 0;
        link->wants_snapshot = false;
        state->generation++;
        state->received_offset = link->spool.first_offset;
        state->snapshot_ms = session->began_ms;
    }
    session->is_streaming |= event == PSYNC_SNAPSHOT_END || event == PSYNC_CONTINUED;
    if (session->is_streaming && session->reader.id[0] != 0) {
        memcpy(state->id, session->reader.id, sizeof state->id);
    }
    state->resumes += event == PSYNC_CONTINUED;
    state->received_offset += event == PSYNC_STREAM ? len : 0;
    state->arriving_bytes = session->arriving.snapshot_bytes;
    state->is_streaming = session->is_streaming;
    state->error[0] = 0;
    pthread_mutex_unlock(&link->mutex);
}

static void take_event(struct session *session, enum psync_event event, struct resp_slice bytes) {
    const struct replica_link *link = session->link;
    if (event == PSYNC_REFUSED) {
        session->is_passing =
            resp_slice_begins(bytes, "LOADING") || resp_slice_begins(bytes, "NOMASTERLINK");
        snprintf(session->error, sizeof session->error, "%s does not take a replica: %.*s",
                 link->options->address, (int)bytes.len, (const char *)bytes.data);
    } else if (event == PSYNC_MALFORMED || (event == PSYNC_CONTINUED && link->spool.fd < 0)) {
        snprintf(session->error, sizeof session->error, "%s does not answer PSYNC as Redis does",
                 link->options->address);
    } else if (event == PSYNC_FULL) {
        create_spool(session);
    } else if (event == PSYNC_STREAM) {
        append(session, link->spool.fd, bytes);
    } else if (event != PSYNC_CONTINUED && append(session, session->arriving.fd, bytes)) {
        session->arriving.snapshot_bytes += bytes.len;
    }
    if (session->error[0] == 0) {
        publish(session, event, bytes.len);
    }
}

/* A server that does not know one of these options refuses it, which does no harm. Without the
 * version, Valkey 9 sends an older format, which cannot hold the expiries of hash fields. */
static void send_psync(struct session *session) {
    struct replica_link *link = session->link;
    char offset[NUMBER_BYTES];
    connection_call(session->connection, "REPLCONF", "capa", "eof", "capa", "psync2", NULL);
    connection_call(session->connection, "REPLCONF", "version", "9.2.0", NULL);
    pthread_mutex_lock(&link->mutex);
    bool is_first = link->wants_snapshot;
    pthread_mutex_unlock(&link->mutex);
    snprintf(offset, sizeof offset, "%" PRIu64, link->state.received_offset + 1);
    const struct resp_slice words[] = {resp_slice_text("PSYNC"),
                                       resp_slice_text(is_first ? "?" : link->state.id),
                                       resp_slice_text(is_first ? "-1" : offset)};
    connection_send(session->connection, 3, words);
}

/* The server drops a replica that is silent, and starts the stream only after a first ACK. False:
 * the reader wants this session to end. */
static bool send_ack(struct session *session) {
    struct replica_link *link = session->link;
    char number[NUMBER_BYTES];
    pthread_mutex_lock(&link->mutex);
    uint64_t offset = link->applied_offset;
    bool is_wanted = !link->is_closing && !(link->wants_snapshot && session->is_streaming);
    pthread_mutex_unlock(&link->mutex);
    if (session->is_streaming &&
        (offset != session->acked_offset || now_ms() - session->acked_ms >= ACK_EVERY_MS)) {
        snprintf(number, sizeof number, "%" PRIu64, offset);
        const struct resp_slice words[] = {resp_slice_text("REPLCONF"), resp_slice_text("ACK"),
                                           resp_slice_text(number)};
        connection_send(session->connection, 3, words);
        session->acked_offset = offset;
        session->acked_ms = now_ms();
    }
    return is_wanted;
}

static void receive(struct session *session) {
    struct buf in = {0};
    session->heard_ms = now_ms();
    while (session->error[0] == 0 && send_ack(session)) {
        size_t had = buf_len(&in);
        if (!connection_read(session->connection, POLL_MS, &in)) {
            break;
        }
        session->heard_ms = buf_len(&in) > had ? now_ms() : session->heard_ms;
        if (now_ms() - session->heard_ms > SILENCE_MS) {
            snprintf(session->error, sizeof session->error, "%s has sent nothing for a minute",
                     session->link->options->address);
        }
        struct resp_slice rest = resp_slice_of(&in);
        struct resp_slice bytes = {0};
        for (enum psync_event event;
             session->error[0] == 0 &&
             (event = psync_reader_next(&session->reader, &rest, &bytes)) != PSYNC_MORE;) {
            take_event(session, event, bytes);
        }
        buf_consume(&in, buf_len(&in) - rest.len);
    }
    buf_free(&in);
}

/* Each try makes the server fork, so it must not go on for ever. */
static void count_failed_snapshot(struct session *session) {
    struct replica_link *link = session->link;
    if (session->is_streaming || session->arriving.snapshot_bytes > 0) {
        link->failed_snapshots = 0;
    } else if (session->arriving.fd >= 0 && !session->is_fatal &&
               ++link->failed_snapshots == MOST_FAILED_SNAPSHOTS) {
        snprintf(session->error, sizeof session->error,
                 "%s has failed %d times to make a snapshot; its log says why. If it cannot write "
                 "to its disk, send it CONFIG SET repl-diskless-sync yes, and import again",
                 link->options->address, MOST_FAILED_SNAPSHOTS);
        session->is_fatal = true;
    }
}

/* False: there is to be no other. */
static bool run_session(struct replica_link *link) {
    struct session session = {.link = link,
                              .connection = connection_open(link->options),
                              .arriving = {.fd = -1},
                              .began_ms = now_ms()};
    if (connection_error(session.connection) == NULL) {
        send_psync(&session);
        receive(&session);
    }
    if (session.error[0] == 0 && connection_error(session.connection) != NULL) {
        snprintf(session.error, sizeof session.error, "%s", connection_error(session.connection));
    }
    count_failed_snapshot(&session);
    connection_close(&session.connection);
    close_spool(&session.arriving);
    pthread_mutex_lock(&link->mutex);
    struct replica_state *state = &link->state;
    bool never_answered =
        state->generation == 0 && session.reader.id[0] == 0 && !session.is_passing;
    memcpy(state->error, session.error, sizeof state->error);
    state->is_streaming = false;
    state->arriving_bytes = 0;
    state->has_ended = session.is_fatal || never_answered || link->is_closing;
    pthread_mutex_unlock(&link->mutex);
    return !state->has_ended;
}

static void *run_thread(void *link) {
    while (run_session(link)) {
        usleep(RETRY_MS * 1000);
    }
    return NULL;
}

/* ---- the reader ------------------------------------------------------------------------------ */

struct replica_link *replica_link_open(const struct connection_options *options) {
    struct replica_link *link = malloc(sizeof *link);
    if (link == NULL) {
        return NULL;
    }
    *link = (struct replica_link){.options = options,
                                  .mutex = PTHREAD_MUTEX_INITIALIZER,
                                  .spool = {.fd = -1},
                                  .read = {.fd = -1},
                                  .wants_snapshot = true};
    if (pthread_create(&link->thread, NULL, run_thread, link) != 0) {
        free(link);
        return NULL;
    }
    return link;
}

void replica_link_close(struct replica_link **link) {
    if (*link == NULL) {
        return;
    }
    pthread_mutex_lock(&(*link)->mutex);
    (*link)->is_closing = true;
    pthread_mutex_unlock(&(*link)->mutex);
    pthread_join((*link)->thread, NULL);
    close_spool(&(*link)->spool);
    close_spool(&(*link)->read);
    free(*link);
    *link = NULL;
}

struct replica_state replica_link_state(struct replica_link *link) {
    pthread_mutex_lock(&link->mutex);
    const struct replica_state state = link->state;
    pthread_mutex_unlock(&link->mutex);
    return state;
}

bool replica_link_begin(struct replica_link *link, struct replica_state *state,
                        struct resp_slice *snapshot, uint64_t *offset) {
    close_spool(&link->read);
    pthread_mutex_lock(&link->mutex);
    *state = link->state;
    link->read = link->spool;
    link->read.fd = fcntl(link->spool.fd, F_DUPFD_CLOEXEC, 0);
    pthread_mutex_unlock(&link->mutex);
    link->read_generation = state->generation;
    link->read_bytes = link->read.snapshot_bytes;
    void *bytes = mmap(NULL, link->read_bytes, PROT_READ, MAP_SHARED, link->read.fd, 0);
    if (bytes == MAP_FAILED) {
        return false;
    }
    *snapshot = (struct resp_slice){bytes, link->read_bytes};
    *offset = link->read.first_offset;
    return true;
}

bool replica_link_read(struct replica_link *link, size_t len, struct buf *out) {
    uint8_t *to = NULL;
    errno = EIO; /* of a short read */
    if (buf_reserve(out, len, &to) != RD_OK ||
        pread(link->read.fd, to, len, (off_t)link->read_bytes) != (ssize_t)len) {
        return false;
    }
    buf_commit(out, len);
    /* A file system that has no holes keeps the bytes until the spool is closed. */
    (void)fallocate(link->read.fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0,
                    (off_t)link->read_bytes);
    link->read_bytes += len;
    return true;
}

void replica_link_acknowledge(struct replica_link *link, uint64_t offset) {
    pthread_mutex_lock(&link->mutex);
    if (link->read_generation == link->state.generation) {
        link->applied_offset = offset;
    }
    pthread_mutex_unlock(&link->mutex);
}

void replica_link_restart(struct replica_link *link) {
    pthread_mutex_lock(&link->mutex);
    link->wants_snapshot |= link->read_generation == link->state.generation;
    pthread_mutex_unlock(&link->mutex);
}
