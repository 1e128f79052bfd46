/* Where directives come from: files and the command line. */
#ifndef RD_SERVER_CONFIG_CONFIG_FILE_H
#define RD_SERVER_CONFIG_CONFIG_FILE_H

#include <stddef.h>
#include <stdio.h>

#include "server/config/config.h"

enum config_origin { CONFIG_FROM_DEFAULTS, CONFIG_FROM_FILE, CONFIG_FROM_COMMAND_LINE };

/* A place that reasons and warnings name. */
struct config_source {
    const char *name; /* borrowed */
    size_t line;      /* from 1; 0: no lines */
    enum config_origin origin;
    unsigned depth;   /* of includes */
    bool open_to_all; /* every user of this machine can read it */
};

/* Applies one directive: words[0] is its name, which may also be "include" or a stranger's. Errors: RD_ECONF, RD_EIO (an
 * included file), both with a reason that names the source; RD_ENOMEM. */
enum rd_err config_apply(struct config *config, const struct config_source *source,
                         const struct resp_slice *words, size_t count,
                         char reason[CONFIG_REASON_BYTES]);

/* Applies a whole file; "-" is standard input. Wrong directives go to config->mistakes. Errors:
 * RD_ETOOBIG (CONFIG_MOST_MISTAKES are reached); as config_apply for the file as a whole. */
enum rd_err config_read_file(struct config *config, const char *path,
                             char reason[CONFIG_REASON_BYTES]);

/* Applies `--name value... --name value...`. Mistakes and errors as above. */
enum rd_err config_read_arguments(struct config *config, int argc, char *const *argv,
                                  char reason[CONFIG_REASON_BYTES]);

/* What reading comes to that has ended with `err`: RD_ECONF and the first mistake in `reason` if
 * there is one, else `err`. */
enum rd_err config_first_mistake(const struct config *config, enum rd_err err,
                                 char reason[CONFIG_REASON_BYTES]);

/* As config_load, for a text in memory; `name` stands for the file in reasons. Without the final checks: call config_finish. */
enum rd_err config_parse(struct config *config, const char *name, const char *text, size_t len,
                         char reason[CONFIG_REASON_BYTES]);

#endif
