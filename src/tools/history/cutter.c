/* Making cuts; see cutter.h. */
#include "tools/history/cutter.h"

#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "store/common/disk.h"
#include "store/common/timing.h"
#include "tools/history/cut_rows.h"

/* A node that has answered in time may take so long to send its rows. */
#define FETCH_US 4000000
#define LOOK_US 10000

struct answers {
    struct follower_answer *items; /* owned, with room for one of each follower */
    size_t count;
};

static struct follower **followers_of(const struct cutter *cutter) {
    return (struct follower **)cutter->followers.base;
}

static size_t follower_count(const struct cutter *cutter) {
    return buf_len(&cutter->followers) / sizeof(struct follower *);
}

/* ---- members --------------------------------------------------------------------------------- */

static enum rd_err follow_member(struct cutter *cutter, const struct cluster_member *member) {
    uint8_t *room = NULL;
    for (size_t i = 0; i < follower_count(cutter); i++) {
        struct follower *follower = followers_of(cutter)[i];
        if (node_id_compare(&follower_member(follower)->id, &member->id) == 0) {
            follower_update(follower, member);
            return RD_OK;
        }
    }
    if (member->role >= ROLE_ORPHANED) {
        return RD_OK;
    }
    const enum rd_err err = buf_reserve(&cutter->followers, sizeof(struct follower *), &room);
    struct follower *follower = err == RD_OK ? follower_start(&cutter->group, member) : NULL;
    return follower == NULL ? RD_ENOMEM
                            : buf_append(&cutter->followers, &follower, sizeof(struct follower *));
}

enum rd_err cutter_follow(struct cutter *cutter, const struct cluster_members *members) {
    enum rd_err err = RD_OK;
    size_t kept = 0;
    pthread_mutex_lock(&cutter->group.lock);
    for (size_t i = 0; i < follower_count(cutter); i++) {
        struct follower *follower = followers_of(cutter)[i];
        if (!follower_collect(follower)) {
            followers_of(cutter)[kept++] = follower;
        }
    }
    buf_truncate(&cutter->followers, kept * sizeof(struct follower *));
    for (size_t i = 0; i < members->count && err == RD_OK; i++) {
        err = follow_member(cutter, &members->items[i]);
    }
    pthread_mutex_unlock(&cutter->group.lock);
    return err;
}

bool cutter_has_stream(struct cutter *cutter) {
    bool has_stream = false;
    pthread_mutex_lock(&cutter->group.lock);
    for (size_t i = 0; i < follower_count(cutter); i++) {
        has_stream |= follower_state(followers_of(cutter)[i]) != FOLLOWER_OFFLINE;
    }
    pthread_mutex_unlock(&cutter->group.lock);
    return has_stream;
}

bool cutter_knows(struct cutter *cutter, const char *name) {
    bool is_known = false;
    pthread_mutex_lock(&cutter->group.lock);
    for (size_t i = 0; i < follower_count(cutter); i++) {
        char own[NODE_FOLDER_HEX + 1];
        cluster_members_folder(own, &follower_member(followers_of(cutter)[i])->id);
        is_known |= strcmp(own, name) == 0;
    }
    pthread_mutex_unlock(&cutter->group.lock);
    return is_known;
}

/* ---- judging --------------------------------------------------------------------------------- */

/* A node is a member as long as one of the others takes it for one. */
static enum rd_err unite(struct cluster_members *all, const struct cluster_members *more) {
    struct cluster_member *items = realloc(all->items, (all->count + more->count) * sizeof *items);
    if (items == NULL) {
        return RD_ENOMEM;
    }
    all->items = items;
    for (size_t i = 0; i < more->count; i++) {
        const struct cluster_member *member = &more->items[i];
        const struct cluster_member *known = cluster_members_find(all, &member->id);
        if (known == NULL) {
            items[all->count++] = *member;
        } else if (member->role < known->role) {
            items[known - items].role = member->role;
        }
    }
    return RD_OK;
}

enum rd_err cutter_judge(const struct follower_answer *answers, size_t count, struct cut *cut) {
    struct cluster_members members = {0};
    struct node_id *present = calloc(count + 1, sizeof *present);
    size_t present_count = 0;
    unsigned write_quorum = INT32_MAX;
    enum rd_err err = present == NULL ? RD_ENOMEM : RD_OK;
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        const struct follower_answer *answer = &answers[i];
        if (answer->part.counts) {
            present[present_count++] = answer->part.node;
        }
        write_quorum = (unsigned)least(write_quorum, answer->write_quorum);
        err = buf_append(&cut->parts, &answer->part, sizeof answer->part);
        err = err == RD_OK ? unite(&members, &answer->members) : err;
    }
    for (size_t i = 0; i < members.count; i++) {
        cut->members += members.items[i].role != ROLE_GONE;
    }
    cut->write_quorum = write_quorum;
    cut->is_complete = err == RD_OK && present_count > 0 &&
                       cluster_members_suffice(&members, write_quorum, present, present_count);
    cluster_members_free(&members);
    free(present);
    return err;
}

/* ---- cutting --------------------------------------------------------------------------------- */

static bool is_awaited(const struct cutter *cutter, uint64_t began_us, uint64_t now_us) {
    for (size_t i = 0; i < follower_count(cutter); i++) {
        const struct follower *follower = followers_of(cutter)[i];
        if (follower_state(follower) != FOLLOWER_ANSWERED &&
            follower_is_in_time(follower, began_us, now_us)) {
            return now_us - began_us < FETCH_US;
        }
    }
    return false;
}

/* A small step back of the clock is waited out. After a large one the last times were probably
 * wrong, and to go on from them would leave no real time to restore. */
