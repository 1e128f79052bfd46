/* Following one node; see follower.h.
 *
 * 1. A backup begins only while a stream is open, and becomes its base only if that same stream is
 *    still open when it has ended.
 * 2. A part names the base that the stream had when the cut was asked for.
 * 3. In the states ASKED and FETCHING, `answer` belongs to the follower's thread. */
#include "tools/history/follower.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "store/common/disk.h"
#include "store/common/thread.h"
#include "store/common/timing.h"
#include "tools/backup/backup_make.h"
#include "tools/history/history_time.h"

#define LATE_US (CUT_LATE_MS * UINT64_C(1000))
#define RECONNECT_US 500000
#define STRICT_PAUSE_US 2000 /* about the time of a sync */
#define FIRST_RETRY_US 1000000
#define LONGEST_RETRY_US 60000000

/* The items of a reply to CUT (server/commands/admin/backup_follow.h). */
enum { LEAVES_SUM, LEVEL, WRITE_QUORUM, IS_WHOLE, CUT_ITEMS };

struct backup_task {
    pthread_t thread;
    bool has_thread, is_running;
    uint64_t stream; /* that it is for */
    unsigned log;    /* that was open when it began */
    char address[REPORT_ADDRESS_BYTES];
    uint64_t next_us, retry_us; /* after a failure */
};

struct follower {
    struct follower_group *group;
    struct cluster_member member;
    char name[NODE_FOLDER_HEX + 1];
    pthread_t thread;
    enum follower_state state;
    bool has_ended;
    struct cut_part base; /* node, stream (0: none is open), backup and first log */
    uint64_t began_us;    /* of the cut that it was last asked for */
    uint64_t told_cuts;   /* the group's saved_cuts, when the node last heard of one */
    struct follower_answer answer;
    struct backup_task task;
    char told[STORE_REASON_BYTES]; /* the last failure; for its own thread */
};

static bool is_removed(const struct follower *follower) {
    return follower->member.role >= ROLE_ORPHANED;
}

/* ---- backups --------------------------------------------------------------------------------- */

/* A series can be deleted only as a whole, and only after the next one has begun. */
static bool is_full_due(const struct follower_group *group, const char *folder) {
    char path[PATH_MAX];
    struct stat full;
    struct stat later;
    uint64_t later_bytes = 0;
    unsigned number = backup_folder_numbers(folder, BACKUP_FULL_SUFFIX).last;
    if (stat(backup_path(path, folder, number, true), &full) != 0) {
        return true;
    }
    while (stat(backup_path(path, folder, ++number, false), &later) == 0) {
        later_bytes += (uint64_t)later.st_size;
    }
    const uint64_t made_ms = (uint64_t)full.st_mtime * 1000;
    const uint64_t now_ms = timing_wall_ms(); /* earlier, if the clock was wrong then */
    return most(made_ms, now_ms) - least(made_ms, now_ms) >= group->series_ms ||
           later_bytes > most((uint64_t)full.st_size, group->series_bytes);
}

static void *run_backup(void *arg) {
    struct follower *follower = arg;
    struct follower_group *group = follower->group;
    struct backup_task *task = &follower->task;
    char folder[PATH_MAX];
    char reason[STORE_REASON_BYTES];
    struct backup_number made;
    disk_path(folder, group->folder, follower->name);
    struct backup_order order = {.folder = folder,
                                 .from = group->login,
                                 .full = is_full_due(group, folder),
                                 .node = &follower->member.id,
                                 .is_for_history = true};
    order.from.address = task->address;
    enum rd_err err = RD_OK;
    do {
        err = backup_make(&order, &made, reason);
    } while (err == RD_EFULL && group->make_room(group->make_room_arg));
    if (err != RD_OK) {
        history_time_say("The backup of node %s has failed, and will be tried again: %s.",
                         follower->name, reason);
    }
    pthread_mutex_lock(&group->lock);
    if (task->stream == follower->base.stream && err == RD_OK) { /* invariant 1 */
        follower->base.backup = made.number;
        follower->base.backup_id = made.id;
        follower->base.first_log = task->log;
        task->retry_us = 0;
    } else if (task->stream == follower->base.stream) {
        task->retry_us = least(most(2 * task->retry_us, FIRST_RETRY_US), LONGEST_RETRY_US);
        task->next_us = timing_now_us() + task->retry_us;
    }
    task->is_running = false;
    pthread_cond_broadcast(&group->changed);
    pthread_mutex_unlock(&group->lock);
    return NULL;
}

