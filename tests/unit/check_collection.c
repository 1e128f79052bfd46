/* replication/collection: what is shown of a collection, and what a write makes of one, on replicas
 * that merge in any order. */
#include "replication/values/row_elements.h"

#include "base/hash.h"
#include "base/prng.h"
#include "replication/values/bundle.h"
#include "replication/version/bytes.h"
#include "replication/values/lifetime.h"
#include "replication/values/packed.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES 2048

/* ---- a replica and its clients --------------------------------------------------------------- */

/* A copy of one key, and the clock of who writes to it. */
struct site {
    struct object object;
    uint64_t actor;
    uint64_t now_ms; /* also the stamps */
    struct layering layering;
};

static struct resp_slice slice(const char *text, size_t len) {
    return (struct resp_slice){(const uint8_t *)text, len};
}

/* Makes changes like "x=1 y= -z" in what is read. */
static enum rd_err edit(struct elements *elements, const char *text) {
    enum rd_err err = RD_OK;
    while (*text != 0 && err == RD_OK) {
        size_t len = strcspn(text, " "), name = strcspn(text, "= ");
        if (text[0] == '-')
            (void)elements_remove(elements, slice(text + 1, len - 1));
        else
            err = elements_put(elements, slice(text, name), slice(text + name + 1, len - name - 1),
                               0);
        text += len + (text[len] == ' ');
    }
    return err;
}

static struct dot next_dot(const struct site *site) {
    const struct actor actor = {site->actor, 0};
    return (struct dot){actor, version_get(&site->object.version, &actor) + 1};
}

/* Reads the collection, changes it, writes it. `expires_ms`: of the key from then on; UINT64_MAX:
 * as it was. */
static enum rd_err try_write(struct site *site, enum kind kind, const char *text,
                             uint64_t expires_ms) {
    struct elements elements = {0};
    struct dot dot = next_dot(site), last;
    const struct sibling *winner = object_winner(&site->object, site->now_ms);
    uint64_t was_ms = winner == NULL ? 0 : lifetime_of_key(&site->object, site->now_ms);
    struct row_change change = {.elements = &elements,
                                       .was_ms = was_ms,
                                       .layering = site->layering,
                                       .expires_ms =
                                           expires_ms == UINT64_MAX ? was_ms : expires_ms};
    enum rd_err err = row_elements_read(&site->object, winner, site->now_ms, 7, &elements);
    if (err == RD_OK && elements.kind != kind) {
        MUST(elements_count(&elements) == 0);
        elements.kind = kind;
    }
    if (err == RD_OK)
        err = edit(&elements, text);
    if (err == RD_OK)
        err = elements_error(&elements);
    if (err == RD_OK)
        err = row_elements_write(&site->object, &change, &dot, site->now_ms, site->now_ms, &last);
    elements_free(&elements);
    return err;
}

static void must_have_same_bytes(const struct object *a, const struct object *b) {
    struct buf one = {0}, two = {0};
    MUST(object_digest(a) == object_digest(b) && object_equal(a, b));
    MUST(object_encode(a, &one) == RD_OK && object_encode(b, &two) == RD_OK);
    MUST(buf_len(&one) == buf_len(&two));
    MUST(memcmp(buf_data(&one), buf_data(&two), buf_len(&one)) == 0);
    buf_free(&one);
    buf_free(&two);
}

/* As must_have_same_bytes, but for layers. */
static void must_be_the_same(const struct object *a, const struct object *b) {
    struct object spread;
    bool is_layered = a->bundle != NULL && bundle_is_layered(a->bundle);
    MUST(object_digest(a) == object_digest(b) && object_copy_spread(a, &spread) == RD_OK);
    must_have_same_bytes(is_layered ? &spread : a, b);
    object_free(&spread);
}

/* Who has the object before is told what has changed, and then has the same. Who has another one
 * says so. */
