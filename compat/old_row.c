/* Decoding old rows. See old_row.h.
 *
 * OLD_FORMAT_KINDS (ormap_bytes.h): the format as a byte; the vector; the deletion stamp and the
 * count of siblings as numbers; the siblings, newest first; a checksum as a word. A sibling is: the
 * index of its actor and its counter; its stamp as a word; `expires_ms`; its kind as a byte;
 * `key_expires_ms`; the length of its value plus 1, or 0 of a husk; the value. That of an element
 * begins with its name as a string. */
#include "compat/old_row.h"

#include <endian.h>

#include "base/hash.h"
#include "compat/old_packed.h"

#define LEAST_SIBLING_BYTES 14
#define DIGEST_RUN_BYTES 512

/* ---- siblings -------------------------------------------------------------------------------- */

static bool is_consistent(const struct old_sibling *sibling) {
    if (sibling->kind == KIND_STRING)
        return sibling->key_expires_ms == 0 &&
               (!sibling->is_husk || sibling->expires_ms != 0 || sibling->is_part);
    if (sibling->kind == OLD_KIND_TTL)
        return sibling->expires_ms == 0 && !sibling->is_part && !sibling->is_husk;
    return kind_is_collection(sibling->kind) && sibling->kind <= KIND_STREAM;
}

/* `version`: as for old_take_dot. */
static bool take_sibling(struct resp_slice *rest, const struct version *version,
                         struct old_sibling *out) {
    struct resp_slice kind;
    uint64_t len = 0;
    *out = (struct old_sibling){0};
    if (!old_take_dot(rest, version, out) || !take_number(rest, &out->expires_ms) ||
        !take_bytes(rest, 1, &kind) || !take_number(rest, &out->key_expires_ms) ||
        !take_number(rest, &len) || !take_bytes(rest, len > 0 ? len - 1 : 0, &out->value))
        return false;
    out->kind = kind.data[0] & ~OLD_IS_PART;
    out->is_part = (kind.data[0] & OLD_IS_PART) != 0;
    out->is_husk = len == 0;
    return is_consistent(out) &&
           (!kind_is_collection(out->kind) || out->is_husk || take_string(&out->value, &out->name));
}

bool old_row_has_elements(struct resp_slice row) {
    struct old_sibling sibling;
    uint64_t count = 0;
    if (row.len == 0 || row.data[0] != OLD_FORMAT_KINDS)
        return row.len > 0 && row.data[0] == OLD_FORMAT_PACKED;
    struct resp_slice rest = {row.data + 1, row.len - 1};
    if (!old_skip_vector(&rest) || !take_number(&rest, &count) || !take_number(&rest, &count))
        return false;
    while (count-- > 0 && take_sibling(&rest, NULL, &sibling))
        if (kind_is_collection(sibling.kind))
            return true;
    return false;
}

uint32_t old_row_count_packed(struct resp_slice row) {
    struct old_packed packed;
    return old_packed_open(row, &packed) ? packed.count : 0;
}

/* ---- rows ------------------------------------------------------------------------------------ */

/* Takes the format, the vector and the deletion stamp, with which both formats begin. */
static enum rd_err take_beginning(struct resp_slice *rest, struct old_row *out) {
    struct resp_slice passed;
    size_t len = 0;
    if (!take_bytes(rest, 1, &passed))
        return RD_EPROTO;
    const enum rd_err err = version_decode(rest->data, rest->len, &out->version, &len);
    if (err != RD_OK)
        return err;
    return take_bytes(rest, len, &passed) && take_number(rest, &out->deleted_stamp) &&
                   out->deleted_stamp <= HLC_MAX_STAMP
               ? RD_OK
               : RD_EPROTO;
}

static enum rd_err make_room(struct old_row *row, size_t count) {
    row->siblings = calloc(count + 1, sizeof *row->siblings);
    row->count = count;
    return row->siblings != NULL ? RD_OK : RD_ENOMEM;
}

static bool are_newest_first(const struct old_sibling *siblings, size_t count) {
    for (size_t i = 1; i < count; i++) {
        const struct old_sibling *newer = &siblings[i - 1], *older = &siblings[i];
        if (newer->stamp < older->stamp ||
            (newer->stamp == older->stamp && dot_compare(&newer->dot, &older->dot) <= 0))
            return false;
    }
    return true;
}