static void join_backup(struct backup_task *task) {
    if (task->has_thread) {
        pthread_join(task->thread, NULL);
        task->has_thread = false;
    }
}

static void back_up_if_due(struct follower *follower) {
    struct backup_task *task = &follower->task;
    struct cut_part *base = &follower->base;
    const unsigned log = follower->group->log;
    if (task->is_running || timing_now_us() < task->next_us ||
        (base->backup != 0 && base->first_log == log)) {
        return;
    }
    join_backup(task);
    base->first_log = base->backup == 0 ? log : base->first_log;
    task->stream = base->stream;
    task->log = log;
    memcpy(task->address, follower->member.address, sizeof task->address);
    task->has_thread = thread_start(&task->thread, "fetch", run_backup, follower) == RD_OK;
    task->is_running = task->has_thread;
}

/* ---- the stream ------------------------------------------------------------------------------ */

static enum rd_err refused(const struct connection *node, const struct reply *reply, char *reason) {
    if (reply == NULL) {
        return disk_say(RD_ECLOSED, reason, "%s", connection_error(node));
    }
    const char *text = reply->type == REPLY_ERROR ? (const char *)reply->text.data
                                                  : "a reply that this tool does not know";
    return disk_say(RD_EREFUSED, reason, "%s has answered: %s", connection_address(node), text);
}

/* The members are asked for first: one that was removed before the cut is not needed for it. */
static enum rd_err make_cut(struct follower *follower, struct connection *node,
                            uint64_t *answered_us, char *reason) {
    struct follower_answer *answer = &follower->answer;
    const struct resp_slice words[] = {resp_slice_text("DYNCLUSTER"), resp_slice_text("BACKUP"),
                                       resp_slice_text("CUT"), resp_slice_text("NOW")};
    connection_send(node, 2, (const struct resp_slice[]){words[0], resp_slice_text("NODES")});
    connection_send(node, 3, words);
    const struct reply *reply = connection_receive(node);
    if (reply == NULL ||
        cluster_members_read(&answer->members, reply, follower->group->login.tls) != RD_OK) {
        return refused(node, reply, reason);
    }
    while ((reply = connection_receive(node)) != NULL && reply->type == REPLY_NIL) {
        usleep(STRICT_PAUSE_US);
        connection_send(node, timing_now_us() - follower->began_us > LATE_US ? 4 : 3, words);
    }
    *answered_us = timing_now_us();
    if (reply == NULL || reply->count != CUT_ITEMS) {
        return refused(node, reply, reason);
    }
    answer->part.leaves_sum = (uint64_t)reply->items[LEAVES_SUM].integer;
    answer->part.level = (unsigned)reply->items[LEVEL].integer;
    answer->part.counts = answer->part.backup != 0 && reply->items[IS_WHOLE].integer != 0 &&
                          *answered_us - follower->began_us <= LATE_US;
    answer->write_quorum = (unsigned)reply->items[WRITE_QUORUM].integer;
    return RD_OK;
}

static enum rd_err fetch_rows(const struct follower_group *group, struct connection *node,
                              struct row_spool *rows, char *reason) {
    for (;;) {
        const struct reply *reply = connection_call(node, "DYNCLUSTER", "BACKUP", "ROWS", NULL);
        if (reply == NULL || reply->type != REPLY_STRING) {
            return refused(node, reply, reason);
        }
        if (reply->text.len == 0) {
            return RD_OK;
        }
        enum rd_err err = RD_OK;
        do {
            err = row_spool_add(rows, group->folder, reply->text);
        } while (err == RD_EFULL && group->make_room(group->make_room_arg));
        if (err != RD_OK) {
            return disk_say(err, reason, "cannot write to %s: %s", group->folder,
                            err == RD_EIO ? strerror(errno) : rd_err_text(err));
        }
    }
}

