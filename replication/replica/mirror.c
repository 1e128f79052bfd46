/* The table of places on their way, and of what was sent after them; see mirror.h. */
#include "replication/replica/mirror.h"

#include <assert.h>
#include <stdlib.h>

#include "replication/core/question.h"

#define NO_PLACE UINT32_MAX

void mirror_init(struct mirror *mirror, struct core *core, struct peers *peers) {
    /* Peers may still answer what this process asked in its last life: see coordinator_init. */
    *mirror = (struct mirror){.core = core,
                              .peers = peers,
                              .first_free = NO_PLACE,
                              .next_id = core->actors.incarnation & INT32_MAX};
}

void mirror_free(struct mirror *mirror) {
    for (uint32_t i = 0; i < mirror->count; i++)
        blob_unref(mirror->sent[i].key);
    free(mirror->sent);
    free(mirror->to);
    free(mirror->from);
    free(mirror->flags);
    progress_free(&mirror->progress);
    *mirror = (struct mirror){0};
}

/* Sets one entry of a table of partitions. */
static enum rd_err set(struct mirror *mirror, uint16_t **table, uint32_t *count, uint16_t partition,
                       uint16_t member) {
    if (*table == NULL && member == MEMBER_NONE)
        return RD_OK;
    if (*table == NULL) {
        uint32_t partitions = mirror->core->conf.partitions;
        *table = malloc(partitions * sizeof(**table));
        if (*table == NULL)
            return RD_ENOMEM;
        for (uint32_t p = 0; p < partitions; p++)
            (*table)[p] = MEMBER_NONE;
    }
    if (member != MEMBER_NONE && mirror->giving + mirror->taking == 0)
        progress_start(&mirror->progress, mirror->core->now.mono_us);
    if (member != MEMBER_NONE)
        progress_begin(&mirror->progress, mirror->core->conf.partitions, partition);
    *count += member != MEMBER_NONE;
    *count -= (*table)[partition] != MEMBER_NONE;
    (*table)[partition] = member;
    return RD_OK;
}

enum rd_err mirror_give(struct mirror *mirror, uint16_t partition, uint16_t member) {
    if (mirror->flags == NULL && member != MEMBER_NONE)
        mirror->flags = calloc(mirror->core->conf.partitions, 1);
    if (mirror->flags == NULL)
        return member == MEMBER_NONE ? RD_OK : RD_ENOMEM;
    mirror->flags[partition] = 0;
    return set(mirror, &mirror->to, &mirror->giving, partition, member);
}

enum rd_err mirror_take(struct mirror *mirror, uint16_t partition, uint16_t member) {
    return set(mirror, &mirror->from, &mirror->taking, partition, member);
}

/* A free place in the table; NULL without memory, or if too many are under way. */
static struct mirrored *new_place(struct mirror *mirror) {
    if (mirror->first_free != NO_PLACE) {
        struct mirrored *place = &mirror->sent[mirror->first_free];
        mirror->first_free = place->next_free;
        return place;
    }
    if (mirror->count == mirror->cap) {
        uint32_t cap = mirror->cap == 0 ? 64 : mirror->cap * 2;
        struct mirrored *grown =
            cap > MIRROR_MAX ? NULL : realloc(mirror->sent, cap * sizeof(*grown));
        if (grown == NULL)
            return NULL;
        mirror->sent = grown;
        mirror->cap = cap;
    }
    return &mirror->sent[mirror->count++];
}

static void free_place(struct mirror *mirror, struct mirrored *place) {
    *place = (struct mirrored){.next_free = mirror->first_free};
    mirror->first_free = (uint32_t)(place - mirror->sent);
}

static void lose(struct mirror *mirror, uint16_t partition) {
    mirror->flags[partition] |= MIRROR_LOST;
    mirror->any_lost = true;
}

/* While this node's region keeps a home replica, its writes wait for no other. Another region that
 * leaves is not going to be used. It would also wait for this node in turn. */
static bool may_be_used(const struct mirror *mirror, uint16_t partition, uint16_t home) {
    const struct placement *placement = mirror->placement;
    uint16_t wanted[PREFLIST_MAX_N];
    bool stays = false;
    if (placement_is_far(placement, home) &&
        !placement_is_far(placement, mirror_to(mirror, partition)))
        return false;
    for (size_t i = placement_wanted(placement, partition, wanted); i > 0; i--)
        stays |= placement_same_region(placement, wanted[i - 1], home);
    return (stays || !placement_is_far(placement, home)) &&
           !node_id_is_estate(&mirror->peers->members->items[home].id);
}

size_t mirror_targets(const struct mirror *mirror, uint16_t partition,
                      uint16_t out[MIRROR_MOST_TARGETS]) {
    uint16_t homes[PREFLIST_MAX_N];
    size_t count = 0;
    out[count++] = mirror_to(mirror, partition);
    if ((mirror->flags[partition] & MIRROR_TO_ALL) == 0)
        return count;
    const size_t home_count = placement_homes(mirror->placement, partition, homes);
    for (size_t i = 0; i < home_count; i++)
        if (homes[i] != MEMBER_SELF && homes[i] != out[0] &&
            may_be_used(mirror, partition, homes[i]))
            out[count++] = homes[i];
    return count;
}

