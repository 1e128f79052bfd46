/* Random commands on the keys @a, @b and @c, drawn from the command table of src/exec.
 *
 * A command's options come from its syntax line, and each argument from a few words that suit its
 * name. So a new command or option is sent without a change here, unless an argument has a new
 * name. Most TTLs end within a second or two. Commands that block are run as inside MULTI, where
 * they do not wait. */
#ifndef RD_SIM_APPS_RANDOM_COMMANDS_H
#define RD_SIM_APPS_RANDOM_COMMANDS_H

#include "base/buf.h"
#include "base/prng.h"
#include "exec/types/command.h"

/* A topic is a type of key. Most commands on an instance are of one, so that they meet. */
#define RANDOM_TOPICS 14

struct random_source {
    struct prng *prng; /* borrowed */
    unsigned topic;    /* below RANDOM_TOPICS */
    uint64_t now_ms;   /* since 1970; absolute TTLs end soon after it */
};

/* Appends a line with a command, without a newline, and returns its row. It may be one that the
 * command refuses, but it has enough arguments, and one or more of the three keys. */
const struct command *random_command_draw(const struct random_source *source, bool only_reads,
                                          struct buf *out);

/* Appends lines that give `key` some contents of the topic. */
void random_command_fill(const struct random_source *source, const char *key, struct buf *out);

/* True if random_command_draw never draws the row, although it has keys. */
bool random_command_is_left_out(const struct command *row);

#endif
