/* replication/collection/ormap_freed: random schedules in which a list expires, is freed and is
 * written again, while deltas and pieces of repairs arrive in any order. Each element is one
 * letter, and is added once. Leaves have two elements, or all. */
#include "base/bounds.h"
#include "base/prng.h"
#include "tests/lib/run.h"
#include "tests/unit/ormap_rig.h"

#define LETTERS 26
#define STEPS 70
#define FIRST_DEADLINE_MS 25 /* a step takes 1 ms */
#define DEADLINE_SPREAD_MS 10
#define END_MS 1000

/* What a schedule has beside additions, and EXPIREs before the first deadline. */
enum variant { ONLY_EXPIRES, ONE_PERSIST, ANYTHING, VARIANTS };

struct schedule {
    struct rig *rig;
    struct prng prng;
    enum variant variant;
    uint64_t now_ms;
    struct resp_slice frames[3 * STEPS];
    size_t frame_count;
    unsigned letters;
    bool has_expired, has_persisted;
    uint32_t early, must_stay, must_go; /* a bit for each letter */
};

static uint32_t letters_at(struct replica *replica) {
    uint32_t letters = 0;
    for (const char *at = replica_show(replica); *at != 0; at++)
        letters |= *at >= 'a' ? 1U << (*at - 'a') : 0;
    return letters;
}

static void note_frame(struct schedule *it, struct resp_slice frame) {
    it->frames[it->frame_count] = frame;
    it->frame_count += frame.len > 0;
}

static void add_letter(struct schedule *it, struct replica *replica) {
    if (it->letters == LETTERS)
        return;
    const char name[] = {(char)('a' + it->letters), 0};
    const uint32_t bit = 1U << it->letters++;
    note_frame(it, replica_put(replica, name, "0"));
    it->early |= it->now_ms < FIRST_DEADLINE_MS ? bit : 0;
    if (it->variant != ANYTHING && it->now_ms > FIRST_DEADLINE_MS + DEADLINE_SPREAD_MS)
        it->must_stay |= bit;
}

static void set_deadline(struct schedule *it, struct replica *replica) {
    if (it->variant != ANYTHING && (it->now_ms >= FIRST_DEADLINE_MS || it->has_persisted))
        return;
    const bool persists =
        it->variant != ONLY_EXPIRES && it->has_expired && prng_below(&it->prng, 2) == 0;
    const uint64_t ms =
        persists ? 0
                 : most(it->now_ms, FIRST_DEADLINE_MS) + prng_below(&it->prng, DEADLINE_SPREAD_MS);
    const struct ormap_write write = {
        .sets_expiry = true, .key_expires_ms = ms, .span = {it->now_ms, ms}};
    note_frame(it, replica_write(replica, KIND_LIST, write));
    it->has_expired = true;
    it->has_persisted |= persists;
    it->must_stay |= persists && it->variant == ONE_PERSIST ? letters_at(replica) : 0;
}

static void write_any(struct schedule *it, struct replica *replica) {
    const struct ormap_write deletion = {.clears = true, .notes_deletion = true};
    const uint64_t drawn = prng_below(&it->prng, 10);
    replica->clock_stamp = it->now_ms << 16;
    note_frame(it, replica_purge(replica, it->now_ms));
    if (drawn == 0 && it->variant == ANYTHING) {
        it->must_go |= letters_at(replica);
        note_frame(it, replica_write(replica, KIND_LIST, deletion));
    } else if (letters_at(replica) > 0 && drawn < 5) {
        set_deadline(it, replica);
    } else if (replica_copy(replica)->summary.kinds != 0 ||
               ormap_slices_use_spans(&replica_copy(replica)->clock)) {
        add_letter(it, replica);
    } else { /* as the first write of a key */
        const struct ormap_change first = {.name = rig_key(it->rig, KIND_LIST, "0"),
                                           .value = resp_slice_text("0")};
        struct ormap_write write = deletion;
        write.changes = &first;
        write.count = 1;
        note_frame(it, replica_write(replica, KIND_LIST, write));
    }
}

