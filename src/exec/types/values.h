/* The functions on values (value.h), one per command; what each does is said by the row of its name. */
#ifndef RD_EXEC_TYPES_VALUES_H
#define RD_EXEC_TYPES_VALUES_H

#include "exec/types/value.h"

/* Each computes the command of its name, as value.h says. */
value_fn value_append;
value_fn value_bitcount;
value_fn value_bitfield;
value_fn value_bitop;
value_fn value_bitpos;
value_fn value_clock; /* TIME */
value_fn value_delex;
value_fn value_delifeq;
value_fn value_digest;
value_fn value_dump;
value_fn value_echo;
value_fn value_exists;
value_fn value_expire;
value_fn value_copy;
value_fn value_expiretime;
value_fn value_get;
value_fn value_get_range;
value_fn value_getbit;
value_fn value_getdel;
value_fn value_getex;
value_fn value_getset;
value_fn value_incr;
value_fn value_incrbyfloat;
value_fn value_increx;
value_fn value_lcs;
value_fn value_memory_usage;
value_fn value_object;
value_fn value_msetex;
value_fn value_msetnx;
value_fn value_persist;
value_fn value_ping;
value_fn value_remove; /* DEL */
value_fn value_rename;
value_fn value_restore;
value_fn value_select; /* in a transaction, whose keys have their stored names already */
value_fn value_set_options;
value_fn value_setbit;
value_fn value_setex;
value_fn value_setnx;
value_fn value_setrange;
value_fn value_strlen;
value_fn value_type;
value_fn value_unwatch;

/* What LCS says of a key that holds no string. */
#define VALUE_LCS_WRONG_TYPE "ERR The specified keys must contain string values"

/* True if the arguments of a SET ask for more than a plain write: a condition, GET or KEEPTTL. */
bool value_set_reads(const struct resp_slice *argv, size_t argc);

/* What MSETEX is asked to do. */
struct msetex {
    bool nx, xx, keepttl;
    uint64_t expires_ms; /* 0: never */
};

/* Parses all its arguments. On failure writes the error and returns false. */
bool value_parse_msetex(struct value_op *op, struct msetex *out);

/* Parses the number of a database, of which there are `count` and DATABASE_STANDALONE. Returns NULL,
 * or the error that a client is told: static text. */
const char *value_parse_database(struct resp_slice text, uint32_t count, uint32_t *out);

#endif