static void must_follow(const struct object *before, const struct object *after) {
    const struct blob *delta = after->bundle == NULL ? NULL : after->bundle->delta;
    struct object made, none = {0};
    if (delta == NULL)
        return;
    const struct resp_slice bytes = {delta->bytes, delta->len};
    MUST(bundle_is_delta(bytes) && delta->len <= after->bundle->row->len / 2);
    MUST(bundle_patch(before, bytes, &made) == RD_OK);
    object_check(&made);
    must_have_same_bytes(&made, after);
    object_free(&made);
    MUST(bundle_sum(before->bundle) == bundle_sum(after->bundle) ||
         bundle_patch(after, bytes, &made) == RD_EAGAIN);
    MUST(bundle_patch(&none, bytes, &made) == RD_EAGAIN);
    MUST(object_copy(before, &made) == RD_OK && object_merge(&made, after, NULL) == RD_OK);
    MUST(bundle_sum(made.bundle) == bundle_sum(after->bundle));
    object_free(&made);
}

/* Writes, and once more into siblings that lie one by one: that has to come to the same. */
static void write_at(struct site *site, enum kind kind, const char *text, uint64_t expires_ms) {
    struct site apart = *site;
    struct object before;
    apart.layering = (struct layering){0};
    MUST(object_copy(&site->object, &before) == RD_OK);
    MUST(object_copy_spread(&site->object, &apart.object) == RD_OK);
    MUST(try_write(site, kind, text, expires_ms) == RD_OK);
    MUST(try_write(&apart, kind, text, expires_ms) == RD_OK);
    object_check(&site->object);
    must_be_the_same(&site->object, &apart.object);
    must_follow(&before, &site->object);
    object_free(&before);
    object_free(&apart.object);
}

static void write_kind(struct site *site, enum kind kind, const char *text) {
    site->now_ms++;
    write_at(site, kind, text, UINT64_MAX);
}

static void write_hash(struct site *site, const char *text) {
    write_kind(site, KIND_HASH, text);
}

static void expire(struct site *site, uint64_t expires_ms) {
    site->now_ms++;
    write_at(site, KIND_HASH, "", expires_ms);
}

/* SET: a string in the place of all that is there. */
static void write_string(struct site *site, const char *text) {
    struct blob *value;
    struct context all = {0};
    struct dot dot = next_dot(site);
    MUST(blob_new(text, strlen(text), &value) == RD_OK);
    MUST(object_context(&site->object, &all) == RD_OK);
    MUST(object_write(&site->object, &all, &dot, ++site->now_ms, value, 0) == RD_OK);
    context_free(&all);
    blob_unref(value);
}

/* Merges, and once more siblings that lie one by one: that has to come to the same. */
static void merge(struct site *into, const struct site *from) {
    struct object a, b;
    struct object_merge_result found = {0}, wanted = {0};
    MUST(object_copy_spread(&into->object, &a) == RD_OK);
    MUST(object_copy_spread(&from->object, &b) == RD_OK);
    const bool were_equal = object_equal(&a, &b); /* then only layers may be taken over */
    MUST(object_merge(&into->object, &from->object, &found) == RD_OK);
    MUST(object_merge(&a, &b, &wanted) == RD_OK);
    MUST(were_equal ||
         (found.changed == wanted.changed && found.from_behind == wanted.from_behind));
    object_check(&into->object);
    must_be_the_same(&into->object, &a);
    object_free(&a);
    object_free(&b);
    if (into->now_ms < from->now_ms)
        into->now_ms = from->now_ms;
}

static void meet(struct site *a, struct site *b) {
    merge(a, b);
    merge(b, a);
    MUST(object_equal(&a->object, &b->object));
    MUST(object_digest(&a->object) == object_digest(&b->object));
}

/* What a reader sees at `now_ms`: "hash x=1 y=2", "string v", "none". */
static const char *shown(const struct site *site, uint64_t now_ms, char text[TEXT_BYTES]) {
    static const char *const names[] = {"string", "hash", "set", "zset", "list"};
    const struct sibling *winner = object_winner(&site->object, now_ms);
    struct elements elements = {0};
    size_t len =
        (size_t)snprintf(text, TEXT_BYTES, "%s", winner == NULL ? "none" : names[winner->kind]);
    if (winner != NULL && winner->kind == KIND_STRING)
        (void)snprintf(text + len, TEXT_BYTES - len, " %.*s", (int)winner->value->len,
                       (const char *)winner->value->bytes);
    MUST(row_elements_read(&site->object, winner, now_ms, 7, &elements) == RD_OK);
    for (uint32_t i = 0; i < elements_count(&elements); i++) {
        const struct element *at = elements_at(&elements, i);
        len += (size_t)snprintf(text + len, TEXT_BYTES - len, " %.*s=%.*s", (int)at->name.len,
                                (const char *)at->name.data, (int)at->value.len,
                                (const char *)at->value.data);
    }
    elements_free(&elements);
    return text;
}

