/* A bitmap of databases. See database_set.h. */
#include "replication/values/ring/database_set.h"

#include <assert.h>
#include <stdio.h>

#include "replication/version/bytes.h"

#define LONGEST_SHOWN sizeof(",16382,...")

bool database_set_add(struct database_set *set, uint32_t number) {
    assert(number < DATABASE_SCRIPTS);
    if (database_set_has(set, number))
        return false;
    set->bits[number / 64] |= UINT64_C(1) << number % 64;
    set->count++;
    return true;
}

void database_set_remove(struct database_set *set, uint32_t number) {
    set->count -= database_set_has(set, number);
    set->bits[number / 64] &= ~(UINT64_C(1) << number % 64);
}

uint32_t database_set_next(const struct database_set *set, uint32_t number) {
    for (; set->count > 0 && number < DATABASE_MOST; number = (number | 63) + 1) {
        const uint64_t rest = set->bits[number / 64] >> number % 64;
        if (rest != 0)
            return number + (uint32_t)__builtin_ctzll(rest);
    }
    return DATABASE_MOST;
}

bool database_set_join(struct database_set *set, const struct database_set *other) {
    const uint32_t before = set->count;
    for (uint32_t at = database_set_next(other, 0); at < DATABASE_MOST;
         at = database_set_next(other, at + 1))
        (void)database_set_add(set, at);
    return set->count > before;
}

uint32_t database_set_first_beyond(const struct database_set *set,
                                   const struct database_set *other) {
    uint32_t at = database_set_next(set, 0);
    while (at < DATABASE_MOST && database_set_has(other, at))
        at = database_set_next(set, at + 1);
    return at;
}

enum rd_err database_set_pack(const struct database_set *set, struct buf *out) {
    enum rd_err err = RD_OK;
    for (uint32_t at = database_set_next(set, 0); at < DATABASE_MOST && err == RD_OK;
         at = database_set_next(set, at + 1)) {
        uint8_t bytes[2];
        bytes_put_u16(bytes, (uint16_t)at);
        err = buf_append(out, bytes, sizeof(bytes));
    }
    return err;
}

enum rd_err database_set_unpack(struct resp_slice bytes, struct database_set *out) {
    uint32_t least = 0;
    *out = (struct database_set){0};
    if (bytes.len % 2 != 0)
        return RD_EPROTO;
    for (size_t at = 0; at < bytes.len; at += 2) {
        const uint32_t number = bytes_get_u16(bytes.data + at);
        if (number < least || number >= DATABASE_SCRIPTS)
            return RD_EPROTO;
        (void)database_set_add(out, number);
        least = number + 1;
    }
    return RD_OK;
}

void database_set_show(const struct database_set *set, char separator, char *out, size_t size) {
    size_t len = 0;
    assert(size >= 8);
    out[0] = 0;
    for (uint32_t at = database_set_next(set, 0); at < DATABASE_MOST;
         at = database_set_next(set, at + 1)) {
        const bool fits = len + LONGEST_SHOWN <= size;
        if (len > 0)
            out[len++] = separator;
        if (!fits) {
            snprintf(out + len, size - len, "...");
            return;
        }
        len += (size_t)snprintf(out + len, size - len, "%u", at);
    }
}
