/* A thread that copies the write-ahead log into the database; see checkpointer.h.
 *
 * 1. `mutex` guards all fields from `pages` on; it is never held while SQLite works.
 * 2. `fd` is readable only while a commit that was refused has not asked again.
 * 3. Copying begins beside commits only if the log has pages that were not copied yet. Otherwise a
 *    commit could start the log over just then, and SQLite before 3.51.3 would take the new log's
 *    pages for copied, and lose them (its "WAL-reset bug").
 */
#include "store/sqlite_engine/checkpointer.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "store/common/sqlite_file.h"
#include "store/common/thread.h"
#include "store/common/timing.h"

#define RETRY_US 1000000

struct checkpointer {
    sqlite3 *db;
    struct wal_sync *sync;
    int fd;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    int pages;         /* in the log */
    int limit;         /* of pages, as a rule */
    int next;          /* at so many the next checkpoint begins */
    int asked_at;      /* so many there were when the one under way began; 0: none is */
    uint64_t ended_us; /* when the last one ended */
    bool writing;      /* a transaction is open */
    bool holding;      /* no other may begin */
    bool refused;      /* one wanted to */
    bool is_complete;  /* the last attempt has copied the whole log */
    bool began_idle;   /* the open transaction began while no checkpoint was under way */
    bool has_uncopied; /* such a one has added pages since the last checkpoint */
    int logged;        /* pages that the last attempt found in the log */
    int copied;        /* those of them that are in the database */
    uint64_t count;    /* see checkpointer_count */
    bool stop;
};

/* True if at least `wanted` pages are in the database now. Called with the mutex. */
static bool copy_log(struct checkpointer *self, int wanted) {
    int logged = 0;
    int copied = 0;
    pthread_mutex_unlock(&self->mutex);
    int rc =
        sqlite3_wal_checkpoint_v2(self->db, "main", SQLITE_CHECKPOINT_PASSIVE, &logged, &copied);
    if (sqlite_file_error(self->db, rc) == RD_EIO) { /* it may have been the sync of the log */
        wal_sync_fail(self->sync);
    }
    pthread_mutex_lock(&self->mutex);
    self->logged = logged;
    self->copied = copied;
    self->is_complete = rc == SQLITE_OK && copied == logged;
    return rc == SQLITE_OK && copied >= wanted;
}

/* Copies as much as invariant 3 allows while commits go on. True: hold them back for the rest. */
static bool copy_beside_commits(struct checkpointer *self) {
    if (!self->has_uncopied) {
        return true;
    }
    self->has_uncopied = false;
    if (!copy_log(self, self->asked_at) ||
        (self->pages > self->logged && !copy_log(self, self->pages))) {
        return false;
    }
    return self->pages >= self->asked_at; /* a log that is shorter has started over */
}

static void checkpoint(struct checkpointer *self) {
    const int copied_before = self->copied;
    if (copy_beside_commits(self)) {
        self->holding = true;
        while (self->writing) {
            pthread_cond_wait(&self->changed, &self->mutex);
        }
        (void)copy_log(self, 0);
    }
    self->count += self->is_complete || self->copied != copied_before;
    /* If it does not start over, because of a reader or a full disk, try again a little later. */
    self->next = self->pages < self->asked_at ? self->limit : self->pages + self->limit / 4;
    self->asked_at = 0;
    self->ended_us = timing_now_us();
    self->holding = false;
    if (self->refused) {
        (void)eventfd_write(self->fd, 1);
    }
    pthread_cond_broadcast(&self->changed);
}

static void *run(void *arg) {
    struct checkpointer *self = arg;
    pthread_mutex_lock(&self->mutex);
    while (!self->stop) {
        if (self->asked_at > 0) {
            checkpoint(self);
        } else {
            pthread_cond_wait(&self->changed, &self->mutex);
        }
    }
    pthread_mutex_unlock(&self->mutex);
    return NULL;
}

static void release(struct checkpointer *self) {
    pthread_cond_destroy(&self->changed);
    pthread_mutex_destroy(&self->mutex);
    sqlite_file_close(&self->db);
    if (self->fd >= 0) {
        close(self->fd);
    }
    free(self);
}

