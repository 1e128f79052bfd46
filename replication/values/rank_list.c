/* Members by rank, in blocks. See rank_list.h. Invariant: no block is empty. */
#include "replication/values/rank_list.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define BLOCK 256u

struct rank_block {
    struct zset_member *members; /* owned: room for BLOCK */
    uint32_t count;
    uint32_t start; /* the rank of the first, while the list is numbered */
};

int zset_member_compare(const void *a, const void *b) {
    const struct zset_member *left = a, *right = b;
    if (left->score != right->score)
        return left->score < right->score ? -1 : 1;
    return resp_slice_compare(left->name, right->name);
}

uint32_t zset_members_before(const struct zset_member *members, uint32_t count,
                             const struct zset_member *member) {
    uint32_t from = 0;
    while (from < count) {
        uint32_t middle = from + (count - from) / 2;
        if (zset_member_compare(&members[middle], member) < 0)
            from = middle + 1;
        else
            count = middle;
    }
    return from;
}

/* ---- blocks ---------------------------------------------------------------------------------- */

/* The last block that begins with a member before `member`, or the first one. */
static struct rank_block *find_block(const struct rank_list *list,
                                     const struct zset_member *member) {
    uint32_t from = 0, to = list->block_count;
    while (to - from > 1) {
        uint32_t middle = from + (to - from) / 2;
        if (zset_member_compare(list->blocks[middle].members, member) < 0)
            from = middle;
        else
            to = middle;
    }
    return &list->blocks[from];
}

/* Puts an empty block behind `index` others. NULL: no memory. */
static struct rank_block *add_block(struct rank_list *list, uint32_t index) {
    if (list->block_count == list->block_cap) {
        uint32_t cap = 2 * list->block_cap + 1;
        struct rank_block *blocks = realloc(list->blocks, cap * sizeof *blocks);
        if (blocks == NULL)
            return NULL;
        list->blocks = blocks;
        list->block_cap = cap;
    }
    struct zset_member *members = malloc(BLOCK * sizeof *members);
    if (members == NULL)
        return NULL;
    struct rank_block *block = &list->blocks[index];
    memmove(block + 1, block, (list->block_count++ - index) * sizeof *block);
    *block = (struct rank_block){.members = members};
    return block;
}

static void drop_block(struct rank_list *list, struct rank_block *block) {
    const struct rank_block *end = list->blocks + --list->block_count;
    free(block->members);
    memmove(block, block + 1, (size_t)(end - block) * sizeof *block);
}

/* The block that `member` goes into, which has room. NULL: no memory. */
static struct rank_block *make_room(struct rank_list *list, const struct zset_member *member) {
    if (list->block_count == 0)
        return add_block(list, 0);
    struct rank_block *block = find_block(list, member);
    if (block->count < BLOCK)
        return block;
    struct rank_block *upper = add_block(list, (uint32_t)(block - list->blocks) + 1);
    if (upper == NULL)
        return NULL;
    block = upper - 1;
    block->count = upper->count = BLOCK / 2;
    memcpy(upper->members, block->members + BLOCK / 2, BLOCK / 2 * sizeof *member);
    return zset_member_compare(upper->members, member) < 0 ? upper : block;
}

static void number_blocks(struct rank_list *list) {
    for (uint32_t i = 0, rank = 0; !list->numbered && i < list->block_count; i++) {
        list->blocks[i].start = rank;
        rank += list->blocks[i].count;
    }
    list->numbered = true;
}

/* ---- the list -------------------------------------------------------------------------------- */

void rank_list_free(struct rank_list *list) {
    for (uint32_t i = 0; i < list->block_count; i++)
        free(list->blocks[i].members);
    free(list->blocks);
    *list = (struct rank_list){0};
}

enum rd_err rank_list_add(struct rank_list *list, const struct zset_member *member) {
    struct rank_block *block = list->count < INT32_MAX ? make_room(list, member) : NULL;
    if (block == NULL)
        return RD_ENOMEM;
    uint32_t at = zset_members_before(block->members, block->count, member);
    memmove(block->members + at + 1, block->members + at, (block->count++ - at) * sizeof *member);
    block->members[at] = *member;
    list->count++;
    list->numbered = false;
    return RD_OK;
}

void rank_list_remove(struct rank_list *list, const struct zset_member *member) {
    struct rank_block *block = find_block(list, member);
    const struct rank_block *last = &list->blocks[list->block_count - 1];
    uint32_t at = zset_members_before(block->members, block->count, member);
    while (at == block->count || block->members[at].name.data != member->name.data) {
        assert(at < block->count || block < last);
        if (at++ == block->count) {
            block++;
            at = 0;
        }
    }
    memmove(block->members + at, block->members + at + 1, (--block->count - at) * sizeof *member);
    list->count--;
    list->numbered = false;
    if (block->count == 0) {
        drop_block(list, block);
    } else if (block < last && block->count + block[1].count <= BLOCK / 2) {
        memcpy(block->members + block->count, block[1].members, block[1].count * sizeof *member);
        block->count += block[1].count;
        drop_block(list, block + 1);
    }
}

uint32_t rank_list_before(struct rank_list *list, const struct zset_member *member) {
    if (list->count == 0)
        return 0;
    number_blocks(list);
    const struct rank_block *block = find_block(list, member);
    return block->start + zset_members_before(block->members, block->count, member);
}

const struct zset_member *rank_list_at(struct rank_list *list, uint32_t rank) {
    uint32_t from = 0, to = list->block_count;
    assert(rank < list->count);
    number_blocks(list);
    while (to - from > 1) {
        uint32_t middle = from + (to - from) / 2;
        if (list->blocks[middle].start <= rank)
            from = middle;
        else
            to = middle;
    }
    return &list->blocks[from].members[rank - list->blocks[from].start];
}

const struct zset_member *rank_list_find(struct rank_list *list, const struct zset_member *member) {
    const uint32_t rank = rank_list_before(list, member);
    const struct zset_member *found = rank < list->count ? rank_list_at(list, rank) : NULL;
    return found != NULL && zset_member_compare(found, member) == 0 ? found : NULL;
}

size_t rank_list_bytes(const struct rank_list *list) {
    return (size_t)list->block_count * BLOCK * sizeof(struct zset_member) +
           list->block_cap * sizeof(struct rank_block);
}
