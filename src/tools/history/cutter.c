/* Making cuts; see cutter.h. */
#include "tools/history/cutter.h"

#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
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

/* A late answer is newer than the cut that it was asked for, so it goes into no cut before the
 * next. */
static uint64_t gather(struct cutter *cutter, struct answers *late, struct answers *now,
                       uint64_t *began_ms) {
    struct follower **followers = followers_of(cutter);
    pthread_mutex_lock(&cutter->group.lock);
    const uint64_t began_us = timing_now_us();
    *began_ms = most(timing_wall_ms(), cutter->last_ms + 1);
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

/* Frees the answers, also after an error. */
static enum rd_err make_record(struct cutter *cutter, struct answers *answers, enum rd_err err,
                               struct cut_record *out) {
    struct buf *parts = calloc(answers->count + 1, sizeof *parts);
    err = err == RD_OK && parts == NULL ? RD_ENOMEM : err;
    err = err == RD_OK ? cutter_judge(answers->items, answers->count, &out->cut) : err;
    for (size_t i = 0; i < answers->count && err == RD_OK; i++) {
        parts[i] = answers->items[i].rows;
        err = cutter_follow(cutter, &answers->items[i].members);
    }
    err = err == RD_OK ? cut_rows_pack(parts, answers->count, &out->rows) : err;
    out->cut.is_standalone = cutter->is_standalone;
    for (size_t i = 0; i < answers->count; i++) {
        follower_answer_free(&answers->items[i]);
    }
    free(answers->items);
    free(parts);
    return err;
}

enum rd_err cutter_cut(struct cutter *cutter, struct cut_record *late, struct cut_record *now) {
    const size_t room = follower_count(cutter) + 1;
    struct answers earlier = {.items = calloc(room, sizeof *earlier.items)};
    struct answers timely = {.items = calloc(room, sizeof *timely.items)};
    enum rd_err err = earlier.items == NULL || timely.items == NULL ? RD_ENOMEM : RD_OK;
    if (err == RD_OK) {
        uint64_t began_ms = 0;
        const uint64_t began_us = gather(cutter, &earlier, &timely, &began_ms);
        uint64_t took_us = 0;
        for (size_t i = 0; i < timely.count; i++) {
            took_us = most(took_us, timely.items[i].answered_us - began_us);
        }
        late->cut.began_ms = late->cut.time_ms = now->cut.began_ms = began_ms;
        now->cut.time_ms = began_ms + took_us / 1000 + 2; /* both are rounded down */
        cutter->last_ms = now->cut.time_ms;
    }
    err = make_record(cutter, &earlier, err, late);
    return make_record(cutter, &timely, err, now);
}

void cutter_free_record(struct cut_record *record) {
    cut_free(&record->cut);
    buf_free(&record->rows);
}
