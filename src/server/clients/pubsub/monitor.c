/* The lines of MONITOR, in Redis's form: +1700000000.123456 [0 127.0.0.1:5000] "get" "k". */
#include "server/clients/pubsub/monitor.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <utlist.h>

#include "exec/table/database_map.h"
#include "exec/table/transactions/call_trace.h"
#include "exec/types/values.h"
#include "replication/values/ring/database.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clock.h"

void monitor_start(struct client *client) {
    if (!client->monitors) {
        client->monitors = true;
        LL_PREPEND2(client->clients->monitors, client, next_monitor);
    }
}

void monitor_stop(struct client *client) {
    if (client->monitors) {
        client->monitors = false;
        LL_DELETE2(client->clients->monitors, client, next_monitor);
    }
}

static enum rd_err add_quoted(struct buf *line, struct resp_slice arg) {
    static const char special[] = "\\\"\n\r\t\a\b", letters[] = "\\\"nrtab";
    static const char digits[] = "0123456789abcdef";
    uint8_t *begin;
    enum rd_err err = buf_reserve(line, 4 * arg.len + 3, &begin);
    if (err != RD_OK) {
        return err;
    }
    uint8_t *to = begin;
    *to++ = ' ';
    *to++ = '"';
    for (size_t i = 0; i < arg.len; i++) {
        uint8_t byte = arg.data[i];
        const char *escaped = memchr(special, byte, sizeof special - 1);
        if (escaped != NULL) {
            *to++ = '\\';
            *to++ = (uint8_t)letters[escaped - special];
        } else if (byte < ' ' || byte > '~') {
            *to++ = '\\';
            *to++ = 'x';
            *to++ = (uint8_t)digits[byte >> 4];
            *to++ = (uint8_t)digits[byte & 15];
        } else {
            *to++ = byte;
        }
    }
    *to++ = '"';
    buf_commit(line, (size_t)(to - begin));
    return RD_OK;
}

static bool is_auth(struct resp_slice arg) {
    return arg.len == 4 && strncasecmp((const char *)arg.data, "auth", 4) == 0;
}

/* Commands that set passwords are administrative, and not shown at all. */
static bool is_secret(const struct command *row, const struct resp_slice *argv, size_t index) {
    if (strcmp(row->name, "hello") == 0) {
        return (index > 1 && is_auth(argv[index - 1])) || (index > 2 && is_auth(argv[index - 2]));
    }
    return index > 0 && strcmp(row->name, "auth") == 0;
}

/* A command that has run. */
struct monitored {
    const char *source;
    const struct command
        *row; /* NULL for a call of a script, whose arguments are as it gave them */
    const struct resp_slice *argv;
    size_t argc;
    uint32_t database;
};

static struct resp_slice shown_argument(const struct monitored *command, size_t index,
                                        bool is_mapped) {
    if (command->row != NULL && is_secret(command->row, command->argv, index)) {
        return resp_slice_text("(redacted)");
    }
    if (command->row != NULL && database_map_is_number(command->row, command->argv, index)) {
        return database_map_text_out(is_mapped, command->argv[index]);
    }
    return database_shown(command->argv[index]);
}

static enum rd_err write_line(const struct monitored *command, bool is_mapped, struct buf *line) {
    const uint64_t now_us = clock_now().wall_us;
    enum rd_err err =
        buf_printf(line, "+%llu.%06u [%u %s]", (unsigned long long)(now_us / 1000000),
                   (unsigned)(now_us % 1000000),
                   (unsigned)database_map_out(is_mapped, command->database), command->source);
    for (size_t i = 0; i < command->argc && err == RD_OK; i++) {
        err = add_quoted(line, shown_argument(command, i, is_mapped));
    }
    return err != RD_OK ? err : buf_append(line, "\r\n", 2);
}

static void show_line(const struct clients *clients, const struct monitored *command) {
    struct buf lines[2] = {0}; /* by is_mapped */
    enum rd_err err = RD_OK;
    for (struct client *at = clients->monitors; at != NULL; at = at->next_monitor) {
        struct buf *line = &lines[at->is_mapped];
        if (at->is_mapped && command->database == 0) {
            continue;
        }
        if (err == RD_OK && buf_len(line) == 0) {
            err = write_line(command, at->is_mapped, line);
        }
        /* Without memory it is closed: it could not know that it has missed something. */
        at->doomed = at->doomed || err != RD_OK ||
                     buf_append(&at->out, buf_data(line), buf_len(line)) != RD_OK;
        client_check_output(at);
        client_touch(at);
    }
    buf_free(&lines[0]);
    buf_free(&lines[1]);
}

static void show(const struct call *call, const struct command *row, const struct resp_slice *argv,
                 size_t argc, uint32_t database) {
    const char *source = call->client == NULL ? "?:0" : call->client->address;
    show_line(call->clients, &(struct monitored){source, row, argv, argc, database});
}

/* Returns the database in which the transaction ends. */
static uint32_t show_queued(const struct call *call, const struct transaction *transaction) {
    const struct resp_slice queued = resp_slice_of(&transaction->commands);
    uint32_t database = transaction->began_in;
    struct resp_slice *argv;
    size_t argc, at = 0;
    while (at < queued.len && value_take_args(queued, &at, &argv, &argc) == RD_OK) {
        const struct command *parent;
        const struct command *row = command_resolve(call->clients->commands, argv, argc, &parent);
        if ((row->flags & COMMAND_SELECTS) != 0) {
            (void)value_parse_database(argv[1], DATABASE_SCRIPTS, &database);
        }
        if ((row->flags & COMMAND_ADMIN) == 0) {
            show(call, row, argv, argc, database);
        }
        free(argv);
    }
    return database;
}

void monitor_show(const struct call *call) {
    uint32_t database = call->database;
    if (call->clients->monitors == NULL || (call->row->flags & COMMAND_ADMIN) != 0) {
        return;
    }
    if (call->client != NULL && call->client->transaction.open &&
        strcmp(call->row->name, "exec") == 0) {
        database = show_queued(call, &call->client->transaction);
    }
    show(call, call->row, call->argv, call->argc, database);
}

void monitor_show_script(const struct clients *clients, struct resp_slice trace) {
    struct traced_call traced;
    for (size_t at = 0; call_trace_next(trace, &at, &traced);) {
        show_line(clients,
                  &(struct monitored){"lua", NULL, traced.argv, traced.argc, traced.database});
        free(traced.argv);
    }
}