enum rd_err checkpointer_new(sqlite3 *db, int limit, struct wal_sync *sync,
                             struct checkpointer **out) {
    struct checkpointer *self = malloc(sizeof *self);
    if (self == NULL) {
        sqlite_file_close(&db);
        return RD_ENOMEM;
    }
    *self = (struct checkpointer){.db = db, .sync = sync, .limit = limit, .next = limit};
    pthread_mutex_init(&self->mutex, NULL);
    pthread_cond_init(&self->changed, NULL);
    self->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    enum rd_err err = self->fd < 0 ? RD_EIO : thread_start(&self->thread, "checkpoint", run, self);
    if (err != RD_OK) {
        release(self);
        return err;
    }
    *out = self;
    return RD_OK;
}

void checkpointer_free(struct checkpointer **checkpointer) {
    struct checkpointer *self = *checkpointer;
    if (self == NULL) {
        return;
    }
    pthread_mutex_lock(&self->mutex);
    self->stop = true;
    pthread_cond_broadcast(&self->changed);
    pthread_mutex_unlock(&self->mutex);
    pthread_join(self->thread, NULL);
    release(self);
    *checkpointer = NULL;
}

int checkpointer_fd(const struct checkpointer *checkpointer) {
    return checkpointer->fd;
}

void checkpointer_set_limit(struct checkpointer *checkpointer, int limit) {
    pthread_mutex_lock(&checkpointer->mutex);
    checkpointer->limit = checkpointer->next = limit;
    pthread_mutex_unlock(&checkpointer->mutex);
}

bool checkpointer_is_busy(struct checkpointer *checkpointer) {
    pthread_mutex_lock(&checkpointer->mutex);
    const bool is_busy = checkpointer->asked_at > 0;
    pthread_mutex_unlock(&checkpointer->mutex);
    return is_busy;
}

uint64_t checkpointer_count(struct checkpointer *checkpointer) {
    pthread_mutex_lock(&checkpointer->mutex);
    const uint64_t count = checkpointer->count;
    pthread_mutex_unlock(&checkpointer->mutex);
    return count;
}

static void await_end(struct checkpointer *self) {
    while (self->asked_at > 0) {
        pthread_cond_wait(&self->changed, &self->mutex);
    }
}

bool checkpointer_drain(struct checkpointer *checkpointer) {
    struct checkpointer *self = checkpointer;
    pthread_mutex_lock(&self->mutex);
    await_end(self);
    self->asked_at = self->pages > 0 ? self->pages : 1;
    pthread_cond_broadcast(&self->changed);
    await_end(self);
    const bool is_complete = self->is_complete;
    pthread_mutex_unlock(&self->mutex);
    return is_complete;
}

bool checkpointer_enter(struct checkpointer *checkpointer, bool wait) {
    struct checkpointer *self = checkpointer;
    eventfd_t count = 0;
    pthread_mutex_lock(&self->mutex);
    while (self->holding && wait) {
        pthread_cond_wait(&self->changed, &self->mutex);
    }
    bool entered = !self->holding;
    if (entered && self->refused) {
        (void)eventfd_read(self->fd, &count);
    }
    self->writing = entered;
    self->began_idle = self->asked_at == 0;
    self->refused = !entered;
    pthread_mutex_unlock(&self->mutex);
    return entered;
}

/* A log that has not started over is tried again after some time, too: few writes would take hours
 * to reach `next`. */
static bool is_due(const struct checkpointer *self) {
    return self->pages >= self->next ||
           (self->pages >= self->limit && timing_now_us() - self->ended_us >= RETRY_US);
}

void checkpointer_leave(struct checkpointer *checkpointer, int pages, bool now) {
    struct checkpointer *self = checkpointer;
    pthread_mutex_lock(&self->mutex);
    self->next = pages < self->pages ? self->limit : self->next;
    self->has_uncopied |= self->began_idle && pages > 0 && pages != self->pages;
    self->pages = pages;
    self->writing = false;
    bool begins = self->asked_at == 0 && (now || is_due(self));
    if (begins) {
        self->asked_at = pages > 0 ? pages : 1; /* before the first commit they are not known */
    } else if (self->asked_at > 0 && pages - self->asked_at > self->limit) {
        self->holding = true; /* commits come faster than the disk takes them */
    }
    if (begins || self->holding) {
        pthread_cond_broadcast(&self->changed);
    }
    pthread_mutex_unlock(&self->mutex);
}
