/* See second_round.h, which has the rules. */
#include "replication/requests/write/second_round.h"

#include "replication/replica/new_object.h"
#include "replication/values/counter.h"

/* True if `object` shows that a writer who had the value has replaced it. */
static bool is_overtaken(const struct coordinator *co, const struct request *request,
                         const struct object *object) {
    const struct dot *dot = &request->write.dot;
    if (request->args.value == NULL || co->core->conf.conflict_resolution != CONFLICT_SIBLINGS)
        return false;
    return version_covers(&object->version, dot) && !object_has_dot(object, dot);
}

/* True if W is 1, and this node counts as a home replica. */
static bool is_own_quorum(const struct request *request) {
    const struct write_targets *to = &request->write.to;
    for (uint8_t i = 0; request->args.w == 1 && i < to->home_count; i++)
        if (to->all[i].member == MEMBER_SELF)
            return !to->all[i].filling;
    return false;
}

/* Rule 1: true if what `target` keeps may have been acknowledged before the write began. */
static bool may_be_older(const struct request *request, const struct write_target *target) {
    const struct op_write *op = &request->write;
    ptrdiff_t at = target - op->to.all;
    if (is_own_quorum(request))
        return false; /* or it might have to wait for a barrier */
    if (op->round == 1 && op->barrier == WRITE_BARRIER_NONE)
        return true;
    return at < op->to.home_count && (op->heard >> at & 1) == 0 &&
           (uint32_t)__builtin_popcount(op->heard) < request->args.w;
}

enum rd_err second_round_note(const struct coordinator *co, struct request *request,
                              const struct write_target *target,
                              const struct write_answer *answer) {
    struct op_write *op = &request->write;
    if (!may_be_older(request, target))
        return RD_OK;
    bool over = is_overtaken(co, request, answer->object);
    enum rd_err err = object_merge(over ? &op->over : &op->seen, answer->object, NULL);
    if (err == RD_OK && answer->met != NULL)
        err = version_join(&op->met.version, answer->met);
    else if (err == RD_OK && !over)
        err = version_join(&op->met.version, &answer->object->version);
    return err;
}

bool second_round_is_needed(const struct op_write *op) {
    return !object_is_empty(&op->seen) || op->met.version.count > 0 ||
           object_may_be_computed(&op->over, op->stamp);
}

/* True if the value is the newest one, and a command has since given it an expiry. */
static bool has_got_an_expiry(const struct request *request, const struct object *known) {
    const struct sibling *value = object_newest_value(known);
    if (request->args.value == NULL || known->collection != NULL || value == NULL ||
        dot_compare(&value->dot, &request->write.dot) != 0)
        return false;
    for (uint32_t i = 0; i < known->count; i++)
        if (known->siblings[i].part)
            return false;
    return known->siblings[0].kind == KIND_TTL &&
           known->siblings[0].origin == sibling_origin(value);
}

bool second_round_only_clears(const struct coordinator *co, const struct request *request,
                              const struct object *known) {
    return (is_overtaken(co, request, known) && request->write.removal != WRITE_REMOVED_UNSEEN) ||
           has_got_an_expiry(request, known);
}

static enum rd_err clear_elements_beside(struct coordinator *co, const struct request *request,
                                         const struct replica_entry *entry, struct object *next) {
    const struct change change = {.context = &request->write.met,
                                  .hint = request->write.standing_in ? entry : NULL,
                                  .again = true};
    struct dot dot;
    return new_object_make(co->core, &change, next, &dot);
}

/* Of what is newer than the write, the values and the newest sibling stay. Each may be all that is
 * left of the writes that have replaced this one. */
enum rd_err second_round_clear(struct coordinator *co, struct request *request,
                               const struct replica_entry *entry, struct object *next) {
    struct core *core = co->core;
    for (uint32_t i = 0; i < next->count && next->siblings[i].stamp >= request->write.stamp; i++)
        if (i == 0 || sibling_is_value(&next->siblings[i]))
            version_retreat(&request->write.met.version, &next->siblings[i].dot);
    if (next->collection != NULL)
        return clear_elements_beside(co, request, entry, next);
    hlc_seen(&core->hlc, object_newest_stamp(next));
    /* This is no deletion if a value stays. With its stamp, other SETs would suspect a command. */
    if (object_is_plain(next) && next->count > 0 &&
        !context_covers(&request->write.met, &next->siblings[0].dot))
        return object_remove(next, &request->write.met, 0, NULL);
    return object_remove(next, &request->write.met, hlc_next(&core->hlc, core->now.wall_us), NULL);
}

