/* COMMAND and its subcommands: the table shows itself. */
#include <string.h>

#include "base/text.h"
#include "exec/table/command_table.h"
#include "exec/table/renames.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client_list.h"
#include "server/commands/common/command_docs.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/options.h"
#include "server/server.h"

/* False for NULL, and if rename-command has taken the row's name away. */
static bool is_listed(const struct call *call, const struct command *row) {
    if (row == NULL) {
        return false;
    }
    const struct resp_slice name = {(const uint8_t *)row->name, strcspn(row->name, "|")};
    return renames_resolve(&call_server(call)->renames, name).len > 0;
}

static size_t count_listed(const struct call *call) {
    const struct command_table *table = call->clients->commands;
    size_t count = 0;
    for (size_t i = 0; i < command_count(table); i++) {
        count += is_listed(call, command_by_ordinal(table, i));
    }
    return count;
}

enum call_progress cmd_command(struct call *call) {
    const struct command_table *table = call->clients->commands;
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, count_listed(call));
    for (size_t i = 0; i < command_count(table); i++) {
        if (is_listed(call, command_by_ordinal(table, i))) {
            command_write_info(command_by_ordinal(table, i), w);
        }
    }
    return CALL_DONE;
}

enum call_progress cmd_command_count(struct call *call) {
    resp_write_int(call_reply(call), (int64_t)count_listed(call));
    return CALL_DONE;
}

/* Each name may get 10 KB, and may be repeated. There are about 500 different ones. */
#define MOST_NAMES 2048

static enum call_progress too_many_names(struct call *call) {
    return call_errorf(call,
                       "TOOLARGE COMMAND INFO and COMMAND DOCS take at most %d names. Send fewer, "
                       "or none to get all commands",
                       MOST_NAMES);
}

enum call_progress cmd_command_info(struct call *call) {
    if (call->argc == 2) {
        return cmd_command(call);
    }
    if (call->argc - 2 > MOST_NAMES) {
        return too_many_names(call);
    }
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, call->argc - 2);
    for (size_t i = 2; i < call->argc; i++) {
        const struct command *row =
            command_find_full(call->clients->commands, call->argv[i].data, call->argv[i].len);
        if (!is_listed(call, row)) {
            resp_write_null(w);
        } else {
            command_write_info(row, w);
        }
    }
    return CALL_DONE;
}

enum call_progress cmd_command_docs(struct call *call) {
    if (call->argc - 2 > MOST_NAMES) {
        return too_many_names(call);
    }
    struct resp_writer *w = call_reply(call);
    struct resp_deferred map;
    resp_write_open(w, &map);
    if (call->argc == 2) {
        const struct command_table *table = call->clients->commands;
        for (size_t i = 0; i < command_count(table); i++) {
            if (is_listed(call, command_by_ordinal(table, i))) {
                command_write_docs(command_by_ordinal(table, i), w);
            }
        }
    }
    for (size_t i = 2; i < call->argc; i++) {
        const struct command *row =
            command_find_full(call->clients->commands, call->argv[i].data, call->argv[i].len);
        if (is_listed(call, row)) {
            command_write_docs(row, w);
        }
    }
    resp_write_close_map(w, &map);
    return CALL_DONE;
}

/* What COMMAND LIST FILTERBY asks for. */
struct filter {
    enum { FILTER_NONE, FILTER_MODULE, FILTER_CATEGORY, FILTER_PATTERN } kind;
    const struct resp_slice *argument;
};

static bool is_module(const struct filter *filter, const char *name) {
    return resp_slice_equal(*filter->argument, resp_slice_text(name));
}

static bool passes(const struct filter *filter, const struct command *row) {
    switch (filter->kind) {
    case FILTER_MODULE:
        return (row->acl & (is_module(filter, "ReJSON") ? COMMAND_ACL_JSON
                            : is_module(filter, "bf")   ? COMMAND_ACL_BLOOM
                                                        : 0)) != 0;
    case FILTER_CATEGORY:
        return command_in_category(row, filter->argument->data, filter->argument->len);
    case FILTER_PATTERN:
        return text_glob((const char *)filter->argument->data, filter->argument->len, row->name,
                         strlen(row->name), 1) != 0;
    default:
        return true;
    }
}