static void must_show_at(const struct site *site, uint64_t now_ms, const char *wanted) {
    char text[TEXT_BYTES];
    ck_assert_str_eq(shown(site, now_ms, text), wanted);
}

static void must_show(const struct site *site, const char *wanted) {
    must_show_at(site, site->now_ms, wanted);
}

static void end(struct site *a, struct site *b) {
    object_free(&a->object);
    object_free(&b->object);
}

/* For every second run of a test: even short collections get layers. */
static struct layering layering_of(int run) {
    return (struct layering){.most_bytes = run % 2 == 0 ? 0 : UINT64_MAX, .more_room = 2000};
}

/* ---- what users see -------------------------------------------------------------------------- */

START_TEST(both_sides_of_a_partition_stay) {
    struct site a = {.actor = 1}, b = {.actor = 2};
    write_hash(&a, "x=1 y=2");
    meet(&a, &b);
    must_show(&b, "hash x=1 y=2");
    write_hash(&a, "a=3 x=4");
    write_hash(&b, "b=5 -y");
    meet(&a, &b);
    must_show(&a, "hash a=3 b=5 x=4");
    ck_assert_uint_eq(a.object.count, 3);
    end(&a, &b);
}
END_TEST

START_TEST(of_one_name_written_twice_the_newer_is_shown) {
    struct site a = {.actor = 1}, b = {.actor = 2, .now_ms = 100};
    write_hash(&a, "x=old");
    write_hash(&b, "x=new y=1");
    meet(&a, &b);
    must_show(&a, "hash x=new y=1");
    ck_assert_uint_eq(a.object.count, 3); /* both are there to look at, */
    write_hash(&b, "y=2");
    ck_assert_uint_eq(b.object.count, 3);
    write_hash(&b, "x=newest");
    ck_assert_uint_eq(b.object.count, 2); /* until the next write of that name */
    meet(&a, &b);
    must_show(&a, "hash x=newest y=2");
    end(&a, &b);
}
END_TEST

START_TEST(a_removal_takes_what_it_has_seen) {
    struct site a = {.actor = 1}, b = {.actor = 2};
    write_hash(&a, "x=1 y=1");
    meet(&a, &b);
    write_hash(&a, "-x -y");
    must_show(&a, "none");
    MUST(a.object.deleted_stamp == a.now_ms);
    write_hash(&b, "x=2");
    meet(&a, &b);
    must_show(&a, "hash x=2");
    end(&a, &b);
}
END_TEST

/* SET beside a newer HSET: a hash is shown. HDEL of its field must not bring the string back. */
START_TEST(string_behind_the_hash) {
    struct site a = {.actor = 1}, b = {.actor = 2, .now_ms = 100};
    write_string(&a, "v");
    write_hash(&b, "x=1");
    meet(&a, &b);
    must_show(&a, "hash x=1");
    write_hash(&a, "-x");
    meet(&a, &b);
    must_show(&a, "none");
    end(&a, &b);
}
END_TEST

START_TEST(one_type_is_shown_and_the_next_write_heals) {
    struct site a = {.actor = 1}, b = {.actor = 2, .now_ms = 100};
    write_hash(&a, "x=1");
    write_kind(&b, KIND_SET, "m=");
    meet(&a, &b);
    must_show(&a, "set m=");
    must_show(&b, "set m=");
    write_kind(&a, KIND_SET, "n=");
    ck_assert_uint_eq(a.object.count, 2);
    write_string(&b, "v"); /* has seen both */
    meet(&a, &b);
    must_show(&b, "string v");
    write_kind(&b, KIND_SET, "-m -n");
    end(&a, &b);
}
END_TEST

/* ---- expiry ---------------------------------------------------------------------------------- */