static uint64_t next_time_ms(const struct cutter *cutter) {
    const uint64_t now_ms = timing_wall_ms();
    return now_ms + CUT_GAP_MS < cutter->last_ms ? now_ms : most(now_ms, cutter->last_ms + 1);
}

/* A late answer is newer than the cut that it was asked for, so it goes into no cut before the
 * next. */
static uint64_t gather(struct cutter *cutter, struct answers *late, struct answers *now,
                       uint64_t *began_ms) {
    struct follower **followers = followers_of(cutter);
    pthread_mutex_lock(&cutter->group.lock);
    const uint64_t began_us = timing_now_us();
    *began_ms = next_time_ms(cutter);
    for (size_t i = 0; i < follower_count(cutter); i++) {
        if (follower_state(followers[i]) == FOLLOWER_ANSWERED) {
            follower_take(followers[i], &late->items[late->count]);
            late->items[late->count++].part.counts = false;
        }
        follower_ask(followers[i], began_us);
    }
    pthread_cond_broadcast(&cutter->group.changed);
    while (is_awaited(cutter, began_us, timing_now_us())) {
        follower_group_wait(&cutter->group, timing_now_us() + LOOK_US);
    }
    for (size_t i = 0; i < follower_count(cutter); i++) {
        if (follower_state(followers[i]) == FOLLOWER_ANSWERED &&
            follower_is_in_time(followers[i], began_us, 0)) {
            follower_take(followers[i], &now->items[now->count++]);
        }
    }
    pthread_mutex_unlock(&cutter->group.lock);
    return began_us;
}

/* ---- writing --------------------------------------------------------------------------------- */

struct output {
    cutter_write_fn *write;
    void *arg;
    char *reason;
};

static enum rd_err cannot_cut(enum rd_err err, char *reason) {
    return disk_say(err, reason, "cannot make a cut: %s", rd_err_text(err));
}

/* Appends the stored form of the next piece of each answer. */
static enum rd_err pack_pieces(struct answers *answers, struct buf *out, bool *is_last) {
    struct buf *pieces = calloc(answers->count, sizeof *pieces);
    enum rd_err err = pieces == NULL ? RD_ENOMEM : RD_OK;
    *is_last = true;
    for (size_t i = 0; i < answers->count && err == RD_OK; i++) {
        err = row_spool_next(&answers->items[i].rows, &pieces[i]);
        *is_last &= row_spool_has_ended(&answers->items[i].rows);
    }
    err = err == RD_OK ? cut_rows_pack(pieces, answers->count, out) : err;
    free(pieces);
    return err;
}

/* What the records before the last one say of a cut (invariant 5 of cut.h). */
static enum rd_err copy_uncounted(struct cut *to, const struct cut *from) {
    const enum rd_err err = cut_copy(to, from);
    to->is_complete = false;
    for (size_t i = 0; i < cut_part_count(to); i++) {
        ((struct cut_part *)to->parts.base)[i].counts = false;
    }
    return err;
}

/* Completes `*cut`, which has its times, and writes its records. */
static enum rd_err write_cut(struct cutter *cutter, struct answers *answers, struct cut *cut,
                             const struct output *output) {
    struct cut uncounted = {0};
    struct buf rows = {0};
    bool is_last = answers->count == 0;
    cut->is_standalone = cutter->is_standalone;
    enum rd_err err = cutter_judge(answers->items, answers->count, cut);
    for (size_t i = 0; i < answers->count && err == RD_OK; i++) {
        err = cutter_follow(cutter, &answers->items[i].members);
    }
    err = err == RD_OK ? copy_uncounted(&uncounted, cut) : err;
    err = err == RD_OK ? RD_OK : cannot_cut(err, output->reason);
    while (err == RD_OK && !is_last) {
        buf_truncate(&rows, 0);
        err = pack_pieces(answers, &rows, &is_last);
        err = err == RD_OK ? output->write(output->arg, is_last ? cut : &uncounted,
                                           resp_slice_of(&rows), output->reason)
                           : cannot_cut(err, output->reason);
    }
    buf_free(&rows);
    cut_free(&uncounted);
    return err;
}

static void free_answers(struct answers *answers) {
    for (size_t i = 0; i < answers->count; i++) {
        follower_answer_free(&answers->items[i]);
    }
    free(answers->items);
}

enum rd_err cutter_cut(struct cutter *cutter, cutter_write_fn *write, void *arg, struct cut *out,
                       char reason[STORE_REASON_BYTES]) {
    const struct output output = {write, arg, reason};
    const size_t room = follower_count(cutter) + 1;
    struct answers earlier = {.items = calloc(room, sizeof *earlier.items)};
    struct answers timely = {.items = calloc(room, sizeof *timely.items)};
    struct cut late = {0};
    enum rd_err err = RD_ENOMEM;
    if (earlier.items == NULL || timely.items == NULL) {
        (void)cannot_cut(err, reason);
    } else {
        const uint64_t began_us = gather(cutter, &earlier, &timely, &out->began_ms);
        uint64_t took_us = 0;
        for (size_t i = 0; i < timely.count; i++) {
            took_us = most(took_us, timely.items[i].answered_us - began_us);
        }
        late.began_ms = late.time_ms = out->began_ms;
        out->time_ms = out->began_ms + took_us / 1000 + 2; /* both are rounded down */
        cutter->last_ms = out->time_ms;
        err = write_cut(cutter, &earlier, &late, &output);
    }
    free_answers(&earlier);
    err = err == RD_OK ? write_cut(cutter, &timely, out, &output) : err;
    free_answers(&timely);
    cut_free(&late);
    return err;
}