enum call_progress cmd_command_list(struct call *call) {
    struct filter filter = {FILTER_NONE, NULL};
    if (call->argc == 5 && call_arg_is(call, 2, "filterby")) {
        filter.argument = &call->argv[4];
        filter.kind = call_arg_is(call, 3, "module")    ? FILTER_MODULE
                      : call_arg_is(call, 3, "aclcat")  ? FILTER_CATEGORY
                      : call_arg_is(call, 3, "pattern") ? FILTER_PATTERN
                                                        : FILTER_NONE;
    }
    if (call->argc != 2 && filter.kind == FILTER_NONE) {
        return call_error(call, "ERR syntax error");
    }
    if (filter.kind == FILTER_PATTERN && !patterns_parse(call, 4)) {
        return CALL_DONE;
    }
    struct resp_writer *w = call_reply(call);
    struct resp_deferred names;
    resp_write_open(w, &names);
    const struct command_table *table = call->clients->commands;
    size_t count = filter.kind == FILTER_NONE ? command_count(table) : command_total(table);
    for (size_t i = 0; i < count; i++) {
        const struct command *row = command_by_ordinal(table, i);
        if (is_listed(call, row) && passes(&filter, row)) {
            resp_write_text(w, row->name);
        }
    }
    resp_write_close_array(w, &names);
    return CALL_DONE;
}

static enum call_progress getkeys(struct call *call, bool with_flags) {
    const struct resp_slice *argv = call->argv + 2;
    size_t argc = call->argc - 2;
    const struct command *parent = NULL;
    const struct command *row = command_resolve(call->clients->commands, argv, argc, &parent);
    if (row == NULL) {
        return call_error(call, "ERR Invalid command specified");
    }
    if (!command_has_keys(row)) {
        return call_error(call, "ERR The command has no key arguments");
    }
    if (!command_arity_ok(row, argc)) {
        return call_error(call, "ERR Invalid number of arguments specified for command");
    }
    struct command_keys keys = command_keys(row, argv, argc);
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, keys.count);
    for (size_t shown = 0; shown < keys.count; shown++) {
        /* The key behind STORE is our first one, and the last among the arguments. */
        const size_t i = keys.target > keys.first ? (shown + 1) % keys.count : shown;
        const struct resp_slice *key = &argv[command_key(&keys, i)];
        if (with_flags) {
            resp_write_array(w, 2);
        }
        resp_write_bulk(w, key->data, key->len);
        if (with_flags) {
            command_write_key_flags(row, argv, argc, i, w);
        }
    }
    return CALL_DONE;
}

enum call_progress cmd_command_getkeys(struct call *call) {
    return getkeys(call, false);
}

enum call_progress cmd_command_getkeysandflags(struct call *call) {
    return getkeys(call, true);
}

static enum call_progress help(struct call *call, const char *container) {
    command_write_help(command_find(call->clients->commands, container, strlen(container)),
                       call_reply(call));
    return CALL_DONE;
}

enum call_progress cmd_command_help(struct call *call) {
    return help(call, "command");
}

enum call_progress cmd_script_help(struct call *call) {
    return help(call, "script");
}

enum call_progress cmd_client_help(struct call *call) {
    return help(call, "client");
}

enum call_progress cmd_cluster_help(struct call *call) {
    return help(call, "cluster");
}

enum call_progress cmd_config_help(struct call *call) {
    return help(call, "config");
}

enum call_progress cmd_hotkeys_help(struct call *call) {
    return help(call, "hotkeys");
}

enum call_progress cmd_object_help(struct call *call) {
    return help(call, "object");
}

enum call_progress cmd_latency_help(struct call *call) {
    return help(call, "latency");
}

enum call_progress cmd_memory_help(struct call *call) {
    return help(call, "memory");
}

enum call_progress cmd_module_help(struct call *call) {
    return help(call, "module");
}

enum call_progress cmd_pubsub_help(struct call *call) {
    return help(call, "pubsub");
}

enum call_progress cmd_sentinel_help(struct call *call) {
    return help(call, "sentinel");
}

enum call_progress cmd_slowlog_help(struct call *call) {
    return help(call, "slowlog");
}

enum call_progress cmd_xgroup_help(struct call *call) {
    return help(call, "xgroup");
}

enum call_progress cmd_xinfo_help(struct call *call) {
    return help(call, "xinfo");
}

enum call_progress cmd_dyncluster_help(struct call *call) {
    return help(call, "dyncluster");
}