START_TEST(expire_takes_the_whole_key) {
    struct site a = {.actor = 1}, b = {.actor = 2};
    write_hash(&a, "x=1 y=1");
    expire(&a, 50);
    write_hash(&a, "z=1"); /* addition_without_inheritance */
    meet(&a, &b);
    must_show_at(&b, 50, "hash x=1 y=1 z=1");
    must_show_at(&b, 51, "none");
    MUST(object_has_expired(&b.object, 51) && !object_has_expired(&b.object, 50));
    MUST(lifetime_of_key(&b.object, 20) == 50 && lifetime_last_ms(&b.object) == 50);
    expire(&b, 0);
    meet(&a, &b);
    must_show_at(&a, 51, "hash x=1 y=1 z=1");
    MUST(lifetime_of_key(&a.object, 60) == 0 && lifetime_last_ms(&a.object) == 0);
    end(&a, &b);
}
END_TEST

/* An EXPIRE that has heard of no new element takes none with it; what turns up late goes by what it
 * knew. */
START_TEST(late_expire_kills_the_new_life) {
    struct site a = {.actor = 1}, b = {.actor = 2};
    write_hash(&a, "x=1");
    meet(&a, &b);
    expire(&a, 30);
    b.now_ms = 40;
    write_hash(&b, "y=1 -x");
    meet(&a, &b);
    must_show(&a, "hash y=1");
    end(&a, &b);
}
END_TEST

START_TEST(expired_returns_by_the_register) {
    struct site a = {.actor = 1}, b = {.actor = 2};
    write_hash(&a, "w=1");
    meet(&a, &b);
    expire(&b, 30);
    write_hash(&a, "x=1"); /* b has not seen it, */
    expire(&a, 30);        /* and it goes at 30 as well */
    b.now_ms = 40;
    write_hash(&b, "y=1"); /* the key begins anew, without an expiry */
    meet(&a, &b);
    must_show(&a, "hash y=1");
    MUST(lifetime_of_key(&a.object, 40) == 0);
    end(&a, &b);
}
END_TEST

START_TEST(next_expire_revives) {
    struct site a = {.actor = 1};
    struct site b = {.actor = 2};
    write_hash(&a, "x=1");
    expire(&a, 30);
    a.now_ms = 40;
    write_hash(&a, "y=1");
    expire(&a, 90);
    must_show(&a, "hash y=1");
    end(&a, &b);
}
END_TEST

/* A replica that has missed PERSIST makes husks of values that live on elsewhere: it gets them back
 * with the news. */
START_TEST(stale_copy_thinks_expired) {
    struct site a = {.actor = 1}, b = {.actor = 2};
    write_hash(&a, "x=1 y=2");
    expire(&a, 30);
    meet(&a, &b);
    expire(&a, 0);
    MUST(object_make_husks(&b.object, 31) == 2 && !object_has_value(&b.object));
    must_show_at(&b, 31, "none");
    meet(&a, &b);
    must_show_at(&a, 31, "hash x=1 y=2");
    must_show_at(&b, 31, "hash x=1 y=2");
    end(&a, &b);
}
END_TEST

/* ---- last-write-wins ------------------------------------------------------------------------- */

START_TEST(newest_of_each_name_is_kept) {
    struct site a = {.actor = 1}, b = {.actor = 2, .now_ms = 100};
    write_hash(&a, "x=1 y=1");
    write_hash(&b, "x=2 z=2");
    meet(&a, &b);
    ck_assert_uint_eq(object_keep_newest(&a.object), 1);
    object_check(&a.object);
    must_show(&a, "hash x=2 y=1 z=2");
    end(&a, &b);
}
END_TEST

/* ---- bytes ----------------------------------------------------------------------------------- */

static void must_come_back(const struct object *object) {
    struct buf bytes = {0}, again = {0};
    struct object back, bare;
    uint64_t digest;
    MUST(object_encode(object, &bytes) == RD_OK);
    MUST(object_decode(buf_data(&bytes), buf_len(&bytes), &back) == RD_OK);
    object_check(&back);
    MUST(object_encode(&back, &again) == RD_OK && buf_len(&again) == buf_len(&bytes));
    MUST(memcmp(buf_data(&again), buf_data(&bytes), buf_len(&bytes)) == 0);
    MUST(object_digest_of_row(buf_data(&bytes), buf_len(&bytes), &digest) == RD_OK);
    MUST(digest == object_digest(object));
    MUST(object_decode_bare(buf_data(&bytes), buf_len(&bytes), &bare) == RD_OK);
    for (uint64_t now_ms = 0; now_ms < 100; now_ms += 7)
        MUST((object_winner(&bare, now_ms) == NULL) == (object_winner(object, now_ms) == NULL));
    buf_reset(&again, 0);
    MUST(object_encode(&bare, &again) == RD_OK);
    object_free(&bare);
    MUST(object_decode(buf_data(&again), buf_len(&again), &bare) == RD_OK);
    object_free(&bare);
    object_free(&back);
    buf_free(&bytes);
    buf_free(&again);
}

