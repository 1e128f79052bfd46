/* A thread that brings a file to disk about a second after it was written; see wal_sync.h.
 *
 * 1. All fields but fd are guarded by `mutex`; fdatasync runs without it, so that writers never wait for the disk.
 * 2. `dirty` is cleared before the fdatasync: what is written during it is synced by the next one.
 * 3. The system says only once that it has lost something. So one fdatasync at a time (`turn`), and `failed` is set before the next one begins: whoever asks
 *    next is told that all is well.
 */
#include "store/common/wal_sync.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "store/common/disk.h"
#include "store/common/thread.h"
#include "store/common/timing.h"

struct wal_sync {
    int fd;
    pthread_t thread;
    pthread_mutex_t turn; /* taken without `mutex` */
    pthread_mutex_t mutex;
    pthread_cond_t wake; /* on the monotonic clock */
    bool everysec;
    bool dirty;
    bool failed;
    bool stop;
    uint64_t asked, done; /* the last ticket of wal_sync_behind, and the last that is synced */
    int event_fd;         /* that it was given */
    struct timing timing;
    uint64_t length; /* of the file, once it was to be lengthened */
    uint64_t wanted; /* how long it is to be; above `length`: the thread is at it */
    bool awaited;    /* somebody waits for it */
    pthread_cond_t lengthened;
};

/* So much longer, in pieces that are synced one by one: who writes in front of them waits for the same disk, behind one of them. */
#define LONGER_BYTES ((uint64_t)8 << 20)
#define PIECE_BYTES ((uint64_t)64 << 10)
#define AWAITED_PIECE_BYTES ((uint64_t)512 << 10) /* twice as fast */

/* Without the mutex; `*us`: how long it took. */
static bool sync_fails(struct wal_sync *sync, uint64_t *us) {
    pthread_mutex_lock(&sync->turn);
    uint64_t began = timing_now_us();
    bool failed = fdatasync(sync->fd) != 0;
    *us = timing_now_us() - began;
    if (failed) {
        wal_sync_fail(sync);
    }
    pthread_mutex_unlock(&sync->turn);
    return failed;
}

/* Waits a second, or until there is something to do. */
static void linger(struct wal_sync *sync) {
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec++;
    while (!sync->stop && sync->wanted <= sync->length && sync->asked == sync->done &&
           pthread_cond_timedwait(&sync->wake, &sync->mutex, &until) != ETIMEDOUT) {
    }
}

static void lengthen(struct wal_sync *sync) {
    uint64_t from = sync->length;
    uint64_t piece = sync->awaited ? AWAITED_PIECE_BYTES : PIECE_BYTES;
    uint64_t to = from + piece < sync->wanted ? from + piece : sync->wanted;
    pthread_mutex_unlock(&sync->mutex);
    uint64_t us;
    bool fine = disk_write_zeros(sync->fd, from, to) == to && !sync_fails(sync, &us);
    pthread_mutex_lock(&sync->mutex);
    sync->length = fine ? to : from;
    sync->wanted = fine ? sync->wanted : from;
    pthread_cond_broadcast(&sync->lengthened);
}

static bool has_work(const struct wal_sync *sync) {
    return !sync->failed && (sync->asked > sync->done || (sync->everysec && sync->dirty));
}

static void *run(void *arg) {
    struct wal_sync *sync = arg;
    pthread_mutex_lock(&sync->mutex);
    while (!sync->stop) {
        if (sync->wanted > sync->length) {
            lengthen(sync);
            continue;
        }
        if (!has_work(sync)) {
            pthread_cond_wait(&sync->wake, &sync->mutex);
            continue;
        }
        linger(sync);
        if (sync->stop || !has_work(sync)) {
            continue;
        }
        const uint64_t asked = sync->asked;
        sync->dirty = false;
        pthread_mutex_unlock(&sync->mutex);
        uint64_t us;
        (void)sync_fails(sync, &us);
        pthread_mutex_lock(&sync->mutex);
        if (!sync->failed && asked > sync->done && sync->event_fd >= 0) {
            (void)eventfd_write(sync->event_fd, 1);
        }
        sync->done = sync->failed ? sync->done : asked;
        timing_add(&sync->timing, us);
    }
    pthread_mutex_unlock(&sync->mutex);
    return NULL;
}