/* With the lock, which it gives up while it talks to the node. */
static enum rd_err answer(struct follower *follower, struct connection *node, char *reason) {
    struct follower_group *group = follower->group;
    uint64_t answered_us = 0;
    pthread_mutex_unlock(&group->lock);
    enum rd_err err = make_cut(follower, node, &answered_us, reason);
    pthread_mutex_lock(&group->lock);
    follower->answer.answered_us = answered_us;
    follower->state = FOLLOWER_FETCHING;
    pthread_mutex_unlock(&group->lock);
    err = err == RD_OK ? fetch_rows(group, node, &follower->answer.rows, reason) : err;
    pthread_mutex_lock(&group->lock);
    follower->state = err == RD_OK ? FOLLOWER_ANSWERED : FOLLOWER_OFFLINE;
    pthread_cond_broadcast(&group->changed);
    return err;
}

/* With the lock, likewise. A cut that is asked for meanwhile waits for the reply. */
static enum rd_err tell_of_cut(struct follower *follower, struct connection *node, char *reason) {
    struct follower_group *group = follower->group;
    const bool has_coverage = group->is_measured;
    char seconds[3][24];
    snprintf(seconds[0], sizeof *seconds, "%" PRIu64, group->coverage.first_ms / 1000);
    snprintf(seconds[1], sizeof *seconds, "%" PRIu64, group->coverage.covered_ms / 1000);
    snprintf(seconds[2], sizeof *seconds, "%" PRIu64, group->keep_ms / 1000);
    follower->told_cuts = group->saved_cuts;
    pthread_mutex_unlock(&group->lock);
    const struct reply *reply =
        connection_call(node, "DYNCLUSTER", "BACKUP", "SAVED", "CUT",
                        has_coverage ? seconds[0] : NULL, seconds[1], seconds[2], NULL);
    pthread_mutex_lock(&group->lock);
    return reply != NULL ? RD_OK : refused(node, reply, reason);
}

/* With the lock. Returns when the stream has broken, or the member was removed. */
static enum rd_err serve(struct follower *follower, struct connection *node, char *reason) {
    struct follower_group *group = follower->group;
    enum rd_err err = RD_OK;
    follower->base = (struct cut_part){.node = follower->member.id, .first_log = group->log};
    hash_random_bytes(&follower->base.stream, sizeof follower->base.stream);
    follower->base.stream |= 1;
    follower->task.next_us = follower->task.retry_us = 0;
    follower->told_cuts = group->saved_cuts;
    follower->state = FOLLOWER_IDLE;
    while (err == RD_OK && !is_removed(follower)) {
        if (follower->state == FOLLOWER_ASKED) {
            err = answer(follower, node, reason);
        } else if (follower->told_cuts != group->saved_cuts) {
            err = tell_of_cut(follower, node, reason);
        } else {
            back_up_if_due(follower);
            pthread_cond_wait(&group->changed, &group->lock);
        }
    }
    follower->base.stream = 0;
    follower->state = FOLLOWER_OFFLINE;
    follower_answer_free(&follower->answer);
    return err;
}

static enum rd_err open_stream(const struct follower *follower, struct connection *node,
                               char *reason) {
    const struct reply *reply = connection_error(node) != NULL
                                    ? NULL
                                    : connection_call(node, "DYNCLUSTER", "BACKUP", "FOLLOW", NULL);
    if (reply == NULL || reply->type != REPLY_STRING || reply->text.len != NODE_ID_BYTES) {
        return refused(node, reply, reason);
    }
    if (memcmp(reply->text.data, follower->member.id.bytes, NODE_ID_BYTES) != 0) {
        return disk_say(RD_ECONF, reason, "another node answers at %s", connection_address(node));
    }
    return RD_OK;
}

static void follow_once(struct follower *follower, const char *address) {
    struct follower_group *group = follower->group;
    struct connection_options options = group->login;
    char reason[STORE_REASON_BYTES];
    options.address = address;
    struct connection *node = connection_open(&options);
    enum rd_err err = open_stream(follower, node, reason);
    if (err == RD_OK) {
        history_time_say("Following node %s at %s.", follower->name, address);
        follower->told[0] = 0;
        pthread_mutex_lock(&group->lock);
        err = serve(follower, node, reason);
        pthread_mutex_unlock(&group->lock);
    }
    connection_close(&node);
    if (err != RD_OK && strcmp(reason, follower->told) != 0) {
        history_time_say("Cannot follow node %s, and will try again: %s.", follower->name, reason);
        memcpy(follower->told, reason, sizeof reason);
    }
}