START_TEST(keeps_its_format) {
    struct site a = {.actor = 1}, b = {.actor = 2};
    struct buf bytes = {0};
    static const uint8_t wanted[] = {
        4,                                            /* format */
        1,                                            /* one entry */
        0,   0,   0,   0,   0,   0,   0,   1,   0, 2, /* A: 2 */
        0,                                            /* never deleted */
        1,   1,   0,   1,   0, /* a hash, 1 element, no other of its name, 1 EXPIRE, no field's */
        60,  60,  0,           /* all alive until 60, and one; the newest is the first */
        222, 48,  109, 61,  172, 128, 126, 145,          /* digest */
        0,   2,   0,   0,   0,   0,   0,   0,   0, 2,    /* A2 at 2: */
        60,  11,                                         /* the key expires at 60; 11 bytes: */
        1,   0,   0,   0,   0,   0,   0,   0,   1, 0, 2, /* what the EXPIRE saw: A: 2 */
        1,   'x', 4,   '4', '2',                         /* x is 42, and no part of a counter */
        0,   1,   0,   0,   0,   0,   0,   0,   0, 1,    /* A1 at 1 */
        0,   0,            /* no expiry of its own, nor of the key then */
        0,   0,   0,   0}; /* where the first element begins */
    write_hash(&a, "x=42");
    expire(&a, 60);
    MUST(object_encode(&a.object, &bytes) == RD_OK);
    MUST(buf_len(&bytes) == sizeof(wanted) + 8);
    MUST(memcmp(buf_data(&bytes), wanted, sizeof(wanted)) == 0);
    buf_free(&bytes);
    end(&a, &b);
}
END_TEST

/* What is wrong in a bundle, though its checksum is right, is refused. */
START_TEST(damage_is_refused) {
    struct site a = {.actor = 1}, b = {.actor = 2};
    struct buf bytes = {0}, again = {0};
    struct prng prng;
    uint32_t refused = 0;
    prng_seed(&prng, (uint64_t)_i);
    write_hash(&a, "x=42 yy=1 zzz= w=17");
    merge(&b, &a);
    write_hash(&b, "v=3 -x");
    expire(&b, 60);
    MUST(object_encode(&b.object, &bytes) == RD_OK);
    size_t len = buf_len(&bytes);
    uint8_t *copy = malloc(len);
    for (int step = 0; step < 2000; step++) {
        struct object back;
        size_t stop = prng_chance(&prng, 1, 8) ? 10 + prng_below(&prng, len - 10) : len;
        memcpy(copy, buf_data(&bytes), stop);
        for (uint64_t i = prng_below(&prng, 3) + (stop == len); i > 0; i--)
            copy[1 + prng_below(&prng, stop - 9)] = (uint8_t)prng_below(&prng, 256);
        bytes_put_u64(copy + stop - 8, hash_xxh64(copy, stop - 8, 0));
        if (object_decode(copy, stop, &back) != RD_OK) {
            refused++;
            continue;
        }
        object_check(&back);
        buf_reset(&again, 0);
        MUST(object_encode(&back, &again) == RD_OK && buf_len(&again) == stop);
        MUST(memcmp(buf_data(&again), copy, stop) == 0);
        object_free(&back);
    }
    MUST(refused > 1000);
    free(copy);
    buf_free(&again);
    buf_free(&bytes);
    end(&a, &b);
}
END_TEST

