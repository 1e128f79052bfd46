/* sim/check_fresh: see check_fresh.h. */
#include "sim/checks/check_fresh.h"

#include <inttypes.h>

#include "base/bounds.h"
#include "sim/world/parts/mem.h"

/* A key that is absent is gone only if it has been there. */
static uint32_t find_state(const struct fresh_sighting *sighting) {
    const bool has_been_there =
        sighting->prior.written.value != FRESH_ABSENT || sighting->prior.read.value != FRESH_ABSENT;
    return sighting->value == FRESH_ABSENT && has_been_there && sighting->may_be_gone
               ? FRESH_GONE
               : sighting->value;
}

static void append_state(uint32_t value, struct buf *out) {
    if (value == FRESH_THERE) {
        mem_printf(out, "there");
    } else if (value == FRESH_ABSENT || value == FRESH_GONE) {
        mem_printf(out, "absent");
    } else {
        mem_printf(out, "%" PRIu32, value);
    }
}

static void report(const struct fresh_sighting *sighting, const char *word,
                   const struct fresh_state *missed, struct buf *violation) {
    const struct op *read = sighting->read;
    const struct op *witness = missed->witness;
    if (buf_len(violation) > 0) {
        return;
    }
    mem_printf(violation, "%s: request %" PRIu64 " (n%u, asked at %" PRIu64 " us) finds r%u ", word,
               read->tag, read->node + 1, read->asked_us, sighting->key_number);
    append_state(sighting->value, violation);
    mem_printf(violation, ", though it was ");
    append_state(missed->value, violation);
    mem_printf(violation, " for request %" PRIu64 " (n%u, asked at %" PRIu64 " us): ", witness->tag,
               witness->node + 1, witness->asked_us);
    history_text_request(witness, violation);
    mem_printf(violation, "; then ");
    history_text_request(read, violation);
}

bool check_fresh(const struct fresh_sighting *sighting, struct fresh_knowledge *known,
                 struct facts *facts, struct buf *violation) {
    const struct fresh_knowledge *prior = &sighting->prior;
    const uint32_t state = find_state(sighting);
    if (facts_must_hold(facts, FACT_READ, sighting->of_staleness) && state < prior->written.value) {
        const struct op *write = prior->written.witness;
        const bool was_open = !write->answered || write->answered_us > sighting->read->asked_us;
        report(sighting, was_open ? "overtaken" : "stale", &prior->written, violation);
    }
    if (!facts_must_hold(facts, FACT_FORWARDS,
                         excuse_or(sighting->of_staleness, sighting->of_going_back))) {
        return false;
    }
    if (state < prior->read.value) {
        report(sighting, "backwards", &prior->read, violation);
    }
    const uint32_t at_least = state == FRESH_THERE ? 1 : state;
    if (at_least <= most(known->written.value, known->read.value)) {
        return false;
    }
    known->read = (struct fresh_state){at_least, sighting->read};
    return true;
}