bool mirror_send(struct mirror *mirror, uint16_t partition, struct blob *key, struct blob *row,
                 uint64_t batch) {
    if (mirror_to(mirror, partition) == MEMBER_NONE)
        return false;
    const bool is_awaited =
        (mirror->flags[partition] & MIRROR_UNAWAITED) == 0 ||
        strictness_marks_key(&mirror->core->strictness, (struct resp_slice){key->bytes, key->len});
    struct mirrored *place = new_place(mirror);
    if (place == NULL) {
        lose(mirror, partition);
        return is_awaited;
    }
    uint64_t number = ++mirror->next_id & QUESTION_NUMBER_MASK;
    uint64_t id = question_name(QUESTION_MIRROR, number, (uint64_t)(place - mirror->sent));
    *place = (struct mirrored){.id = id,
                               .key = blob_ref(key),
                               .batch = batch,
                               .since_us = mirror->core->now.mono_us,
                               .partition = partition};
    struct wire_msg msg = {.kind = WIRE_WRITE};
    msg.write.id = place->id;
    msg.write.key = (struct resp_slice){key->bytes, key->len};
    msg.write.object = (struct resp_slice){row->bytes, row->len};
    place->awaited_count = (uint16_t)mirror_targets(mirror, partition, place->awaited);
    bool is_sent = true;
    for (size_t i = 0; i < place->awaited_count && is_sent; i++)
        is_sent = peers_say(mirror->peers, place->awaited[i], &msg);
    if (!is_sent) {
        lose(mirror, partition);
        blob_unref(place->key);
        free_place(mirror, place);
    }
    return is_awaited;
}

/* False: `member` was not awaited. */
static bool strike(struct mirrored *sent, uint16_t member) {
    for (size_t i = 0; i < sent->awaited_count; i++)
        if (sent->awaited[i] == member) {
            sent->awaited[i] = sent->awaited[--sent->awaited_count];
            return true;
        }
    return false;
}

bool mirror_answered(struct mirror *mirror, uint64_t id, uint16_t member, enum rd_err err,
                     struct mirrored *out) {
    uint32_t index = question_index(id);
    if (index >= mirror->count || mirror->sent[index].id != id ||
        !strike(&mirror->sent[index], member)) {
        mirror->core->stats.late_answers++;
        return false;
    }
    if (err == RD_OK && mirror->sent[index].awaited_count > 0)
        return false;
    *out = mirror->sent[index];
    free_place(mirror, &mirror->sent[index]);
    return true;
}

void mirror_forget(struct mirror *mirror, uint16_t partition) {
    for (uint32_t i = 0; i < mirror->count; i++)
        if (mirror->sent[i].id != 0 && mirror->sent[i].partition == partition) {
            blob_unref(mirror->sent[i].key);
            free_place(mirror, &mirror->sent[i]);
        }
}

void mirror_give_up(struct mirror *mirror, uint64_t patience_us) {
    uint64_t now_us = mirror->core->now.mono_us;
    for (uint32_t i = 0; mirror->giving > 0 && i < mirror->count; i++)
        if (mirror->sent[i].id != 0 &&
            mirror->sent[i].since_us + patience_us +
                    core_delay_us(mirror->core, mirror->sent[i].since_us) <=
                now_us)
            lose(mirror, mirror->sent[i].partition);
}

static uint32_t count_set(const struct mirror *mirror, const uint16_t *table) {
    uint32_t count = 0;
    for (uint32_t p = 0; table != NULL && p < mirror->core->conf.partitions; p++)
        count += table[p] != MEMBER_NONE;
    return count;
}

void mirror_check(const struct mirror *mirror) {
    uint32_t open = 0, unused = 0;
    assert(count_set(mirror, mirror->to) == mirror->giving);
    assert(count_set(mirror, mirror->from) == mirror->taking);
    for (uint32_t p = 0; mirror->flags != NULL && p < mirror->core->conf.partitions; p++) {
        bool given = mirror_to(mirror, (uint16_t)p) != MEMBER_NONE;
        assert(mirror->flags[p] == 0 || given);
        assert((mirror->flags[p] & MIRROR_LOST) == 0 || mirror->any_lost);
    }
    for (uint32_t i = 0; i < mirror->count; i++) {
        const struct mirrored *sent = &mirror->sent[i];
        if (sent->id == 0)
            continue;
        open++;
        assert(question_index(sent->id) == i && question_origin(sent->id) == QUESTION_MIRROR);
        assert(sent->key != NULL && mirror_to(mirror, sent->partition) != MEMBER_NONE);
    }
    for (uint32_t i = mirror->first_free; i != NO_PLACE; i = mirror->sent[i].next_free) {
        assert(i < mirror->count && mirror->sent[i].id == 0);
        unused++;
        assert(open + unused <= mirror->count); /* else the free places form a circle */
    }
    assert(open + unused == mirror->count);
}