/* A delta that says something else than what was done is refused, whatever it is. */
START_TEST(damaged_deltas_are_refused) {
    struct site a = {.actor = 1, .layering = layering_of(_i)};
    struct object before, made;
    struct prng prng;
    char text[100 * 8], *at = text;
    prng_seed(&prng, (uint64_t)_i);
    for (int i = 0; i < 100; i++)
        at += snprintf(at, 8, "%sn%02d=%d", i > 0 ? " " : "", i, i % 10);
    write_hash(&a, text);
    MUST(object_copy(&a.object, &before) == RD_OK);
    write_hash(&a, "n50=new -n07 n07a=new");
    const struct blob *delta = a.object.bundle->delta;
    uint8_t *copy = malloc(delta->len);
    for (int step = 0; step < 3000; step++) {
        size_t len = prng_chance(&prng, 1, 8) ? prng_below(&prng, delta->len) : delta->len;
        memcpy(copy, delta->bytes, delta->len);
        for (uint64_t i = prng_below(&prng, 3) + 1; i > 0; i--)
            copy[prng_below(&prng, delta->len)] ^= (uint8_t)(1 + prng_below(&prng, 255));
        if (len == delta->len && memcmp(copy, delta->bytes, len) == 0)
            continue;
        enum rd_err err = bundle_patch(&before, (struct resp_slice){copy, len}, &made);
        MUST(err == RD_EAGAIN || err == RD_EPROTO || err == RD_ETOOBIG);
    }
    free(copy);
    object_free(&before);
    object_free(&a.object);
}
END_TEST

/* ---- random lives ---------------------------------------------------------------------------- */

#define SITES 3
#define NAMES 5

/* A write of one name, and who has removed or replaced it. */
struct put {
    char name;
    struct dot dot;
    bool dropped;
};

struct life {
    struct prng prng;
    struct site sites[SITES];
    struct put puts[400];
    size_t count;
};

/* Notes what a write at `site` drops: all that it sees of that name. */
static void note_drops(struct life *life, const struct object *object, char name) {
    struct object before;
    MUST(object_copy_spread(object, &before) == RD_OK);
    for (uint32_t i = 0; i < before.count; i++) {
        const struct sibling *sibling = &before.siblings[i];
        struct packed element;
        MUST(packed_read(sibling->value, &element) == RD_OK);
        if (element.name.data[0] != (uint8_t)name)
            continue;
        for (size_t k = 0; k < life->count; k++)
            life->puts[k].dropped |= dot_compare(&life->puts[k].dot, &sibling->dot) == 0;
    }
    object_free(&before);
}

static void write_something(struct life *life) {
    struct site *site = &life->sites[prng_below(&life->prng, SITES)];
    char name = (char)('a' + prng_below(&life->prng, NAMES)), text[16];
    bool removes = prng_chance(&life->prng, 1, 3);
    struct dot dot = next_dot(site);
    note_drops(life, &site->object, name);
    (void)snprintf(text, sizeof(text), removes ? "-%c" : "%c=%zu", name, life->count);
    if (removes && site->object.count == 0)
        return;
    write_hash(site, text);
    if (!removes)
        life->puts[life->count++] = (struct put){name, dot, false};
}

/* An addition that nobody who had seen it removed or replaced is there, and no other. */
START_TEST(nothing_is_lost_and_nothing_returns) {
    struct life life = {.count = 0};
    prng_seed(&life.prng, (uint64_t)_i);
    for (size_t i = 0; i < SITES; i++)
        life.sites[i] = (struct site){
            .actor = i + 1, .now_ms = prng_below(&life.prng, 50), .layering = layering_of(_i)};
    for (int step = 0; step < 120; step++) {
        struct site *into = &life.sites[prng_below(&life.prng, SITES)];
        const struct site *from = &life.sites[prng_below(&life.prng, SITES)];
        if (prng_chance(&life.prng, 1, 3) && into != from)
            merge(into, from);
        else
            write_something(&life);
    }
    for (size_t i = 0; i < 2 * SITES; i++)
        meet(&life.sites[i % SITES], &life.sites[(i + 1) % SITES]);
    const struct object *all = &life.sites[0].object;
    uint32_t alive = 0;
    for (size_t k = 0; k < life.count; k++) {
        bool there = object_has_dot(all, &life.puts[k].dot);
        MUST(there != life.puts[k].dropped);
        alive += there;
    }
    MUST(alive == all->count);
    must_come_back(all);
    for (size_t i = 0; i < SITES; i++)
        object_free(&life.sites[i].object);
}
END_TEST

START_TEST(comes_back_with_expiries_and_husks) {
    struct site a = {.actor = 1}, b = {.actor = 2, .now_ms = 5};
    write_hash(&a, "x=1 y=");
    expire(&a, 40);
    write_string(&b, "v");
    meet(&a, &b);
    must_come_back(&a.object);
    write_hash(&b, "z=1");
    must_come_back(&b.object);
    (void)object_make_husks(&b.object, 1000);
    must_come_back(&b.object);
    end(&a, &b);
}
END_TEST