/* Stamps only count up behind a clock that is ahead. So many commands on an older value may be
 * under way without hiding a SET. After a barrier none is. */
#define SAFE_STAMP_LEAD 16

/* True if no command that is under way can hide `value`, the newest one of `known`. Floors with its
 * own stamp were written with it. */
static bool has_safe_lead(const struct op_write *op, const struct object *known,
                          const struct sibling *value) {
    uint64_t other = known->collection != NULL ? collection_newest_stamp(known->collection) : 0;
    if (op->barrier == WRITE_BARRIER_PASSED)
        return value->stamp >= other && !counter_hides(known, value);
    for (uint32_t i = 0; i < known->count; i++) {
        const struct sibling *at = &known->siblings[i];
        if (at != value && !(sibling_is_floors(at) && at->stamp == value->stamp))
            other = most(other, at->stamp);
    }
    return other == 0 || (value->stamp > other && value->stamp - other >= SAFE_STAMP_LEAD);
}

/* A node that has lost a row may have used the dot before. Others then know more of its dots, or
 * this one with another stamp. A new incarnation proves nothing: any key may have caused it. */
bool second_round_keeps_dot(const struct coordinator *co, const struct request *request,
                            const struct object *known) {
    const struct sibling *value = object_newest_value(known);
    const struct dot *dot = &request->write.dot;
    return request->args.value != NULL && !request->write.has_forgotten &&
           version_get(&known->version, &dot->actor) == dot->counter &&
           co->core->conf.conflict_resolution == CONFLICT_SIBLINGS && value != NULL &&
           dot_compare(&value->dot, dot) == 0 && value->stamp == request->write.stamp &&
           has_safe_lead(&request->write, known, value);
}

/* False if all replicas that have answered had nothing newer than the value. Then no write that was
 * acknowledged before it can hide it. */
static bool may_have_been_hidden(const struct op_write *op) {
    return !object_is_empty(&op->over) || object_newest_stamp(&op->seen) > op->stamp ||
           (op->seen.count > 0 && dot_compare(&op->seen.siblings[0].dot, &op->dot) != 0);
}

/* True if the value has had no rival: all that others have written since the first round is still
 * there. A command removes a hidden value only together with the one that hides it. */
static bool had_no_rival(const struct op_write *op, const struct object *known) {
    struct object sent;
    uint64_t written = 0, kept = 0;
    if (op->round > 1 || !object_is_plain(known) ||
        object_decode_blob(op->encoded, true, &sent) != RD_OK)
        return false;
    for (uint32_t i = 0; i < known->version.count; i++) {
        const struct version_entry *at = &known->version.entries[i];
        if (actor_compare(&at->actor, &op->dot.actor) != 0)
            written += at->counter - least(at->counter, version_get(&sent.version, &at->actor));
    }
    for (uint32_t i = 0; i < known->count; i++) {
        const struct dot *dot = &known->siblings[i].dot;
        kept +=
            actor_compare(&dot->actor, &op->dot.actor) != 0 && !version_covers(&sent.version, dot);
    }
    object_free(&sent);
    return written == kept;
}

bool second_round_needs_barrier(const struct coordinator *co, const struct request *request,
                                const struct object *known) {
    const struct op_write *op = &request->write;
    const struct sibling *newest = object_newest_value(known);
    if (!object_has_dot(known, &op->dot))
        return op->removal == WRITE_REMOVAL_UNKNOWN && may_have_been_hidden(op) &&
               object_may_be_computed(known, op->stamp) && !had_no_rival(op, known);
    return newest != NULL && !second_round_keeps_dot(co, request, known) &&
           (op->barrier == WRITE_BARRIER_NONE || dot_compare(&op->newest, &newest->dot) != 0);
}
