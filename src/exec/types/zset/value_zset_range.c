/* Ranges of sorted sets: shown, counted, removed. How a range is found: zset_range.h. */
#include "exec/types/collections.h"
#include "exec/types/zset/zset_commands.h"
#include "exec/types/zset/zset_range.h"

/* ---- ZRANGE and its relatives ---------------------------------------------------------------- */

/* ZRANGE, ZREVRANGE, ZRANGEBYSCORE, ZREVRANGEBYSCORE, ZRANGEBYLEX, ZREVRANGEBYLEX. */
void value_zrange(struct value_op *op) {
    struct zset_range range = {0};
    struct zset_found found;
    bool scores = false;
    if (!zset_parse_range(op, 2, &range, &scores) || value_checked(op) ||
        !collection_is(op, KIND_ZSET)) {
        return;
    }
    op->err = zset_find(op->elements, &range, &found);
    if (op->err != RD_OK) {
        return;
    }
    zset_write(op, &found, scores);
    zset_found_free(&found);
}

/* ---- counting and removing ------------------------------------------------------------------- */

/* ZCOUNT and ZLEXCOUNT. */
void value_zcount(struct value_op *op) {
    struct zset_range range = {.by = op->name[1] == 'l' ? ZSET_BY_NAME : ZSET_BY_SCORE,
                               .limit = -1};
    uint32_t count;
    if (!zset_parse_bounds(op, 2, 3, &range) || value_checked(op) ||
        !collection_is(op, KIND_ZSET)) {
        return;
    }
    op->err = zset_count(op->elements, &range, &count);
    if (op->err == RD_OK) {
        resp_write_int(&op->w, count);
    }
}

/* ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX. */
void value_zremrange(struct value_op *op) {
    struct zset_range range = {.by = zset_by_of(op->name), .limit = -1};
    uint32_t count = 0;
    if (!zset_parse_bounds(op, 2, 3, &range) || value_checked(op) ||
        !collection_is(op, KIND_ZSET)) {
        return;
    }
    op->err = zset_remove(op->elements, &range, &count);
    resp_write_int(&op->w, count);
}
