/* Rows that the disk has to bring; see late.h.
 *
 * 1. `mutex` guards all but the descriptors, and the rows in the two queues; a row that is being read is its thread's.
 * 2. `fd` is readable if and only if `done` holds rows (or a thread is about to put one there).
 * 3. `done_bytes` are the lengths of the values in `done`. Whoever takes them below LATE_MOST_BYTES wakes the threads.
 */
#include "store/blocks_engine/late.h"

#include <assert.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/common/spare_memory.h"
#include "store/common/thread.h"
#include "store/common/timing.h"

#define THREADS 4
#define AROUND_BYTES ((off_t)256 << 10)
#define LOOK_US 1000000
#define LARGE_FILE_BYTES ((off_t)2 << 30)
#define AROUNDS_OF_LARGE 128 /* for each thread and look */

struct queue {
    struct late_row *first, **last;
};

struct late {
    int blocks_fd;
    int fd;
    pthread_mutex_t mutex;
    pthread_cond_t wake;
    struct queue asked, done;
    size_t done_bytes;
    pthread_t threads[THREADS];
    unsigned started, idle;
    bool stop;
};

static void queue_put(struct queue *queue, struct late_row *row) {
    row->next = NULL;
    *queue->last = row;
    queue->last = &row->next;
}

static struct late_row *queue_take(struct queue *queue) {
    struct late_row *row = queue->first;
    if (row != NULL) {
        queue->first = row->next;
        queue->last = row->next == NULL ? &queue->first : queue->last;
    }
    return row;
}

static size_t value_bytes(const struct late_row *row) {
    return row->found.value == NULL ? 0 : row->found.value->len;
}

/* ---- the threads ----------------------------------------------------------------------------------- */

/* What a thread knows of the file. */
struct around {
    uint64_t looked_us; /* 0: not yet */
    unsigned left;      /* so many more blocks bring their surroundings until the next look */
};

/* After a start the disk has to bring every block that is asked for. It takes hardly longer for many that lie together, and if there is memory for all, those
 * will be asked for too. A large file would keep the disk from the blocks that clients wait for
 * for many seconds, so it is brought at a limited pace. */
static void bring_around(const struct late *late, struct around *around,
                         const struct block_ref *where) {
    uint64_t now_us = timing_now_us();
    if (around->looked_us == 0 || now_us - around->looked_us > LOOK_US) {
        struct stat st;
        const bool fits =
            fstat(late->blocks_fd, &st) == 0 && (uint64_t)st.st_size < spare_memory() / 2;
        around->left = !fits ? 0 : st.st_size > LARGE_FILE_BYTES ? AROUNDS_OF_LARGE : UINT_MAX;
        around->looked_us = now_us;
    }
    if (around->left > 0) {
        around->left--;
        off_t at = (off_t)where->unit * BLOCK_BYTES;
        (void)posix_fadvise(late->blocks_fd, at - at % AROUND_BYTES, AROUND_BYTES,
                            POSIX_FADV_WILLNEED);
    }
}

static void read_row(const struct late *late, struct block_room *room, struct late_row *row) {
    struct block_row found;
    row->err = block_lookup(late->blocks_fd, &row->where, &row->at, row->place, true, room, &found);
    if (row->err == RD_OK) {
        row->err = block_row_value(&found, &row->found);
    }
    block_room_trim(room);
}

static void *run(void *arg) {
    struct late *late = arg;
    struct block_room room = {0};
    struct around around = {0};
    pthread_mutex_lock(&late->mutex);
    while (!late->stop) {
        struct late_row *row = late->done_bytes < LATE_MOST_BYTES ? queue_take(&late->asked) : NULL;
        if (row == NULL) {
            late->idle++;
            pthread_cond_wait(&late->wake, &late->mutex);
            late->idle--;
            continue;
        }
        pthread_mutex_unlock(&late->mutex);
        bring_around(late, &around, &row->where.refs[0]);
        read_row(late, &room, row);
        pthread_mutex_lock(&late->mutex);
        if (late->done.first == NULL) {
            (void)eventfd_write(late->fd, 1);
        }
        queue_put(&late->done, row);
        late->done_bytes += value_bytes(row);
    }
    pthread_mutex_unlock(&late->mutex);
    block_room_free(&room);
    return NULL;
}

