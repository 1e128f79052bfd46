/* Streams as clients see them: ids in arguments, ids and entries in replies, and the errors that
 * several commands share. How streams are kept: replication/values/stream/stream.h. */
#ifndef RD_EXEC_TYPES_STREAM_STREAM_TEXT_H
#define RD_EXEC_TYPES_STREAM_STREAM_TEXT_H

#include "exec/types/value.h"
#include "replication/values/stream/consumer_index.h"
#include "resp/writer.h"

#define STREAM_ID_TEXT 42 /* room for an id as text, and its zero */

/* For "%.*s" in an error: a name that a client has chosen. */
#define STREAM_NAME(slice)                                                                         \
    (int)((slice).len < 4096 ? (slice).len : 4096),                                                \
        (slice).len > 0 ? (const char *)(slice).data : ""

/* ---- arguments ------------------------------ */

/* Parses "ms-seq", or "ms" with `seq` for the rest. `any_seq` (may be NULL: that is wrong) becomes
 * true for "ms-*". */
bool stream_id_parse(struct resp_slice text, uint64_t seq, struct stream_id *out, bool *any_seq);

/* Parses argument `index` in the same way. On failure this and the following functions write the
 * error and return false. */
bool stream_arg_id(struct value_op *op, size_t index, struct stream_id *out, bool *any_seq);

/* Checks that the arguments from `first` to `end` - 1 are ids. */
bool stream_arg_ids(struct value_op *op, size_t first, size_t end);

/* Parses an end of a range: an id, "(" and an id, "-" or "+". `low`: it is the lower end. */
bool stream_arg_bound(struct value_op *op, size_t index, bool low, struct stream_id *out);

/* Checks that argument `index` is not too long for the name of a new group or consumer. */
bool stream_arg_name(struct value_op *op, size_t index);

/* Writes the error for such a name that is too long. */
void stream_refuse_name(struct value_op *op);

/* Checks that the key holds a stream, and not nothing. */
bool stream_is_there(struct value_op *op);

/* Reads the state and the group of a command whose arguments begin with a key and a group. */
bool stream_arg_group(struct value_op *op, struct stream_state *state, struct stream_group *out);

/* The same for a subcommand, whose key is known to hold a stream. */
bool stream_sub_group(struct value_op *op, struct stream_state *state, struct stream_group *out);

/* Writes the error about a subcommand's arguments; `command` is "XINFO" or "XGROUP". */
void stream_bad_subcommand(struct value_op *op, const char *command);

/* ---- replies ------------------------------ */

/* Writes it as text with a zero behind it; returns the length. */
size_t stream_id_text(struct stream_id id, char out[STREAM_ID_TEXT]);

/* Writes it as a bulk string. */
void stream_write_id(struct resp_writer *w, struct stream_id id);

/* Writes the fields and values of an entry, whose element has this value, as an array. Error:
 * RD_ECORRUPT: it is none, and nothing was written. */
enum rd_err stream_write_fields(struct resp_writer *w, struct resp_slice value);

/* Writes an id with the fields of `entry`, or with nil if that is NULL. A damaged entry sets
 * op->err. */
void stream_write_entry(struct value_op *op, struct stream_id id, const struct element *entry);

/* The same for XREADGROUP ... CLAIM: with how long the entry had been idle, and how often it had
 * been delivered. */
void stream_write_claimed(struct value_op *op, struct stream_id id, const struct element *entry,
                          int64_t idle_ms, uint64_t deliveries);

/* Writes `count` entries from index `first` on, or, `back`, from there to the front, as an array.
 */
void stream_write_entries(struct value_op *op, const struct elements *elements, uint32_t first,
                          uint32_t count, bool back);

/* The number of deliveries after one more. It stops at the greatest that a reply can show. */
static inline uint64_t stream_count_delivery(uint64_t deliveries) {
    return deliveries + (deliveries < INT64_MAX);
}

/* The milliseconds since `then_ms`; 0 if that was on a clock that is ahead. */
int64_t stream_idle_ms(const struct value_op *op, uint64_t then_ms);

#endif
