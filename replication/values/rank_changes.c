/* Changes in the order of a sorted set. See rank_changes.h. */
#include "replication/values/rank_changes.h"

void rank_changes_free(struct rank_changes *changes) {
    rank_list_free(&changes->hidden);
    rank_list_free(&changes->added);
}

static enum rd_err take_out(struct rank_changes *changes, const struct element *element) {
    const struct zset_member member = zset_member_of(element->name, element->value);
    const struct zset_member *added = rank_list_find(&changes->added, &member);
    if (added == NULL)
        return rank_list_add(&changes->hidden, &member);
    const struct zset_member same = *added;
    rank_list_remove(&changes->added, &same);
    return RD_OK;
}

enum rd_err rank_changes_replace(struct rank_changes *changes, const struct element *old,
                                 const struct element *now) {
    const enum rd_err err = old != NULL ? take_out(changes, old) : RD_OK;
    if (err != RD_OK || now == NULL)
        return err;
    const struct zset_member member = zset_member_of(now->name, now->value);
    return rank_list_add(&changes->added, &member);
}