static void *run_follower(void *arg) {
    struct follower *follower = arg;
    struct follower_group *group = follower->group;
    pthread_mutex_lock(&group->lock);
    while (!is_removed(follower)) {
        char address[REPORT_ADDRESS_BYTES];
        memcpy(address, follower->member.address, sizeof address);
        pthread_mutex_unlock(&group->lock);
        follow_once(follower, address);
        usleep(RECONNECT_US);
        pthread_mutex_lock(&group->lock);
    }
    pthread_mutex_unlock(&group->lock);
    join_backup(&follower->task);
    history_time_say("Node %s is no longer a member.", follower->name);
    pthread_mutex_lock(&group->lock);
    follower->has_ended = true;
    pthread_mutex_unlock(&group->lock);
    return NULL;
}

/* ---- for the thread that makes the cuts ------------------------------------------------------ */

enum rd_err follower_group_init(struct follower_group *group) {
    pthread_condattr_t kind;
    if (pthread_condattr_init(&kind) != 0) {
        return RD_ENOMEM;
    }
    const bool is_ready = pthread_condattr_setclock(&kind, CLOCK_MONOTONIC) == 0 &&
                          pthread_cond_init(&group->changed, &kind) == 0 &&
                          pthread_mutex_init(&group->lock, NULL) == 0;
    pthread_condattr_destroy(&kind);
    return is_ready ? RD_OK : RD_ENOMEM;
}

void follower_group_wait(struct follower_group *group, uint64_t until_us) {
    const struct timespec until = {.tv_sec = (time_t)(until_us / 1000000),
                                   .tv_nsec = (long)(until_us % 1000000 * 1000)};
    (void)pthread_cond_timedwait(&group->changed, &group->lock, &until);
}

struct follower *follower_start(struct follower_group *group, const struct cluster_member *member) {
    struct follower *follower = malloc(sizeof *follower);
    if (follower == NULL) {
        return NULL;
    }
    *follower = (struct follower){.group = group, .member = *member};
    cluster_members_folder(follower->name, &member->id);
    if (thread_start(&follower->thread, "follow", run_follower, follower) != RD_OK) {
        free(follower);
        return NULL;
    }
    return follower;
}

const struct cluster_member *follower_member(const struct follower *follower) {
    return &follower->member;
}

void follower_update(struct follower *follower, const struct cluster_member *member) {
    if (!is_removed(follower)) {
        follower->member.role = member->role;
        memcpy(follower->member.address, member->address, sizeof member->address);
    }
}

enum follower_state follower_state(const struct follower *follower) {
    return follower->state;
}

void follower_ask(struct follower *follower, uint64_t began_us) {
    if (follower->state == FOLLOWER_IDLE) {
        follower->state = FOLLOWER_ASKED;
        follower->began_us = began_us;
        follower->answer.part = follower->base; /* invariant 2 */
    }
}

bool follower_is_in_time(const struct follower *follower, uint64_t began_us, uint64_t now_us) {
    if (follower->state < FOLLOWER_ASKED || follower->began_us != began_us) {
        return false;
    }
    return (follower->state == FOLLOWER_ASKED ? now_us : follower->answer.answered_us) - began_us <=
           LATE_US;
}

void follower_take(struct follower *follower, struct follower_answer *out) {
    assert(follower->state == FOLLOWER_ANSWERED);
    *out = follower->answer;
    follower->answer = (struct follower_answer){0};
    follower->state = FOLLOWER_IDLE;
}

bool follower_collect(struct follower *follower) {
    if (!follower->has_ended) {
        return false;
    }
    pthread_join(follower->thread, NULL);
    free(follower);
    return true;
}

void follower_answer_free(struct follower_answer *answer) {
    row_spool_free(&answer->rows);
    cluster_members_free(&answer->members);
    *answer = (struct follower_answer){0};
}
