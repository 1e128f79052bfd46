/* A thread that brings the record of a commit to disk; see commit_writer.h.
 *
 * 1. `record` is the thread's from when `state` is ASKED until it is DONE, all else the loop's.
 * 2. `state` changes under `mutex`; the loop, which looks for DONE all the time, reads it without.
 */
#include "store/blocks_engine/commit_writer.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "store/common/thread.h"
#include "store/common/timing.h"

enum state { IDLE, ASKED, DONE, STOP };

struct commit_writer {
    int fd;
    pthread_t thread;
    bool started;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    _Atomic enum state state;
    struct journal_write *record; /* NULL: to wait is all there is to do */
    struct merger *merger;
    uint64_t until_us;
    enum rd_err err;
    uint64_t us;
};

static void sit_out(const struct commit_writer *writer) {
    uint64_t now_us = timing_now_us();
    uint64_t rest_us = writer->until_us > now_us ? writer->until_us - now_us : 0;
    const struct timespec rest = {(time_t)(rest_us / 1000000), (long)(rest_us % 1000000) * 1000};
    if (writer->merger == NULL) {
        (void)nanosleep(&rest, NULL);
    } else if (rest_us > 0) {
        merger_wait(writer->merger, rest_us);
    }
}

static void *run(void *arg) {
    struct commit_writer *writer = arg;
    pthread_mutex_lock(&writer->mutex);
    while (writer->state != STOP) {
        if (writer->state != ASKED) {
            pthread_cond_wait(&writer->changed, &writer->mutex);
            continue;
        }
        pthread_mutex_unlock(&writer->mutex);
        uint64_t began = timing_now_us();
        if (writer->record == NULL) {
            sit_out(writer);
        } else {
            writer->err = journal_write(writer->record);
        }
        writer->us = timing_now_us() - began;
        pthread_mutex_lock(&writer->mutex);
        writer->state = DONE;
        (void)eventfd_write(writer->fd, 1);
        pthread_cond_broadcast(&writer->changed);
    }
    pthread_mutex_unlock(&writer->mutex);
    return NULL;
}

enum rd_err commit_writer_new(struct commit_writer **out) {
    struct commit_writer *writer = calloc(1, sizeof *writer);
    if (writer == NULL) {
        return RD_ENOMEM;
    }
    writer->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (writer->fd < 0) {
        free(writer);
        return RD_EIO;
    }
    pthread_mutex_init(&writer->mutex, NULL);
    pthread_cond_init(&writer->changed, NULL);
    *out = writer;
    return RD_OK;
}

void commit_writer_free(struct commit_writer **writer) {
    struct commit_writer *old = *writer;
    if (old == NULL) {
        return;
    }
    if (old->started) {
        enum rd_err err;
        uint64_t us;
        if (old->state == ASKED) {
            (void)commit_writer_end(old, true, &err, &us);
        }
        pthread_mutex_lock(&old->mutex);
        old->state = STOP;
        pthread_cond_broadcast(&old->changed);
        pthread_mutex_unlock(&old->mutex);
        pthread_join(old->thread, NULL);
    }
    pthread_cond_destroy(&old->changed);
    pthread_mutex_destroy(&old->mutex);
    close(old->fd);
    free(old);
    *writer = NULL;
}

static enum rd_err begin(struct commit_writer *writer, struct journal_write *record,
                         struct merger *merger, uint64_t until_us) {
    assert(writer->state == IDLE);
    if (!writer->started && thread_start(&writer->thread, "commit", run, writer) != RD_OK) {
        return RD_ENOMEM;
    }
    writer->started = true;
    pthread_mutex_lock(&writer->mutex);
    writer->record = record;
    writer->merger = merger;
    writer->until_us = until_us;
    writer->err = RD_OK;
    writer->state = ASKED;
    pthread_cond_broadcast(&writer->changed);
    pthread_mutex_unlock(&writer->mutex);
    return RD_OK;
}

enum rd_err commit_writer_begin(struct commit_writer *writer, struct journal_write *record) {
    return begin(writer, record, NULL, 0);
}

enum rd_err commit_writer_wait(struct commit_writer *writer, struct merger *merger,
                               uint64_t until_us) {
    return begin(writer, NULL, merger, until_us);
}

bool commit_writer_end(struct commit_writer *writer, bool wait, enum rd_err *err, uint64_t *us) {
    eventfd_t count;
    assert(writer->state == ASKED || writer->state == DONE);
    if (!wait && writer->state != DONE) {
        return false;
    }
    pthread_mutex_lock(&writer->mutex);
    while (writer->state != DONE) {
        pthread_cond_wait(&writer->changed, &writer->mutex);
    }
    writer->state = IDLE;
    (void)eventfd_read(writer->fd, &count);
    *err = writer->err;
    *us = writer->us;
    pthread_mutex_unlock(&writer->mutex);
    return true;
}

int commit_writer_fd(const struct commit_writer *writer) {
    return writer->fd;
}
