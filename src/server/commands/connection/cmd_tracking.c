/* CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO. What they switch on:
 * clients/pubsub/tracking.h. */
#include <string.h>

#include "server/clients/calls/call.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/pubsub/delivery.h"
#include "server/clients/pubsub/observers.h"
#include "server/clients/pubsub/tracking.h"
#include "server/commands/common/commands.h"
#include "server/commands/connection/client_filter.h"

#define MOST_PREFIXES 4096 /* of a connection: each new one is compared with all others */
#define SHOWN_BYTES 128

static struct client *find_client(const struct clients *clients, uint64_t id) {
    struct client *client = clients->first;
    while (client != NULL && client->id != id) {
        client = client->next;
    }
    return client;
}

/* ---- CLIENT TRACKING ------------------------------ */

/* The index of the first prefix behind argument `index`; 0: there is none. */
static size_t next_prefix(const struct call *call, size_t index) {
    for (size_t i = index + 1; i + 1 < call->argc; i++) {
        if (call_arg_is(call, i, "prefix")) {
            return i + 1;
        }
        i += call_arg_is(call, i, "redirect");
    }
    return 0;
}

static bool parse_redirect(struct call *call, size_t index, struct tracker_options *out) {
    int64_t id = 0;
    if (out->redirect != 0) {
        call_error(call, "ERR A client can only redirect to a single other client");
        return false;
    }
    if (!call_arg_i64(call, index, &id) || !client_filter_check_id(call, id)) {
        return false;
    }
    if (find_client(call->clients, (uint64_t)id) == NULL) {
        call_error(call, "ERR The client ID you want redirect to does not exist");
        return false;
    }
    out->redirect = (uint64_t)id;
    return true;
}

/* Returns false after the error. */
static bool parse_options(struct call *call, struct tracker_options *out) {
    for (size_t i = 3; i < call->argc; i++) {
        bool more = i + 1 < call->argc;
        if (more && call_arg_is(call, i, "redirect")) {
            if (!parse_redirect(call, ++i, out)) {
                return false;
            }
        } else if (more && call_arg_is(call, i, "prefix")) {
            i++;
        } else if (call_arg_is(call, i, "bcast")) {
            out->bcast = true;
        } else if (call_arg_is(call, i, "optin")) {
            out->optin = true;
        } else if (call_arg_is(call, i, "optout")) {
            out->optout = true;
        } else if (call_arg_is(call, i, "noloop")) {
            out->noloop = true;
        } else {
            call_error(call, "ERR syntax error");
            return false;
        }
    }
    return true;
}

/* Why the connection cannot have these options; NULL: it can. */
static const char *conflict(const struct call *call, const struct tracker_options *options) {
    const struct tracker *tracker = call->client->tracker;
    if (!options->bcast && next_prefix(call, 2) != 0) {
        return "ERR PREFIX option requires BCAST mode to be enabled";
    }
    if (tracker != NULL && tracker->options.bcast != options->bcast) {
        return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, "
               "and then re-enabling it with a different mode.";
    }
    if (options->bcast && (options->optin || options->optout)) {
        return "ERR OPTIN and OPTOUT are not compatible with BCAST";
    }
    if (options->optin && options->optout) {
        return "ERR You can't use both OPTIN and OPTOUT";
    }
    if (tracker != NULL && ((options->optin && tracker->options.optout) ||
                            (options->optout && tracker->options.optin))) {
        return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, "
               "and then re-enabling it with a different mode.";
    }
    return NULL;
}

/* Looks for a prefix of which `prefix` is the beginning, or the other way round. */
struct overlap {
    struct resp_slice prefix, other;
    bool found;
};

static void compare_prefix(void *arg, struct resp_slice other) {
    struct overlap *overlap = arg;
    size_t len = other.len < overlap->prefix.len ? other.len : overlap->prefix.len;
    if (!overlap->found && (len == 0 || memcmp(other.data, overlap->prefix.data, len) == 0)) {
        overlap->found = true;
        overlap->other = other;
    }
}

static int shown(struct resp_slice text) {
    return (int)(text.len < SHOWN_BYTES ? text.len : SHOWN_BYTES);
}

/* Returns false after the error. */
static bool check_prefixes(struct call *call) {
    const struct tracker *tracker = call->client->tracker;
    size_t count = tracker == NULL ? 0 : channels_of(&tracker->prefixes);
    for (size_t i = next_prefix(call, 2); i != 0; i = next_prefix(call, i)) {
        count++;
    }
    if (count > MOST_PREFIXES) {
        call_errorf(call, "ERR A client can have at most %d prefixes", MOST_PREFIXES);
        return false;
    }
    for (size_t i = next_prefix(call, 2); i != 0; i = next_prefix(call, i)) {
        struct overlap overlap = {.prefix = call->argv[i]};
        if (tracker != NULL) {
            channels_each_of(&tracker->prefixes, CHANNEL_PLAIN, compare_prefix, &overlap);
        }
        const char *which = overlap.found ? "an existing" : "another provided";
        for (size_t j = next_prefix(call, i); j != 0; j = next_prefix(call, j)) {
            compare_prefix(&overlap, call->argv[j]);
        }
        if (overlap.found) {
            call_errorf(call,
                        "ERR Prefix '%.*s' overlaps with %s prefix '%.*s'. Prefixes for a single "
                        "client must not overlap.",
                        shown(overlap.prefix), (const char *)overlap.prefix.data, which,
                        shown(overlap.other), (const char *)overlap.other.data);
            return false;
        }
    }
    return true;
}

