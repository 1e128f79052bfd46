/* A large collection in pieces; see pieces.h. */
#include "tools/transfer/pieces.h"

#include <stdlib.h>

#include "base/bounds.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_stream.h"
#include "exec/types/rdb/rdb_types.h"
#include "replication/collection/element/element_key.h"
#include "replication/values/elements/zset_member.h"

#define TIMED_FIELD_BYTES 16 /* lengths and time */
#define MOST_COMPRESSED 100  /* LZF makes a string less than so many times shorter */

bool pieces_are_due(struct resp_slice payload) {
    static const uint8_t types[] = {RDB_SET,
                                    RDB_SET_INTSET,
                                    RDB_SET_LISTPACK,
                                    RDB_HASH,
                                    RDB_HASH_ZIPLIST,
                                    RDB_HASH_LISTPACK,
                                    RDB_HASH_TIMED,
                                    RDB_HASH_TIMED_LISTPACK,
                                    RDB_HASH_TIMED_VALKEY,
                                    RDB_HASH_TEMPLATE_LISTPACK,
                                    RDB_HASH_TEMPLATE_ARRAY,
                                    RDB_ZSET_TEXT,
                                    RDB_ZSET,
                                    RDB_ZSET_ZIPLIST,
                                    RDB_ZSET_LISTPACK,
                                    RDB_LIST,
                                    RDB_LIST_ZIPLIST,
                                    RDB_LIST_ZIPLISTS,
                                    RDB_LIST_LISTPACKS};
    if (payload.len <= PIECE_BYTES / MOST_COMPRESSED ||
        (memchr(types, payload.data[0], sizeof types) == NULL && !rdb_is_stream(payload.data[0]))) {
        return false;
    }
    return payload.len > PIECE_BYTES || rdb_unpacks_beyond(payload, PIECE_BYTES);
}

/* A piece should write few leaves of the tree, which has elements in the order of these hashes. */
static uint64_t rank_of(struct resp_slice name) {
    return element_name_hash(name) >> (8 * ELEMENT_HASH_BYTES - 32);
}

static int compare_ranks(const void *left, const void *right) {
    const uint64_t *a = left;
    const uint64_t *b = right;
    return (*a > *b) - (*a < *b);
}

static enum rd_err sort(struct pieces *pieces) {
    uint32_t count = elements_count(pieces->elements);
    pieces->order = calloc(count, sizeof *pieces->order);
    if (pieces->order == NULL) {
        return RD_ENOMEM;
    }
    for (uint32_t i = 0; i < count; i++) {
        pieces->order[i] = rank_of(elements_at(pieces->elements, i)->name) << 32 | i;
    }
    qsort(pieces->order, count, sizeof *pieces->order, compare_ranks);
    return RD_OK;
}

static const struct element *element_at(const struct pieces *pieces, uint32_t at) {
    return elements_at(pieces->elements, pieces->order == NULL ? at : (uint32_t)pieces->order[at]);
}

/* The index behind the last element of the next piece. */
static uint32_t piece_end(const struct pieces *pieces) {
    uint32_t count = elements_count(pieces->elements);
    uint32_t end = pieces->next;
    for (size_t bytes = 0;
         end < count && end - pieces->next < PIECE_ELEMENTS && bytes < PIECE_BYTES;) {
        const struct element *element = element_at(pieces, end++);
        bytes += element->name.len + element->value.len;
    }
    return end;
}

enum rd_err pieces_first(struct pieces *pieces, uint64_t bulk_bytes, struct buf *payload) {
    struct elements first;
    if (pieces->elements->kind == KIND_STREAM) {
        return pieces_first_of_stream(pieces, bulk_bytes, payload);
    }
    enum rd_err err = pieces->elements->kind == KIND_LIST ? RD_OK : sort(pieces);
    elements_init(&first, pieces->elements->kind, 0);
    pieces->next = piece_end(pieces);
    uint32_t i = 0;
    for (size_t bytes = 0; err == RD_OK && i < elements_count(pieces->elements); i++) {
        const struct element *element = element_at(pieces, i);
        if (i >= pieces->next && element->expires_ms == 0) {
            continue;
        }
        bytes += element->name.len + element->value.len + TIMED_FIELD_BYTES;
        if (i >= pieces->next && bytes > bulk_bytes / 2) {
            break;
        }
        err = elements_put(&first, element->name, element->value, element->expires_ms);
    }
    pieces->timed_end = pieces->next_time = i;
    err = err == RD_OK ? rdb_dump_elements(&first, payload) : err;
    elements_free(&first);
    return err;
}