enum rd_err wal_sync_new(const char *path, struct wal_sync **out) {
    struct wal_sync *sync = calloc(1, sizeof *sync);
    if (sync == NULL) {
        return RD_ENOMEM;
    }
    sync->fd = open(path, O_RDWR | O_CLOEXEC);
    if (sync->fd < 0) {
        free(sync);
        return RD_EIO;
    }
    pthread_condattr_t attr;
    pthread_condattr_init(&attr);
    pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
    pthread_cond_init(&sync->wake, &attr);
    pthread_condattr_destroy(&attr);
    pthread_cond_init(&sync->lengthened, NULL);
    pthread_mutex_init(&sync->mutex, NULL);
    pthread_mutex_init(&sync->turn, NULL);
    if (thread_start(&sync->thread, "sync", run, sync) != RD_OK) {
        pthread_cond_destroy(&sync->wake);
        pthread_cond_destroy(&sync->lengthened);
        pthread_mutex_destroy(&sync->mutex);
        pthread_mutex_destroy(&sync->turn);
        close(sync->fd);
        free(sync);
        return RD_ENOMEM;
    }
    *out = sync;
    return RD_OK;
}

void wal_sync_enable(struct wal_sync *sync, bool everysec) {
    pthread_mutex_lock(&sync->mutex);
    sync->everysec = everysec;
    pthread_cond_signal(&sync->wake);
    pthread_mutex_unlock(&sync->mutex);
}

void wal_sync_written(struct wal_sync *sync) {
    pthread_mutex_lock(&sync->mutex);
    if (!sync->dirty) {
        sync->dirty = true;
        pthread_cond_signal(&sync->wake);
    }
    pthread_mutex_unlock(&sync->mutex);
}

enum rd_err wal_sync_now(struct wal_sync *sync) {
    pthread_mutex_lock(&sync->mutex);
    sync->dirty = false;
    pthread_mutex_unlock(&sync->mutex);
    /* Without a look at `dirty`: the thread may have cleared it and be at it still. */
    uint64_t us;
    (void)sync_fails(sync, &us);
    pthread_mutex_lock(&sync->mutex);
    timing_add(&sync->timing, us);
    bool failed = sync->failed;
    pthread_mutex_unlock(&sync->mutex);
    return failed ? RD_EIO : RD_OK;
}

bool wal_sync_behind(struct wal_sync *sync, uint64_t ticket, int event_fd) {
    pthread_mutex_lock(&sync->mutex);
    sync->event_fd = event_fd;
    if (ticket > sync->asked) {
        sync->asked = ticket;
        pthread_cond_signal(&sync->wake);
    }
    const bool is_done = sync->done >= ticket;
    pthread_mutex_unlock(&sync->mutex);
    return is_done;
}

bool wal_sync_failed(struct wal_sync *sync) {
    pthread_mutex_lock(&sync->mutex);
    bool failed = sync->failed;
    pthread_mutex_unlock(&sync->mutex);
    return failed;
}

void wal_sync_fail(struct wal_sync *sync) {
    pthread_mutex_lock(&sync->mutex);
    sync->failed = true;
    pthread_mutex_unlock(&sync->mutex);
}

void wal_sync_recovered(struct wal_sync *sync) {
    pthread_mutex_lock(&sync->mutex);
    sync->failed = false;
    pthread_cond_signal(&sync->wake);
    pthread_mutex_unlock(&sync->mutex);
}

uint64_t wal_sync_p99_us(struct wal_sync *sync) {
    pthread_mutex_lock(&sync->mutex);
    uint64_t us = timing_p99_us(&sync->timing);
    pthread_mutex_unlock(&sync->mutex);
    return us;
}

void wal_sync_lengthen(struct wal_sync *sync, uint64_t size) {
    pthread_mutex_lock(&sync->mutex);
    sync->length = size;
    sync->wanted = size + LONGER_BYTES;
    pthread_cond_signal(&sync->wake);
    pthread_mutex_unlock(&sync->mutex);
}

uint64_t wal_sync_length(struct wal_sync *sync, bool wait, bool *busy) {
    pthread_mutex_lock(&sync->mutex);
    while (wait && sync->wanted > sync->length) {
        sync->awaited = true;
        pthread_cond_wait(&sync->lengthened, &sync->mutex);
    }
    sync->awaited = false;
    uint64_t length = sync->length;
    *busy = sync->wanted > length;
    pthread_mutex_unlock(&sync->mutex);
    return length;
}

void wal_sync_free(struct wal_sync **sync) {
    struct wal_sync *old = *sync;
    if (old == NULL) {
        return;
    }
    pthread_mutex_lock(&old->mutex);
    old->stop = true;
    pthread_cond_signal(&old->wake);
    pthread_mutex_unlock(&old->mutex);
    pthread_join(old->thread, NULL);
    pthread_cond_destroy(&old->wake);
    pthread_cond_destroy(&old->lengthened);
    pthread_mutex_destroy(&old->mutex);
    pthread_mutex_destroy(&old->turn);
    close(old->fd);
    free(old);
    *sync = NULL;
}
