/* From `rename-command` directives to the list of renames. See rename_setup.h. */
#include "server/run/rename_setup.h"

#include <stdio.h>
#include <string.h>

#include "exec/table/command_table.h"
#include "exec/table/renames.h"
#include "server/commands/command_rows.h"

/* Commands that only Redis has count too: many files disable DEBUG. */
static bool is_command(const struct buf *renames, struct resp_slice called) {
    const struct command_table *table = command_rows();
    const struct resp_slice name = renames_resolve(renames, called);
    return name.len > 0 &&
           (command_find(table, name.data, name.len) != NULL || table->why_absent(name) != NULL);
}

static const char *take_text(const struct buf *texts, size_t *at) {
    const char *text = (const char *)buf_data(texts) + *at;
    *at += strlen(text) + 1;
    return text;
}

enum rd_err rename_setup(const struct config *config, struct buf *renames,
                         char reason[CONFIG_REASON_BYTES]) {
    enum rd_err err = RD_OK;
    for (size_t at = 0; at < buf_len(&config->renames) && err == RD_OK;) {
        const char *place = take_text(&config->renames, &at);
        const char *from = take_text(&config->renames, &at);
        const char *to = take_text(&config->renames, &at);
        if (!is_command(renames, resp_slice_text(from))) {
            (void)snprintf(reason, CONFIG_REASON_BYTES,
                           "%.250s: 'rename-command': there is no command '%.100s'", place, from);
            return RD_ECONF;
        }
        if (strcasecmp(from, to) != 0 && is_command(renames, resp_slice_text(to))) {
            (void)snprintf(reason, CONFIG_REASON_BYTES,
                           "%.250s: 'rename-command': there is a command '%.100s' already", place,
                           to);
            return RD_ECONF;
        }
        err = renames_add(renames, resp_slice_text(from), resp_slice_text(to));
    }
    return err;
}

enum rd_err rename_setup_check(const struct config *config, char reason[CONFIG_REASON_BYTES]) {
    struct buf renames = {0};
    const enum rd_err err = rename_setup(config, &renames, reason);
    buf_free(&renames);
    return err;
}
