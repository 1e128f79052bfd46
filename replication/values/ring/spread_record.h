/* Which prefixes of whole databases are spread over all nodes (DYNCLUSTER SPREAD).
 *
 * A spread key has another stored name than a whole one (database.h), so to spread a prefix is to
 * move its keys. One record has the rules of all databases. It belongs to the cluster's state, and
 * of two records the higher one wins. A *change* takes it through these stages:
 *
 *     HELD --------> MOVING --> DONE        replication/node/spread_switch.h
 *       +--> CANCELLED
 *
 * While a rule is *held*, no command begins on its keys, and those that have begun use the names
 * that they had. While it *moves*, its keys have their new names, and a command first has its node
 * move them there (exec/table/spread/mover.h). doc/internals/spread.md has the reasons. */
#ifndef RD_REPLICATION_VALUES_RING_SPREAD_RECORD_H
#define RD_REPLICATION_VALUES_RING_SPREAD_RECORD_H

#include <stdint.h>

#include "base/buf.h"
#include "resp/slice.h"

#define SPREAD_MOST_RULES 64
#define SPREAD_PREFIX_BYTES 128
#define SPREAD_ANY_DATABASE UINT32_MAX

/* Where the keys of a prefix are. The numbers are stored. */
enum spread_state : uint8_t {
    SPREAD_WHOLE = 0,
    SPREAD_MOVES_OUT = 1, /* they have spread names, but may still lie under whole ones */
    SPREAD_OUT = 2,       /* all lie under spread names */
    SPREAD_MOVES_BACK = 3 /* they have whole names, but may still lie under spread ones */
};

/* Likewise. In one change a later stage wins. */
enum spread_stage {
    SPREAD_UNUSED = 0, /* nothing was ever spread */
    SPREAD_HELD = 1,
    SPREAD_CANCELLED = 2, /* the rules are as before the hold: some may still move */
    SPREAD_MOVING = 3,
    SPREAD_DONE = 4
};

struct spread_rule {
    uint32_t database;       /* above 0 */
    enum spread_state state; /* SPREAD_WHOLE only while it is held */
    bool is_held;            /* it is about to move in the other direction */
    uint8_t len;
    uint8_t prefix[SPREAD_PREFIX_BYTES]; /* no other rule of the database begins with it */
};

/* Zeroed: nothing is spread. It owns nothing, and may be copied. */
struct spread_record {
    uint64_t number; /* of the last change, counted from 1 */
    uint64_t author; /* drawn by the node that began it: two may have used one number */
    enum spread_stage stage;
    uint32_t count;
    struct spread_rule rules[SPREAD_MOST_RULES];
};

/* ---- names ----------------------------------------------------------------------------------- */

/* The rule for `name` in `database`, borrowed; NULL: the key is whole. The empty name stands for
 * its database in some requests, and so has no rule. O(rules). */
const struct spread_rule *spread_rule_of_name(const struct spread_record *record, uint32_t database,
                                              struct resp_slice name);

/* The same for a stored key, under either of its names. */
const struct spread_rule *spread_rule_of_key(const struct spread_record *record,
                                             struct resp_slice key);

/* True if commands use the spread names of the rule's keys. NULL is allowed, like below. */
static inline bool spread_rule_is_out(const struct spread_rule *rule) {
    return rule != NULL && (rule->state == SPREAD_MOVES_OUT || rule->state == SPREAD_OUT);
}

/* True if a key has to be moved before a command uses it. */
static inline bool spread_rule_moves(const struct spread_rule *rule) {
    return rule != NULL && (rule->state == SPREAD_MOVES_OUT || rule->state == SPREAD_MOVES_BACK);
}

/* True if no command may begin on its keys. */
static inline bool spread_rule_is_held(const struct spread_rule *rule) {
    return rule != NULL && rule->is_held;
}

/* Borrowed from the rule. */
static inline struct resp_slice spread_rule_prefix(const struct spread_rule *rule) {
    return (struct resp_slice){rule->prefix, rule->len};
}

/* True if a stored key is not the name that commands use for it. */
bool spread_is_old_name(const struct spread_record *record, struct resp_slice key);

/* What the rules of a database say together. */
struct spread_summary {
    bool has_spread_keys; /* some keys may lie under spread names */
    bool moves_out, moves_back;
    bool is_held;
};

/* Sums up the rules of `database`, which may be SPREAD_ANY_DATABASE. */
struct spread_summary spread_summarize(const struct spread_record *record, uint32_t database);

/* ---- changes --------------------------------------------------------------------------------- */

/* Names the record's change among all that any node has begun; never 0. */
uint64_t spread_change_id(const struct spread_record *record);

/* Below 0 if `b` wins, above 0 if `a` does, 0 if they are the same record. */
int spread_record_compare(const struct spread_record *a, const struct spread_record *b);

/* Holds the rule that spreads `prefix`, or with `is_outward` false brings it back, unless the rules
 * say that already. The stage and the number stay. Returns NULL, or a static sentence that says why
 * it is refused. */
const char *spread_record_hold(struct spread_record *record, uint32_t database,
                               struct resp_slice prefix, bool is_outward);

/* Takes a record to a later stage: a held one to MOVING or CANCELLED, any other to DONE. */
void spread_record_advance(struct spread_record *record, enum spread_stage stage);

/* Appends its packed form, which is empty if nothing was ever spread. Error: RD_ENOMEM. */
enum rd_err spread_record_pack(const struct spread_record *record, struct buf *out);

/* The same with only the rules of `database`, and nothing if it has none. */
enum rd_err spread_record_pack_one(const struct spread_record *record, uint32_t database,
                                   struct buf *out);

/* Reads a packed form into `*out` (overwritten, also on error). Error: RD_EPROTO. */
enum rd_err spread_record_unpack(struct resp_slice bytes, struct spread_record *out);

#endif
