/* What a reader sees of the siblings of one name, by the kind of its collection. See
 * ormap_sibling.h. */
#include "replication/collection/ormap/json_element.h"
#include "replication/collection/ormap/ormap_sibling.h"
#include "resp/double_text.h"

/* ---- numbers --------------------------------------------------------------------------------- */

static bool parse_number(struct resp_slice value, enum kind kind, struct amount *out) {
    if (kind != KIND_JSON)
        return value.len > 0 && amount_parse(value, kind == KIND_ZSET, out);
    const struct json_element element = json_element_read(value);
    return json_is_number(element.type) && amount_parse(element.body, false, out);
}

/* It stays an integer for as long as it is one of 64 bits. */
static struct resp_slice print_json_number(const struct amount *number, struct resp_slice like,
                                           uint8_t room[AMOUNT_TEXT_BYTES]) {
    struct json_element element = json_element_read(like);
    uint8_t text[AMOUNT_TEXT_BYTES];
    const bool is_integer =
        element.type != JSON_FLOAT && number->real == 0 && number->high == 0 - (number->low >> 63);
    size_t len = amount_print(number, !is_integer, text);
    if (!is_integer)
        len = double_text_json(score_get(text), (char *)text);
    element.type = is_integer ? JSON_INTEGER : JSON_FLOAT;
    element.body = (struct resp_slice){text, len};
    return json_element_write(&element, room);
}

/* `like`: the value whose label it gets in a document. */
static struct resp_slice print_number(const struct amount *number, struct resp_slice like,
                                      enum kind kind, uint8_t room[AMOUNT_TEXT_BYTES]) {
    return kind == KIND_JSON
               ? print_json_number(number, like, room)
               : (struct resp_slice){room, amount_print(number, kind == KIND_ZSET, room)};
}

struct resp_slice ormap_value_before(struct resp_slice value, const struct amount *step,
                                     enum kind kind, uint8_t room[AMOUNT_TEXT_BYTES]) {
    struct amount number = {0};
    (void)parse_number(value, kind, &number);
    amount_subtract(&number, step);
    return print_number(&number, value, kind, room);
}

/* ---- siblings -------------------------------------------------------------------------------- */

/* What the siblings of a name come to. */
struct total {
    struct ormap_sibling base, newest; /* the value that wins, and the newest of all */
    struct amount sum;
    bool is_sum;
};

/* Of equal stamps the last dot wins. */
static bool beats(const struct ormap_sibling *next, const struct ormap_sibling *base,
                  enum kind kind) {
    if (kind == KIND_JSON && base->dot.counter > 0) {
        const bool is_default = json_element_read(next->value).is_default;
        if (is_default != json_element_read(base->value).is_default)
            return !is_default;
    }
    return next->stamp >= base->stamp;
}

static struct total total_of(struct resp_slice siblings, enum kind kind) {
    struct total total = {0};
    struct ormap_sibling sibling;
    struct amount based;
    while (ormap_sibling_next(&siblings, &sibling)) {
        total.newest = sibling.stamp >= total.newest.stamp ? sibling : total.newest;
        if (sibling.increments > 0) {
            const struct amount step = ormap_sibling_step(&sibling);
            amount_add(&total.sum, &step);
            total.is_sum = true;
        } else if (beats(&sibling, &total.base, kind)) {
            total.base = sibling;
        }
    }
    if (total.is_sum && parse_number(total.base.value, kind, &based))
        amount_add(&total.sum, &based);
    else if (kind == KIND_JSON)
        total.is_sum &= total.base.dot.counter == 0;
    else
        total.is_sum = total.newest.increments > 0;
    return total;
}

static struct resp_slice join_bits(struct resp_slice siblings, uint8_t room[BLOOM_CHUNK_BYTES]) {
    struct ormap_sibling sibling;
    memset(room, 0, BLOOM_CHUNK_BYTES);
    while (ormap_sibling_next(&siblings, &sibling))
        for (size_t i = 0; sibling.value.len == BLOOM_CHUNK_BYTES && i < BLOOM_CHUNK_BYTES; i++)
            room[i] |= sibling.value.data[i];
    return (struct resp_slice){room, BLOOM_CHUNK_BYTES};
}

struct ormap_sibling ormap_siblings_base(struct resp_slice siblings, enum kind kind) {
    return total_of(siblings, kind).base;
}

bool ormap_siblings_sum(struct resp_slice siblings, enum kind kind, struct amount *out) {
    const struct total total = total_of(siblings, kind);
    *out = total.sum;
    return total.is_sum;
}

static struct resp_slice value_of_several(struct resp_slice siblings, enum kind kind,
                                          uint8_t room[AMOUNT_TEXT_BYTES]) {
    const struct total total = total_of(siblings, kind);
    if (kind == KIND_BLOOM && total.base.value.len == BLOOM_CHUNK_BYTES)
        return join_bits(siblings, room);
    if (!total.is_sum)
        return total.base.value;
    const struct resp_slice reply = ormap_sibling_reply(&total.newest, &total.sum);
    return reply.len > 0 ? reply : print_number(&total.sum, total.base.value, kind, room);
}

struct resp_slice ormap_siblings_value(struct resp_slice siblings, enum kind kind,
                                       uint8_t room[AMOUNT_TEXT_BYTES]) {
    struct resp_slice value;
    return ormap_siblings_only_value(siblings, &value) ? value
                                                       : value_of_several(siblings, kind, room);
}