static enum rd_err add_prefixes(const struct call *call) {
    size_t i = next_prefix(call, 2);
    enum rd_err err = i == 0 ? tracking_add_prefix(call->client, resp_slice_text("")) : RD_OK;
    for (; i != 0 && err == RD_OK; i = next_prefix(call, i)) {
        err = tracking_add_prefix(call->client, call->argv[i]);
    }
    return err;
}

/* The other nodes report changes by now. The target of REDIRECT may have gone meanwhile, so the
 * options are looked at again. */
static void begin_tracking(struct call *call) {
    struct tracker_options options = {0};
    if (call->client == NULL) {
        call_error(call, "ERR the connection has gone");
        return;
    }
    if (!parse_options(call, &options)) {
        return;
    }
    enum rd_err err =
        tracking_start(call->client, &options, find_client(call->clients, options.redirect));
    if (err == RD_OK && options.bcast) {
        err = add_prefixes(call);
    }
    observers_update(call->clients);
    if (err != RD_OK) {
        call_fail(call, err, NULL);
    } else {
        call_ok(call);
    }
}

enum call_progress cmd_client_tracking(struct call *call) {
    struct tracker_options options = {0};
    if (call->client == NULL) {
        return call_error(call, "ERR the connection has gone");
    }
    if (!parse_options(call, &options)) {
        return CALL_DONE;
    }
    if (call_arg_is(call, 2, "off")) {
        tracking_stop(call->client);
        observers_update(call->clients);
        return call_ok(call);
    }
    const char *error = call_arg_is(call, 2, "on") ? conflict(call, &options) : "ERR syntax error";
    if (error != NULL) {
        return call_error(call, error);
    }
    return check_prefixes(call) ? delivery_await_changes(call, begin_tracking) : CALL_DONE;
}

/* ---- CLIENT CACHING, GETREDIR, TRACKINGINFO ------------------------------ */

static const struct tracker *tracker_of(const struct call *call) {
    return call->client == NULL ? NULL : call->client->tracker;
}

enum call_progress cmd_client_caching(struct call *call) {
    const struct tracker *tracker = tracker_of(call);
    bool yes = call_arg_is(call, 2, "yes");
    if (tracker == NULL) {
        return call_error(call, "ERR CLIENT CACHING can be called only when the client is in "
                                "tracking mode with OPTIN or OPTOUT mode enabled");
    }
    if (!yes && !call_arg_is(call, 2, "no")) {
        return call_error(call, "ERR syntax error");
    }
    if (!(yes ? tracker->options.optin : tracker->options.optout)) {
        return call_errorf(
            call, "ERR CLIENT CACHING %s is only valid when tracking is enabled in %s mode.",
            yes ? "YES" : "NO", yes ? "OPTIN" : "OPTOUT");
    }
    call->client->caching_said = true;
    return call_ok(call);
}

static int64_t redirect_of(const struct tracker *tracker) {
    return tracker == NULL ? -1 : (int64_t)tracker->options.redirect;
}

enum call_progress cmd_client_getredir(struct call *call) {
    resp_write_int(call_reply(call), redirect_of(tracker_of(call)));
    return CALL_DONE;
}

static void write_flags(struct resp_writer *w, const struct tracker *tracker) {
    const struct tracker_options *options = &tracker->options;
    bool said = tracker->client->caching_said;
    const struct {
        const char *name;
        bool set;
    } flags[] = {{"on", true},
                 {"bcast", options->bcast},
                 {"optin", options->optin},
                 {"caching-yes", options->optin && said},
                 {"optout", options->optout},
                 {"caching-no", options->optout && said},
                 {"noloop", options->noloop},
                 {"broken_redirect", options->redirect != 0 && tracker->target == NULL}};
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        if (flags[i].set) {
            resp_write_text(w, flags[i].name);
        }
    }
}

static void write_prefix(void *w, struct resp_slice prefix) {
    resp_write_bulk(w, prefix.data, prefix.len);
}

enum call_progress cmd_client_trackinginfo(struct call *call) {
    const struct tracker *tracker = tracker_of(call);
    struct resp_writer *w = call_reply(call);
    struct resp_deferred flags;
    resp_write_map(w, 3);
    resp_write_text(w, "flags");
    resp_write_open(w, &flags);
    if (tracker == NULL) {
        resp_write_text(w, "off");
    } else {
        write_flags(w, tracker);
    }
    resp_write_close_set(w, &flags);
    resp_write_text(w, "redirect");
    resp_write_int(w, redirect_of(tracker));
    resp_write_text(w, "prefixes");
    resp_write_array(w, tracker == NULL ? 0 : channels_of(&tracker->prefixes));
    if (tracker != NULL) {
        channels_each_of(&tracker->prefixes, CHANNEL_PLAIN, write_prefix, w);
    }
    return CALL_DONE;
}