/* Each allocation fails once: then nothing has changed, or it was not needed. */
START_TEST(without_memory_nothing_changes) {
    struct site a = {.actor = 1}, b = {.actor = 2};
    write_hash(&a, "x=1 y=1 z=1");
    expire(&a, 50);
    uint64_t digest = object_digest(&a.object);
    bool failed = true;
    for (unsigned n = 1; failed; n++) {
        b = a;
        MUST((_i == 0 ? object_copy : object_copy_spread)(&a.object, &b.object) == RD_OK);
        oom_fail_at(n);
        enum rd_err err = try_write(&b, KIND_HASH, "x=2 w=1 -y", 70);
        failed = oom_stop() != 0;
        MUST(err == RD_OK || (err == RD_ENOMEM && failed && object_digest(&b.object) == digest));
        object_check(&b.object);
        must_show(&b, err == RD_OK ? "hash w=1 x=2 z=1" : "hash x=1 y=1 z=1");
        object_free(&b.object);
    }
    object_free(&a.object);
}
END_TEST

/* The same where two are merged. */
START_TEST(without_memory_nothing_is_merged) {
    struct site a = {.actor = 1}, b = {.actor = 2};
    write_hash(&a, "x=1 y=1 z=1");
    merge(&b, &a);
    write_hash(&a, "x=2 v=1");
    if (_i != 0)
        write_hash(&b, "-y w=1");
    bool failed = true;
    for (unsigned n = 1; failed; n++) {
        struct site c = b;
        MUST(object_copy(&b.object, &c.object) == RD_OK);
        oom_fail_at(n);
        enum rd_err err = object_merge(&c.object, &a.object, NULL);
        failed = oom_stop() != 0;
        MUST(err == (failed ? RD_ENOMEM : RD_OK));
        MUST(err == RD_OK || object_digest(&c.object) == object_digest(&b.object));
        object_check(&c.object);
        object_free(&c.object);
    }
    end(&a, &b);
}
END_TEST

/* ---- many elements --------------------------------------------------------------------------- */

#define MANY 1000

/* Writes many at once, then some here and there: what stays is copied in runs. */
START_TEST(of_many_some_are_changed) {
    struct site a = {.actor = 1, .layering = layering_of(_i)};
    struct site b = {.actor = 2, .layering = layering_of(_i)};
    struct prng prng;
    char text[MANY * 16], *at = text;
    prng_seed(&prng, (uint64_t)_i);
    for (int i = 0; i < MANY; i++)
        at += snprintf(at, 16, "%sn%04d=%d", i > 0 ? " " : "", i, i);
    write_hash(&a, text);
    merge(&b, &a);
    for (int step = 0; step < 30; step++) {
        struct site *site = prng_chance(&prng, 1, 4) ? &b : &a;
        at = text;
        for (uint64_t i = prng_below(&prng, 6) + 1; i > 0; i--) {
            int name = (int)prng_below(&prng, MANY + 50);
            at += snprintf(at, 32, prng_chance(&prng, 1, 2) ? "%s-n%04d" : "%sn%04d=new",
                           at == text ? "" : " ", name);
        }
        if (prng_chance(&prng, 1, 10))
            expire(site, prng_chance(&prng, 1, 2) ? 0 : 100000 + prng_below(&prng, 9));
        write_hash(site, text);
        MUST(site->object.bundle != NULL); /* whatever both sides have written */
        if (prng_chance(&prng, 1, 3))
            meet(&a, &b);
    }
    end(&a, &b);
}
END_TEST

static void must_be_alike(const struct element *a, const struct element *b) {
    MUST((a == NULL) == (b == NULL));
    MUST(a == NULL || (resp_slice_compare(a->name, b->name) == 0 &&
                       resp_slice_compare(a->value, b->value) == 0));
}