static void free_if_expired(struct replica *replica, uint64_t now_ms) {
    struct object object = {0};
    MUST(object_copy(&replica->object, &object) == RD_OK);
    if (object_make_husks(&object, now_ms) > 0)
        replica_store(replica, &object);
    object_free(&object);
}

static void take_step(struct schedule *it) {
    const uint64_t place = prng_below(&it->prng, RIG_REPLICAS);
    struct replica *replica = &it->rig->replicas[place];
    struct replica *other = &it->rig->replicas[(place + 1 + it->now_ms % 2) % RIG_REPLICAS];
    const uint64_t drawn = prng_below(&it->prng, 20);
    if (drawn < 11)
        write_any(it, replica);
    else if (drawn < 14)
        free_if_expired(replica, it->now_ms);
    else if (drawn < 15)
        replica_repair(other, replica);
    else if (drawn < 16)
        note_frame(it, replica_head(replica));
    else if (drawn < 17 && object_has_nodes(&other->object))
        (void)replica_take(replica, replica_diff(other, replica, &(struct resp_slice){0}, 1));
    else if (it->frame_count > 0)
        (void)replica_join(replica, it->frames[prng_below(&it->prng, it->frame_count)],
                           drawn == 17 ? GAP_IS_TAKEN : GAP_STOPS);
}

/* Returns what is wrong in the end, or NULL. */
static const char *heal_and_judge(struct schedule *it) {
    struct replica *all = it->rig->replicas;
    for (unsigned i = 0; i < 4 * RIG_REPLICAS; i++) {
        replica_repair(&all[i % RIG_REPLICAS], &all[(i + 1) % RIG_REPLICAS]);
        free_if_expired(&all[(i + 1) % RIG_REPLICAS], it->now_ms);
    }
    if (!object_equal(&all[0].object, &all[1].object) ||
        !object_equal(&all[0].object, &all[2].object))
        return "the replicas differ";
    (void)replica_purge(all, END_MS);
    if ((it->must_stay & ~letters_at(all)) != 0)
        return "an element is lost";
    if (it->variant == ONLY_EXPIRES && it->has_expired && (letters_at(all) & it->early) != 0)
        return "an element outlives its key";
    if ((letters_at(all) & it->must_go) != 0)
        return "a deleted element is back";
    (void)replica_remove(all, "a");
    replica_repair(all, &all[1]);
    return (letters_at(&all[1]) & 1) != 0 ? "an element cannot be removed" : NULL;
}

START_TEST(freeing_removes_nothing_and_revives_nothing) {
    for (unsigned seed = 0; seed < (test_long() ? 3000U : 100U); seed++) {
        struct schedule it = {.rig = rig_new(seed % 3 == 0 ? RIG_USUAL : RIG_TINY),
                              .variant = (enum variant)_i};
        prng_seed(&it.prng, seed);
        for (it.now_ms = 1; it.now_ms <= STEPS; it.now_ms++)
            take_step(&it);
        const char *fault = heal_and_judge(&it);
        rig_free(it.rig);
        ck_assert_msg(fault == NULL, "seed %u: %s", seed, fault);
    }
}
END_TEST

static void add_early(struct schedule *it, struct replica *replica, uint64_t inherited_ms) {
    const char name[] = {(char)('a' + it->letters++), 0};
    const struct ormap_change change = {.name = rig_key(it->rig, KIND_LIST, name),
                                        .value = resp_slice_text("0")};
    const struct ormap_write write = {.changes = &change,
                                      .count = 1,
                                      .clears = letters_at(replica) == 0,
                                      .notes_deletion = true,
                                      .key_expires_ms = inherited_ms};
    replica->clock_stamp = (uint64_t)it->letters << 16;
    note_frame(it, replica_write(replica, KIND_LIST, write));
}