/* ---- the asker's side ------------------------------------------------------------------------------ */

enum rd_err late_new(int fd, struct late **out) {
    struct late *late = calloc(1, sizeof *late);
    if (late == NULL) {
        return RD_ENOMEM;
    }
    late->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (late->fd < 0) {
        free(late);
        return RD_EIO;
    }
    late->blocks_fd = fd;
    late->asked.last = &late->asked.first;
    late->done.last = &late->done.first;
    pthread_mutex_init(&late->mutex, NULL);
    pthread_cond_init(&late->wake, NULL);
    *out = late;
    return RD_OK;
}

void late_free(struct late **late) {
    struct late *old = *late;
    struct late_row *row;
    if (old == NULL) {
        return;
    }
    pthread_mutex_lock(&old->mutex);
    old->stop = true;
    pthread_cond_broadcast(&old->wake);
    pthread_mutex_unlock(&old->mutex);
    for (unsigned i = 0; i < old->started; i++) {
        pthread_join(old->threads[i], NULL);
    }
    while ((row = queue_take(&old->asked)) != NULL || (row = queue_take(&old->done)) != NULL) {
        late_row_free(row);
    }
    pthread_cond_destroy(&old->wake);
    pthread_mutex_destroy(&old->mutex);
    close(old->fd);
    free(old);
    *late = NULL;
}

static struct late_row *row_new(const struct store_key *at, uint64_t place,
                                const struct block_sources *where, struct late_asker asker) {
    struct late_row *row = malloc(sizeof *row + at->key_len + at->sub_len);
    if (row != NULL) {
        uint8_t *bytes = (uint8_t *)(row + 1);
        *row = (struct late_row){.asker = asker, .place = place, .at = *at, .where = *where};
        row->at.key = bytes;
        row->at.sub = bytes + at->key_len;
        if (at->key_len > 0) {
            memcpy(bytes, at->key, at->key_len);
        }
        if (at->sub_len > 0) {
            memcpy(bytes + at->key_len, at->sub, at->sub_len);
        }
    }
    return row;
}

enum rd_err late_ask(struct late *late, const struct store_key *at, uint64_t place,
                     const struct block_sources *where, struct late_asker asker) {
    struct late_row *row = row_new(at, place, where, asker);
    if (row == NULL) {
        return RD_ENOMEM;
    }
    pthread_mutex_lock(&late->mutex);
    if ((late->idle == 0 || late->asked.first != NULL) && late->started < THREADS &&
        thread_start(&late->threads[late->started], "read", run, late) == RD_OK) {
        late->started++;
    }
    bool served = late->started > 0;
    if (served) {
        queue_put(&late->asked, row);
        pthread_cond_signal(&late->wake);
    }
    pthread_mutex_unlock(&late->mutex);
    if (!served) {
        free(row);
    }
    return served ? RD_OK : RD_ENOMEM;
}

struct late_row *late_take(struct late *late) {
    eventfd_t count;
    pthread_mutex_lock(&late->mutex);
    struct late_row *row = queue_take(&late->done);
    if (row != NULL && late->done.first == NULL) {
        (void)eventfd_read(late->fd, &count);
    }
    if (row != NULL) {
        bool full = late->done_bytes >= LATE_MOST_BYTES;
        late->done_bytes -= value_bytes(row);
        if (full && late->done_bytes < LATE_MOST_BYTES) {
            pthread_cond_broadcast(&late->wake);
        }
    }
    pthread_mutex_unlock(&late->mutex);
    return row;
}

void late_row_free(struct late_row *row) {
    blob_unref(row->found.value);
    free(row);
}

int late_fd(const struct late *late) {
    return late->fd;
}