/* Does the same to both, by name, and at last by number. */
static void must_behave_alike(struct elements *a, struct elements *b, struct prng *prng) {
    for (uint64_t steps = prng_below(prng, 12); steps > 0; steps--) {
        char text[16];
        const int len = snprintf(text, sizeof text, "n%04d", (int)prng_below(prng, MANY + 9));
        const struct resp_slice name = elements_keep(a, text, (size_t)len), end = slice("n07", 3);
        must_be_alike(elements_find(a, name), elements_find(b, name));
        if (prng_chance(prng, 1, 3))
            MUST(elements_remove(a, name) == elements_remove(b, name));
        else if (prng_chance(prng, 1, 2))
            MUST(elements_put(a, name, name, 0) == RD_OK &&
                 elements_put(b, name, name, 0) == RD_OK);
        else if (resp_slice_compare(name, end) < 0)
            MUST(elements_between(a, name, end) ==
                 elements_index(b, end) - elements_index(b, name));
        MUST(elements_count(a) == elements_count(b));
    }
    if (prng_chance(prng, 1, 2))
        MUST(elements_index(a, slice("n05", 3)) == elements_index(b, slice("n05", 3)));
    for (uint32_t i = elements_count(a); i > 0; i--)
        must_be_alike(elements_at(a, i - 1), elements_at(b, i - 1));
    MUST(elements_error(a) == RD_OK);
}

/* Their blocks are counted only when they are needed. */
START_TEST(names_with_several_siblings_count_once) {
    struct site all = {.actor = 9};
    struct prng prng;
    struct object spread;
    prng_seed(&prng, (uint64_t)_i);
    for (uint64_t actor = 1; actor <= 3; actor++) {
        struct site one = {.actor = actor, .now_ms = actor};
        char text[MANY * 16], *at = text;
        for (int i = 0; i < MANY; i++)
            if (i == 0 || prng_chance(&prng, 1, actor))
                at += snprintf(at, 16, "%sn%04d=%d", i > 0 ? " " : "", i, (int)actor);
        write_hash(&one, text);
        merge(&all, &one);
        object_free(&one.object);
    }
    write_hash(&all, "n0000=9"); /* makes one piece of them */
    MUST(all.object.bundle->names == MANY && all.object.count > MANY);
    MUST(object_copy_spread(&all.object, &spread) == RD_OK);
    for (int round = 0; round < 20; round++) {
        struct elements lazy, eager;
        MUST(row_elements_read(&all.object, object_winner(&all.object, 0), 0, 1, &lazy) == RD_OK);
        MUST(row_elements_read(&spread, object_winner(&spread, 0), 0, 1, &eager) == RD_OK);
        MUST(elements_find(&lazy, slice("n0300", 5)) != NULL && lazy.unlisted);
        MUST(elements_find(&lazy, slice("n0301", 5)) != NULL && lazy.living.uncounted > 0);
        must_behave_alike(&lazy, &eager, &prng);
        elements_free(&lazy);
        elements_free(&eager);
    }
    object_free(&spread);
    object_free(&all.object);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("collection");
    TCase *tcase = tcase_create("users");
    tcase_add_test(tcase, both_sides_of_a_partition_stay);
    tcase_add_test(tcase, of_one_name_written_twice_the_newer_is_shown);
    tcase_add_test(tcase, a_removal_takes_what_it_has_seen);
    tcase_add_test(tcase, string_behind_the_hash);
    tcase_add_test(tcase, one_type_is_shown_and_the_next_write_heals);
    tcase_add_test(tcase, newest_of_each_name_is_kept);
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("expiry");
    tcase_add_test(tcase, expire_takes_the_whole_key);
    tcase_add_test(tcase, late_expire_kills_the_new_life);
    tcase_add_test(tcase, expired_returns_by_the_register);
    tcase_add_test(tcase, next_expire_revives);
    tcase_add_test(tcase, stale_copy_thinks_expired);
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("bytes");
    tcase_add_test(tcase, keeps_its_format);
    tcase_add_test(tcase, comes_back_with_expiries_and_husks);
    tcase_add_loop_test(tcase, damage_is_refused, 0, test_share(10));
    tcase_add_loop_test(tcase, damaged_deltas_are_refused, 0, test_share(10));
    tcase_add_loop_test(tcase, without_memory_nothing_changes, 0, 2);
    tcase_add_loop_test(tcase, without_memory_nothing_is_merged, 0, 2);
    tcase_add_loop_test(tcase, of_many_some_are_changed, 0, test_share(20));
    tcase_add_loop_test(tcase, names_with_several_siblings_count_once, 0, 2);
    tcase_add_loop_test(tcase, nothing_is_lost_and_nothing_returns, 0, test_share(200));
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
