/* Promises 4 and 5: no false siblings, and what was deleted does not come back. */
#include "base/bounds.h"
#include "sim/checks/judge.h"
#include "sim/workload/workload.h"

/* Several writes may have the same bytes. One of them must account for the value. One that has
 * expired is hidden from clients: a home that missed its removal by tombstone GC may keep it. */
static void check_value(struct judge *judge, const struct judged_key *key, const struct op *read,
                        uint64_t id) {
    const struct reading reading = judge_reading(judge, read);
    const struct judged_write *writer = NULL;
    for (size_t i = 0; i < key->write_count; i++) {
        const struct judged_write *write = &key->writes[i];
        if (write->op->value_id != id || write->op->value == NULL || !write->happened_maybe ||
            write->op->asked_us > read->answered_us) {
            continue;
        }
        if (write->expired_us <= read->answered_us || !judge_is_gone(judge, write, reading)) {
            return;
        }
        writer = write;
    }
    if (writer == NULL) {
        judge_violated(judge,
                       "invented: request %llu read value %llu of %.*s, which no request can have "
                       "written by then",
                       (unsigned long long)read->tag, (unsigned long long)id, (int)key->key->len,
                       (const char *)key->key->bytes);
    } else if (judge_may_uncover(judge, key, read) == EXCUSE_NONE) {
        judge_violated(judge,
                       "returned: request %llu read %u replicas of %.*s from %llu us on and saw "
                       "the value of request %llu, which one of them knew to be replaced",
                       (unsigned long long)read->tag, reading.r, (int)key->key->len,
                       (const char *)key->key->bytes, (unsigned long long)read->asked_us,
                       (unsigned long long)writer->op->tag);
    }
}

/* How often a machine has lost its copy of the key until the end of the read. */
static uint32_t copies_lost(const struct losses *losses, const struct op *read) {
    const uint32_t key = workload_key_number(read->key);
    uint32_t count = 0;
    for (size_t i = 0; i < losses->count; i++) {
        count += losses->items[i].key == key && losses->items[i].at_us <= read->answered_us;
    }
    return count;
}

static void check_read(struct judge *judge, const struct judged_key *key, const struct op *read) {
    for (uint32_t i = 0; i < read->object.count; i++) {
        const struct blob *value = read->object.siblings[i].value;
        if (value != NULL) {
            check_value(judge, key, read, workload_value_id(value));
        }
    }
    /* Each coordinator stops at the limit that it sees; one that has lost its copy begins again. */
    const uint32_t limit = judge->plan->world.node.max_siblings;
    if (read->object.count > limit * (judge->nodes + copies_lost(judge->losses, read))) {
        judge_violated(judge, "grown: %.*s has %u siblings, and each of %u nodes stops at %u",
                       (int)key->key->len, (const char *)key->key->bytes, read->object.count,
                       judge->nodes, limit);
    }
    /* A second round has a dot of its own, and a new actor if its node has just found damage. */
    if (read->object.version.count > key->write_count + least(judge->renames, key->write_count)) {
        judge_violated(judge, "grown: %.*s has %u clock entries after %zu writes",
                       (int)key->key->len, (const char *)key->key->bytes,
                       read->object.version.count, key->write_count);
    }
}

/* Counts the replaced values that check_value does not let `last` show. */
static void count_replaced(struct judge *judge, const struct judged_key *key,
                           const struct op *last) {
    const enum excuse uncovered = judge_may_uncover(judge, key, last);
    for (size_t i = 0; i < key->write_count; i++) {
        const struct judged_write *write = &key->writes[i];
        if (write->replacer != NULL && write->expired_us == JUDGE_NEVER && !write->same_id) {
            const enum excuse excuse = judge_may_return(judge, write, judge_reading(judge, last));
            facts_must_hold(&judge->facts, FACT_REPLACED, excuse_or(excuse, uncovered));
        }
    }
}

void check_siblings(struct judge *judge, const struct judged_key *key, const struct op *last) {
    if (last != NULL) {
        count_replaced(judge, key, last);
    }
    for (size_t i = 0; i < key->read_count; i++) {
        check_read(judge, key, key->reads[i]);
    }
}
