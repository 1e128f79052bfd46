/* Makes a configuration (config.h) of the defaults, a file and the command line. */
#ifndef RD_SERVER_CONFIG_CONFIG_LOAD_H
#define RD_SERVER_CONFIG_CONFIG_LOAD_H

#include "server/config/config.h"

/* All defaults. Errors: RD_ENOMEM. Free with config_free. */
enum rd_err config_new(struct config **out);

/* Frees and nulls. */
void config_free(struct config **config);

/* Reads a configuration file (NULL: none), then the directives of the command line, `--name
 * value...` in argv[0..argc), then checks what belongs together. `reason`: one line naming file,
 * line and cause of the first mistake. Reading goes on behind a wrong directive, and `mistakes`
 * gets up to CONFIG_MOST_MISTAKES of them. Errors: RD_ENOMEM, RD_EIO, RD_ECONF. After an error the
 * configuration is only good for its `mistakes` and config_free. */
enum rd_err config_load(struct config *config, const char *file, int argc, char *const *argv,
                        char reason[CONFIG_REASON_BYTES]);

/* Returns what the files and the command line of `config` say now; free it with config_free. The
 * `argv` of config_load must still be there. NULL: they have a mistake or cannot be read again, or
 * memory is short. */
struct config *config_load_again(const struct config *config);

/* Checks what belongs together and fills in what depends on other values. Error: RD_ECONF. */
enum rd_err config_finish(struct config *config, char reason[CONFIG_REASON_BYTES]);

/* Fills in the values that follow from others where none was given. Error: RD_ENOMEM. */
enum rd_err config_derive(struct config *config);

/* Appends a commented sample file with every directive and its default. Error: RD_ENOMEM. */
enum rd_err config_sample(struct buf *out);

#endif
