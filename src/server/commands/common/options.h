/* Options that several commands take: expiry times, how many replicas to wait for, patterns of names. */
#ifndef RD_SERVER_COMMANDS_COMMON_OPTIONS_H
#define RD_SERVER_COMMANDS_COMMON_OPTIONS_H

#include <stddef.h>
#include <stdint.h>

#include "server/clients/calls/call.h"

/* One of EX, PX, EXAT, PXAT, and which argument holds its time. */
struct expiry_option {
    size_t at; /* index of the time; 0: none was given */
    bool seconds, relative;
};

/* The time of the node (replication/node/node_time.h), in wall ms: by it all commands judge what has
 * expired, and TTLs are counted from it. */
uint64_t call_time_ms(const struct call *call);

/* If argument `*at` is one of these options, takes it with its time and moves *at to the last argument taken. Returns
 * false if it is none of them, has no time, or comes behind another of them (the same one again is taken, as in Redis). */
bool expiry_parse(const struct call *call, size_t *at, struct expiry_option *out);

/* Computes the absolute wall milliseconds, 0 without an option. False: the time is wrong. */
bool expiry_time(const struct call *call, const struct expiry_option *option, uint64_t *out_ms);

/* The same, and writes Redis's error about a wrong time. */
bool expiry_resolve(struct call *call, const struct expiry_option *option, uint64_t *out_ms);

/* Reads argument `index` as a timeout in milliseconds, which has words of its own for what is
 * wrong: then writes the error and returns false. */
bool timeout_parse(struct call *call, size_t index, int64_t *out);

/* Reads argument `index` as a number of replicas, 1..N; `what` is "R" or "W". If it is none writes the error and returns false. */
bool quorum_parse(struct call *call, size_t index, const char *what, uint32_t *out);

/* True if the arguments from `first` on may be matched as patterns with the names of all commands, or directives. Else that would hold up other clients:
 * writes the error. */
bool patterns_parse(struct call *call, size_t first);

/* Writes the arguments from `first` on to `out` as one string, with spaces between them. False:
 * they do not fit into `size` bytes or have a zero byte, and the error is written. */
bool words_join(struct call *call, size_t first, char *out, size_t size);

#endif
