/* Shorthands for the rows of commands. For the files that have such rows only. */
#ifndef RD_EXEC_TYPES_ROW_WORDS_H
#define RD_EXEC_TYPES_ROW_WORDS_H

#include "exec/types/command.h"
#include "exec/types/key_event_rules.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* In the place of a row's function. */
#define ROUTE(name) .route = ROUTE_##name, .run = NULL

#define WRITE COMMAND_WRITE
#define READS COMMAND_READONLY
#define OOM COMMAND_DENYOOM
#define FAST COMMAND_FAST
#define AT_ONCE COMMAND_AT_ONCE
#define WAITS (WRITE | COMMAND_BLOCKING | COMMAND_WHOLE)
#define ANYTIME (COMMAND_LOADING | COMMAND_STALE)
#define ALWAYS (COMMAND_NOSCRIPT | COMMAND_LOADING | COMMAND_STALE)
#define ADMIN (COMMAND_ADMIN | ALWAYS)
#define LOGIN (ALWAYS | FAST | COMMAND_NO_AUTH | COMMAND_ALLOW_BUSY)
#define CONNECTION COMMAND_ACL_CONNECTION
#define KEYS(from, to, step, how)                                                                  \
    .first_key = (from), .last_key = (to), .key_step = (step), .key_flags = (how)
#define LISTENER COMMAND_LISTENER
#define MESSAGES (COMMAND_PUBSUB | ANYTIME)
#define SUBCOMMANDS(rows) .subcommands = (rows), .subcommand_count = COUNT(rows)
#define HELP_TEXT .complexity = "O(1)", .summary = "Lists the subcommands."

/* The keyspace events of a row: EVENTS(EVENT("hset", HASH, IF_ANSWERED), ...). Further fields of a
 * struct key_event_rule may follow the condition, by name. */
#define EVENT(name, class, ...)                                                                    \
    {.event = (name), .event_class = EVENTS_##class, .condition = __VA_ARGS__}
#define EVENT_RULES(...) ((const struct key_event_rule[]){__VA_ARGS__})
#define EVENTS(...)                                                                                \
    .events = EVENT_RULES(__VA_ARGS__), .event_count = COUNT(EVENT_RULES(__VA_ARGS__))
/* Those of a command that replaces the whole value of a key, under that condition. */
#define OVERWRITES(...)                                                                            \
    EVENT("overwritten", OVERWRITTEN, __VA_ARGS__), EVENT("type_changed", TYPE_CHANGED, __VA_ARGS__)
#define EXPIRY_OPTIONS "ex px exat pxat"

#endif