/* Puts the words of an element behind `count` others, and returns how many there are then. */
static size_t add_words(struct pieces *pieces, size_t count, const struct element *element) {
    const enum kind kind = pieces->elements->kind;
    if (kind == KIND_ZSET) {
        char *score = pieces->scores[count / 2 - 1];
        pieces->words[count++] =
            (struct resp_slice){(const uint8_t *)score, double_text(zset_score(element), score)};
    }
    if (kind != KIND_LIST) {
        pieces->words[count++] = element->name;
    }
    if (kind == KIND_HASH || kind == KIND_LIST) {
        pieces->words[count++] = element->value;
    }
    return count;
}

/* Puts the next HPEXPIREAT into `words`, and returns how many they are; 2: there is none. */
static size_t next_field_time(struct pieces *pieces) {
    while (pieces->next_time < elements_count(pieces->elements)) {
        const struct element *field = element_at(pieces, pieces->next_time++);
        if (field->expires_ms != 0) {
            pieces->words[0] = resp_slice_text("HPEXPIREAT");
            pieces->words[2] =
                transfer_number(pieces->time, least(field->expires_ms, PIECE_LATEST_FIELD_MS));
            pieces->words[3] = resp_slice_text("FIELDS");
            pieces->words[4] = resp_slice_text("1");
            pieces->words[5] = field->name;
            return 6;
        }
    }
    return 2;
}

/* As pieces_next, without the expiry of the key. */
static size_t next_of_elements(struct pieces *pieces) {
    static const char *const commands[] = {
        [KIND_HASH] = "HSET", [KIND_SET] = "SADD", [KIND_ZSET] = "ZADD", [KIND_LIST] = "RPUSH"};
    struct resp_slice *words = pieces->words;
    size_t count = 2;
    words[0] = resp_slice_text(commands[pieces->elements->kind]);
    words[1] = pieces->name;
    while (count == 2 && pieces->next < elements_count(pieces->elements)) {
        for (uint32_t end = piece_end(pieces); pieces->next < end; pieces->next++) {
            const struct element *element = element_at(pieces, pieces->next);
            if (element->expires_ms == 0 || pieces->next >= pieces->timed_end) {
                count = add_words(pieces, count, element);
            }
        }
    }
    count = count == 2 ? next_field_time(pieces) : count;
    return count > 2 ? count : 0;
}

size_t pieces_next(struct pieces *pieces) {
    pieces->words = pieces->room;
    const size_t count = pieces->elements->kind == KIND_STREAM ? pieces_next_of_stream(pieces)
                                                               : next_of_elements(pieces);
    if (count > 0 || pieces->err != RD_OK || pieces->expires_ms == 0 || pieces->has_ended) {
        return count;
    }
    pieces->has_ended = true;
    pieces->words[0] = resp_slice_text("PEXPIREAT");
    pieces->words[1] = pieces->name;
    pieces->words[2] = transfer_number(pieces->time, pieces->expires_ms);
    return 3;
}

const char *pieces_length_command(enum kind kind) {
    static const char *const commands[KIND_LAST + 1] = {
        [KIND_STRING] = "STRLEN", [KIND_HASH] = "HLEN", [KIND_SET] = "SCARD",
        [KIND_ZSET] = "ZCARD",    [KIND_LIST] = "LLEN", [KIND_STREAM] = "XLEN"};
    return commands[kind];
}

void pieces_free(struct pieces *pieces) {
    free(pieces->order);
    pieces->order = NULL;
    arena_free(&pieces->arena);
}