static enum rd_err read_kinds(struct resp_slice row, struct old_row *out) {
    struct resp_slice rest = {row.data, row.len - OLD_CHECKSUM_BYTES};
    uint64_t count = 0;
    if (!old_checksum_holds(row))
        return RD_ECORRUPT;
    enum rd_err err = take_beginning(&rest, out);
    if (err == RD_OK && (!take_number(&rest, &count) || count > rest.len / LEAST_SIBLING_BYTES))
        err = RD_EPROTO;
    if (err == RD_OK)
        err = count <= OLD_MOST_SIBLINGS ? make_room(out, count) : RD_ETOOBIG;
    for (size_t i = 0; err == RD_OK && i < count; i++)
        err = take_sibling(&rest, &out->version, &out->siblings[i]) ? RD_OK : RD_EPROTO;
    if (err == RD_OK && (rest.len > 0 || !are_newest_first(out->siblings, count)))
        err = RD_EPROTO;
    return err;
}

static bool read_elements(const struct old_packed *packed, const struct version *version,
                          struct old_sibling *out) {
    struct old_cursor cursor = {0};
    struct old_run run;
    for (uint32_t i = 0; i < packed->count; i++) {
        if (!old_packed_next(packed, &cursor, 1, &run) ||
            !old_packed_element(packed, version, run.bytes, &out[i]))
            return false;
    }
    return true;
}

static enum rd_err read_packed(struct resp_slice row, struct old_row *out) {
    struct old_packed packed;
    if (!old_packed_is_intact(row))
        return RD_ECORRUPT;
    if (!old_packed_open(row, &packed))
        return RD_EPROTO;
    enum rd_err err = take_beginning(&packed.head, out);
    if (err == RD_OK)
        err = make_room(out, (size_t)packed.ttl_count + packed.count);
    for (uint32_t i = 0; err == RD_OK && i < packed.ttl_count; i++)
        err = old_take_ttl(&packed.ttls, &out->version, &out->siblings[i]) ? RD_OK : RD_EPROTO;
    if (err == RD_OK && (!are_newest_first(out->siblings, packed.ttl_count) ||
                         !read_elements(&packed, &out->version, out->siblings + packed.ttl_count)))
        err = RD_EPROTO;
    return err;
}

enum rd_err old_row_read(struct resp_slice row, struct old_row *out) {
    struct old_row read = {0};
    enum rd_err err = RD_EPROTO;
    if (row.len <= OLD_CHECKSUM_BYTES)
        err = RD_ECORRUPT;
    else if (row.data[0] == OLD_FORMAT_KINDS)
        err = read_kinds(row, &read);
    else if (row.data[0] == OLD_FORMAT_PACKED)
        err = read_packed(row, &read);
    if (err == RD_OK)
        *out = read;
    else
        old_row_free(&read);
    return err;
}

void old_row_free(struct old_row *row) {
    version_free(&row->version);
    free(row->siblings);
    *row = (struct old_row){0};
}

/* ---- the digest ------------------------------------------------------------------------------ */

/* Words are hashed in runs, each seeded with the hash so far. */
struct digest {
    uint64_t hash;
    size_t used;
    uint8_t run[DIGEST_RUN_BYTES];
};

static void add_word(struct digest *digest, uint64_t word) {
    if (digest->used == sizeof digest->run) {
        digest->hash = hash_xxh64(digest->run, digest->used, digest->hash);
        digest->used = 0;
    }
    bytes_put_u64(digest->run + digest->used, word);
    digest->used += sizeof word;
}

static uint64_t hash_sibling(const struct old_sibling *sibling) {
    const struct dot *dot = &sibling->dot;
    const uint64_t words[] = {htole64(dot->actor.incarnation), htole64(dot->actor.epoch),
                              htole64(dot->counter), htole64(sibling->stamp),
                              htole64(sibling->expires_ms)};
    return hash_xxh64(words, sizeof words, 0);
}

enum rd_err old_row_digest(struct resp_slice row, uint64_t *out) {
    struct digest digest = {0};
    struct old_row read;
    const enum rd_err err = old_row_read(row, &read);
    if (err != RD_OK)
        return err;
    add_word(&digest, read.version.count);
    for (uint32_t i = 0; i < read.version.count; i++) {
        add_word(&digest, read.version.entries[i].actor.incarnation);
        add_word(&digest, read.version.entries[i].actor.epoch);
        add_word(&digest, read.version.entries[i].counter);
    }
    add_word(&digest, read.deleted_stamp);
    uint64_t sum = hash_xxh64(digest.run, digest.used, digest.hash);
    for (size_t i = 0; i < read.count; i++)
        sum += hash_sibling(&read.siblings[i]);
    old_row_free(&read);
    *out = sum != 0 ? sum : 1;
    return RD_OK;
}