/* All replicas get some letters that expire by an EXPIRE without a span, or by what they have
 * inherited. Only the first replica hears of a PERSIST. The second may have an older letter that
 * does not expire. */
static void begin_without_a_span(struct schedule *it, bool inherits) {
    struct replica *all = it->rig->replicas;
    if (prng_below(&it->prng, 2) == 0)
        add_early(it, &all[1], 0);
    while (it->letters < 6)
        add_early(it, all, inherits ? FIRST_DEADLINE_MS : 0);
    if (!inherits)
        note_frame(it, replica_expire(all, FIRST_DEADLINE_MS));
    for (unsigned i = 1; i < RIG_REPLICAS; i++)
        replica_repair(all, &all[i]);
    const struct ormap_write persist = {.sets_expiry = true, .span.since_ms = it->letters};
    if (it->variant != ONLY_EXPIRES)
        note_frame(it, replica_write(all, KIND_LIST, persist));
    it->has_expired = true;
    it->early = letters_at(all);
    it->must_stay = it->variant == ONE_PERSIST ? it->early : 0;
}

START_TEST(so_it_is_without_a_span) {
    for (unsigned seed = 0; seed < (test_long() ? 3000U : 50U); seed++) {
        struct schedule it = {.rig = rig_new(seed % 3 == 0 ? RIG_USUAL : RIG_TINY),
                              .variant = (enum variant)_i};
        prng_seed(&it.prng, seed);
        begin_without_a_span(&it, seed % 2 == 0);
        for (it.now_ms = FIRST_DEADLINE_MS + 1; it.now_ms <= STEPS; it.now_ms++)
            take_step(&it);
        const char *fault = heal_and_judge(&it);
        rig_free(it.rig);
        ck_assert_msg(fault == NULL, "seed %u: %s", seed, fault);
    }
}
END_TEST

static struct resp_slice add_field(struct replica *replica, const char *name, uint64_t expires_ms) {
    const struct ormap_change change = {.name = rig_key(replica->rig, KIND_HASH, name),
                                        .value = resp_slice_text("0"),
                                        .expires_ms = expires_ms};
    const struct ormap_write write = {.changes = &change,
                                      .count = 1,
                                      .clears = replica_copy(replica)->summary.kinds == 0,
                                      .notes_deletion = true};
    return replica_write(replica, KIND_HASH, write);
}

/* A replica frees a hash whose fields have expired, hears of another field, and gets the old ones
 * back. Its clock then differs from the other's, though both have seen the same writes. */
START_TEST(husks_of_the_same_writes_become_equal) {
    struct rig *rig = rig_new(RIG_USUAL);
    struct replica *early = &rig->replicas[0];
    struct replica *late = &rig->replicas[1];
    (void)add_field(late, "a", FIRST_DEADLINE_MS);
    (void)add_field(late, "a", FIRST_DEADLINE_MS);
    replica_repair(late, early);
    free_if_expired(early, FIRST_DEADLINE_MS + 1);
    (void)add_field(late, "b", FIRST_DEADLINE_MS + DEADLINE_SPREAD_MS);
    replica_repair(late, early);
    free_if_expired(early, END_MS);
    free_if_expired(late, END_MS);
    ck_assert(!object_equal(&early->object, &late->object));

    replica_repair(_i == 0 ? late : early, _i == 0 ? early : late);
    replica_repair(_i == 0 ? early : late, _i == 0 ? late : early);
    ck_assert(object_equal(&early->object, &late->object));
    ck_assert_int_eq(replica_copy(late)->form, COLLECTION_HUSK);
    rig_free(rig);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("ormap_freed");
    TCase *tcase = tcase_create("freed");
    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, freeing_removes_nothing_and_revives_nothing, 0, VARIANTS);
    tcase_add_loop_test(tcase, husks_of_the_same_writes_become_equal, 0, 2);
    tcase_add_loop_test(tcase, so_it_is_without_a_span, 0, VARIANTS);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
