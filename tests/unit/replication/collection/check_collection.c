/* Objects that have a collection: what is shown of one, and what a write makes of one, on replicas
 * that merge in any order. */
#include "replication/replica/new_object.h"

#include "base/hash.h"
#include "base/prng.h"
#include "replication/values/elements_tree.h"
#include "replication/values/lifetime.h"
#include "replication/version/bytes.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"
#include "tests/unit/shown_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- a replica and its clients --------------------------------------------------------------- */

/* A copy of one key, and the clock of who writes to it. */
struct site {
    struct object object;
    uint64_t actor;
    uint64_t now_ms; /* also the stamps */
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

static enum rd_err make_change(struct site *site, struct change change) {
    const struct actor actor = {site->actor, 0};
    struct core core = {.conf.max_object_bytes = UINT32_MAX, .now.wall_us = site->now_ms * 1000};
    struct object next;
    struct dot dot;
    change.actor = &actor;
    change.computed = true;
    enum rd_err err = object_copy(&site->object, &next);
    if (err != RD_OK)
        return err;
    change.behind_stamp = site->now_ms << 16; /* no lag: these times are shorter than that */
    err = new_object_make(&core, &change, &next, &dot);
    object_free(err == RD_OK ? &site->object : &next);
    if (err == RD_OK)
        site->object = next;
    return err;
}

/* Reads the collection, changes it, and writes it as an owner does. `expires_ms`: of the key from
 * then on; UINT64_MAX: as it was. */
static enum rd_err try_write(struct site *site, enum kind kind, const char *text,
                             uint64_t expires_ms) {
    struct collection_change change = {.kind = kind, .access = TREE_ACCESS_ONE_LEAF};
    struct ormap_change *changes = NULL;
    struct arena arena = {0};
    struct elements elements;
    enum rd_err err = elements_open(&site->object, &change.access, site->now_ms, 7, &elements);
    const bool was_empty = elements_count(&elements) == 0;
    const uint64_t was_ms = was_empty ? 0 : collection_expires_ms(elements_collection(&elements));
    MUST(was_empty || elements.kind == kind);
    elements.kind = kind;
    if (err == RD_OK)
        err = edit(&elements, text);
    if (err == RD_OK)
        err = elements_error(&elements);
    if (err == RD_OK)
        err = elements_list_changes(&elements, &arena, &changes, &change.write.count);
    change.write.changes = changes;
    change.write.clears = was_empty || elements_count(&elements) == 0;
    change.write.key_expires_ms = expires_ms == UINT64_MAX ? was_ms : expires_ms;
    change.write.sets_expiry = !change.write.clears && change.write.key_expires_ms != was_ms;
    if (err == RD_OK)
        err = make_change(site, (struct change){.collection = &change});
    arena_free(&arena);
    elements_free(&elements);
    return err;
}

static void write_at(struct site *site, enum kind kind, const char *text, uint64_t expires_ms) {
    MUST(try_write(site, kind, text, expires_ms) == RD_OK);
    object_check(&site->object);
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
    MUST(blob_new(text, strlen(text), &value) == RD_OK);
    site->now_ms++;
    MUST(make_change(site, (struct change){.value = value}) == RD_OK);
    blob_unref(value);
}

static void merge(struct site *into, const struct site *from) {
    MUST(object_merge(&into->object, &from->object, NULL) == RD_OK);
    object_check(&into->object);
    if (into->now_ms < from->now_ms)
        into->now_ms = from->now_ms;
}

static void meet(struct site *a, struct site *b) {
    merge(a, b);
    merge(b, a);
    MUST(object_equal(&a->object, &b->object));
    MUST(object_digest(&a->object) == object_digest(&b->object));
}

/* What a reader sees at `now_ms`: "hash x=1 y=2", "string v", "none". Free it. */
static char *shown(const struct site *site, uint64_t now_ms) {
    static const char *const names[] = {"string", "hash", "set", "zset", "list"};
    const struct sibling *winner = object_winner(&site->object, now_ms);
    struct buf all = {0};
    char *text = NULL;
    if (winner == NULL)
        return strdup("none");
    if (winner->kind == KIND_STRING)
        MUST(buf_printf(&all, ": %.*s", (int)winner->value->len, winner->value->bytes) == RD_OK);
    else
        shown_text_of(&site->object, now_ms, &all);
    MUST(buf_append(&all, "", 1) == RD_OK);
    const char *elements = strchr((const char *)buf_data(&all), ':');
    MUST(elements != NULL && asprintf(&text, "%s%s", names[winner->kind], elements + 1) > 0);
    buf_free(&all);
    return text;
}

static void must_show_at(const struct site *site, uint64_t now_ms, const char *wanted) {
    char *text = shown(site, now_ms);
    ck_assert_str_eq(text, wanted);
    free(text);
}

static void must_show(const struct site *site, const char *wanted) {
    must_show_at(site, site->now_ms, wanted);
}

static void end(struct site *a, struct site *b) {
    object_free(&a->object);
    object_free(&b->object);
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
    end(&a, &b);
}
END_TEST

START_TEST(of_one_name_written_twice_the_newer_is_shown) {
    struct site a = {.actor = 1}, b = {.actor = 2, .now_ms = 100};
    write_hash(&a, "x=old");
    write_hash(&b, "x=new y=1");
    meet(&a, &b);
    must_show(&a, "hash x=new y=1");
    write_hash(&b, "y=2");
    write_hash(&b, "x=newest");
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
    MUST(a.object.deleted_stamp != 0);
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
    write_string(&b, "v"); /* it has not seen n */
    meet(&a, &b);
    must_show(&b, "string v");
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
    must_show_at(&a, 1000, "hash y=1");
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
    MUST(object_make_husks(&b.object, 31) > 0 && !object_has_value(&b.object));
    must_show_at(&b, 31, "none");
    meet(&a, &b);
    must_show_at(&a, 31, "hash x=1 y=2");
    must_show_at(&b, 31, "hash x=1 y=2");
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

/* What is wrong in a row, though its checksum is right, is refused. */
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

/* ---- random lives ---------------------------------------------------------------------------- */

#define SITES 3
#define NAMES 5
#define STEPS 120

/* Of each write of a name: whether it is unknown to a site, there, or removed. */
struct life {
    struct prng prng;
    struct site sites[SITES];
    char names[STEPS];
    enum { UNKNOWN, THERE, GONE } puts[SITES][STEPS];
};

static void write_something(struct life *life, size_t site, size_t step) {
    const char name = (char)('a' + prng_below(&life->prng, NAMES));
    const bool removes = prng_chance(&life->prng, 1, 3);
    char text[16];
    for (size_t i = 0; i < step; i++)
        if (life->names[i] == name && life->puts[site][i] == THERE)
            life->puts[site][i] = GONE;
    (void)snprintf(text, sizeof(text), removes ? "-%c" : "%c=%zu", name, step);
    life->sites[site].now_ms = step; /* so the later step is the newer */
    write_hash(&life->sites[site], text);
    life->names[step] = name;
    life->puts[site][step] = removes ? UNKNOWN : THERE;
}

static void must_show_the_model(const struct life *life, size_t site) {
    struct buf wanted = {0};
    MUST(buf_printf(&wanted, "hash") == RD_OK);
    for (int name = 'a'; name < 'a' + NAMES; name++) {
        size_t i = STEPS;
        while (i > 0 && (life->names[i - 1] != name || life->puts[site][i - 1] != THERE))
            i--;
        MUST(i == 0 || buf_printf(&wanted, " %c=%zu", name, i - 1) == RD_OK);
    }
    MUST(buf_append(&wanted, "", 1) == RD_OK);
    must_show(&life->sites[site],
              buf_len(&wanted) > sizeof "hash" ? (const char *)buf_data(&wanted) : "none");
    buf_free(&wanted);
}

/* An addition that nobody who had seen it removed or replaced is there, and no other. */
START_TEST(nothing_is_lost_and_nothing_returns) {
    struct life life = {.sites = {{.actor = 1}, {.actor = 2}, {.actor = 3}}};
    prng_seed(&life.prng, (uint64_t)_i);
    for (size_t step = 0; step < STEPS; step++) {
        const size_t into = prng_below(&life.prng, SITES), from = prng_below(&life.prng, SITES);
        if (prng_chance(&life.prng, 1, 3) && into != from) {
            merge(&life.sites[into], &life.sites[from]);
            for (size_t i = 0; i < step; i++)
                if (life.puts[into][i] < life.puts[from][i])
                    life.puts[into][i] = life.puts[from][i];
        } else {
            write_something(&life, into, step);
        }
        must_show_the_model(&life, into);
    }
    for (size_t i = 0; i < (size_t)2 * SITES; i++)
        meet(&life.sites[i % SITES], &life.sites[(i + 1) % SITES]);
    must_come_back(&life.sites[0].object);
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
        MUST(object_copy(&a.object, &b.object) == RD_OK);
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
        MUST(err == RD_OK || (err == RD_ENOMEM && failed));
        MUST(err == RD_OK || object_digest(&c.object) == object_digest(&b.object));
        object_check(&c.object);
        object_free(&c.object);
    }
    end(&a, &b);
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
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("expiry");
    tcase_add_test(tcase, expire_takes_the_whole_key);
    tcase_add_test(tcase, late_expire_kills_the_new_life);
    tcase_add_test(tcase, expired_returns_by_the_register);
    tcase_add_test(tcase, next_expire_revives);
    tcase_add_test(tcase, stale_copy_thinks_expired);
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("bytes");
    tcase_add_test(tcase, comes_back_with_expiries_and_husks);
    tcase_add_loop_test(tcase, damage_is_refused, 0, test_share(10));
    tcase_add_test(tcase, without_memory_nothing_changes);
    tcase_add_loop_test(tcase, without_memory_nothing_is_merged, 0, 2);
    tcase_add_loop_test(tcase, nothing_is_lost_and_nothing_returns, 0, test_share(200));
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
