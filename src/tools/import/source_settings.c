/* The settings of an import's source; see source_settings.h. */
#include "tools/import/source_settings.h"

#include <inttypes.h>

#include "exec/types/event_classes.h"
#include "resp/info_text.h"

#define EVENTS "notify-keyspace-events"
#define NAMES "sentinel-master-names"
#define LIMITS "database-maxmemory"
#define VALUE_BYTES 2048

struct carrier {
    struct source_settings *settings;
    struct importer *importer;
    struct transfer *transfer;
    struct connection *source, *cluster;
};

static const char *text_of(const struct reply *reply) {
    return reply != NULL && reply->type == REPLY_STRING ? (const char *)reply->text.data : "";
}

/* Borrowed until the next command. NULL: the server does not tell. */
static const char *get_setting(struct connection *server, const char *name) {
    const struct reply *reply = connection_call(server, "CONFIG", "GET", name, NULL);
    return reply != NULL && reply->count == 2 ? text_of(&reply->items[1]) : NULL;
}

/* Says whether it has worked. `advice` follows the first sentence if it has. */
static void set_setting(struct transfer *transfer, struct connection *cluster, const char *name,
                        const char *value, const char *advice) {
    const struct reply *reply = connection_error(cluster) == NULL
                                    ? connection_call(cluster, "CONFIG", "SET", name, value, NULL)
                                    : NULL;
    if (reply != NULL && reply->type == REPLY_STATUS) {
        transfer_say(transfer, "Set %s \"%s\" in the cluster, as the source needs.%s", name, value,
                     advice);
    } else {
        transfer_say(transfer, "Warning: the source needs CONFIG SET %s \"%s\" in the cluster: %s",
                     name, value,
                     reply != NULL ? (const char *)reply->text.data : connection_error(cluster));
    }
}

/* Elsewhere CONFIG SET of a shared setting changes only one node. */
static bool sets_all_nodes(const struct carrier *carrier) {
    return carrier->importer->sender.zero == TRANSFER_ZERO_STANDALONE;
}

static void add_events(struct transfer *transfer, struct connection *cluster, int64_t wanted) {
    const char *text = get_setting(cluster, EVENTS);
    int64_t present = 0;
    struct buf both = {0};
    const bool is_known = text != NULL && event_classes_parse(resp_slice_text(text), &present);
    const bool lacks_some = (wanted & ~present) != 0 &&
                            event_classes_show(wanted | present, &both) == RD_OK &&
                            buf_append(&both, "", 1) == RD_OK;
    if (lacks_some && is_known) {
        set_setting(transfer, cluster, EVENTS, (const char *)buf_data(&both),
                    " Run CONFIG REWRITE, to keep it through a stop of all nodes.");
    } else if (lacks_some) {
        transfer_say(transfer,
                     "Warning: the source has " EVENTS " \"%s\". Set that in the cluster too.",
                     (const char *)buf_data(&both));
    }
    buf_free(&both);
}

static void carry_events(struct carrier *carrier) {
    const char *text = get_setting(carrier->source, EVENTS);
    if (text == NULL) {
        transfer_say(carrier->transfer,
                     "Warning: the source does not answer CONFIG GET. If it has " EVENTS
                     ", set that in the cluster too.");
    } else if (!event_classes_parse(resp_slice_text(text), &carrier->settings->events)) {
        transfer_say(carrier->transfer,
                     "Warning: the source has " EVENTS " \"%s\", with a class that the cluster "
                     "lacks. Set the others there.",
                     text);
    } else {
        add_events(carrier->transfer, carrier->cluster, carrier->settings->events);
    }
}

static void carry_name(struct carrier *carrier, const char *name, int len) {
    char all[VALUE_BYTES];
    char word[VALUE_BYTES];
    const char *present = get_setting(carrier->cluster, NAMES);
    (void)snprintf(all, sizeof all, " %s ", present != NULL ? present : "mymaster");
    (void)snprintf(word, sizeof word, " %.*s ", len, name);
    if (strstr(all, word) != NULL) {
        return;
    }
    if (present != NULL && sets_all_nodes(carrier)) {
        (void)snprintf(all, sizeof all, "%s%s%.*s", present, present[0] != 0 ? " " : "", len, name);
        set_setting(carrier->transfer, carrier->cluster, NAMES, all, "");
    } else {
        transfer_say(carrier->transfer,
                     "Warning: add %.*s to " NAMES " on all nodes, before the application takes "
                     "them as its Sentinels.",
                     len, name);
    }
}

/* Only a cache gets the limit: keys count more here, so one that Redis has kept could be evicted or
 * refused. And only in a database that is all its own, and has no limit yet. */
static void carry_limit(struct carrier *carrier, const char *info) {
    struct source_settings *settings = carrier->settings;
    const struct database_set *filled = &carrier->importer->filled;
    const struct resp_slice policy = info_text_value(info, "maxmemory_policy");
    const int64_t bytes = info_text_number(info, "maxmemory");
    char number[TRANSFER_NUMBER_BYTES];
    char limit[SOURCE_SETTINGS_LIMIT_BYTES];
    uint32_t count = 0;
    transfer_number(number, settings->options->to_db);
    if (bytes <= 0 || policy.len == 0 || info_text_is(info, "maxmemory_policy", "noeviction")) {
        return;
    }
    for (uint32_t db = 0; db < DATABASE_MOST; db++) {
        if (database_set_has(filled, db) && count++ == 0) {
            transfer_number(number, db);
        }
    }
    connection_call(carrier->cluster, "SELECT", number, NULL);
    const char *present = text_of(connection_call(carrier->cluster, "INFO", "memory", NULL));
    const bool has_limit = info_text_number(present, "maxmemory") > 0;
    if (has_limit && resp_slice_equal(info_text_value(present, "maxmemory_policy"), policy)) {
        return;
    }
    (void)snprintf(limit, sizeof limit, "%s %" PRId64 " %.*s", number, bytes, (int)policy.len,
                   (const char *)policy.data);
    if (settings->options->follows && count == 1 && !has_limit && sets_all_nodes(carrier) &&
        resp_slice_begins(policy, "allkeys-")) {
        memcpy(settings->limit, limit, sizeof limit);
        transfer_say(carrier->transfer,
                     "The source is a cache. When the import ends, it sets " LIMITS " \"%s\".",
                     limit);
    } else {
        transfer_say(carrier->transfer,
                     "Warning: the source evicts keys by another rule than the cluster. For its "
                     "rule, run CONFIG SET " LIMITS " \"%s\" after the import%s. Keys count more "
                     "here: redynamo-tools status shows their size.",
                     limit, count > 1 ? ", and likewise for its other databases" : "");
    }
}

static void name_scripts(struct carrier *carrier, const char *info) {
    const int64_t count = info_text_number(info, "number_of_cached_scripts");
    if (count > (int64_t)carrier->settings->scripts) {
        transfer_say(carrier->transfer,
                     "The source does not hand out its cached scripts (%" PRId64
                     "). Clients that do not load them again after -NOSCRIPT need SCRIPT LOAD in "
                     "the cluster.",
                     count - (int64_t)carrier->settings->scripts);
    }
}

void source_settings_carry(struct source_settings *settings, struct importer *cluster) {
    struct carrier carrier = {.settings = settings,
                              .importer = cluster,
                              .transfer = &cluster->sender.transfer,
                              .source = connection_open(&settings->options->from),
                              .cluster = connection_open(&settings->options->to)};
    const char *error = connection_error(carrier.source);
    error = error != NULL ? error : connection_error(carrier.cluster);
    if (error != NULL) {
        transfer_say(carrier.transfer, "Warning: the settings are not compared: %s.", error);
    } else {
        carry_events(&carrier);
        const char *info = text_of(connection_call(carrier.source, "INFO", "memory", NULL));
        carry_limit(&carrier, info);
        name_scripts(&carrier, info);
        const char *names = (const char *)settings->master_names.data;
        for (size_t at = 0, len = 0; at < settings->master_names.len; at += len + 1) {
            const char *end = memchr(names + at, ' ', settings->master_names.len - at);
            len = (size_t)(end - names) - at;
            carry_name(&carrier, names + at, (int)len);
        }
    }
    connection_close(&carrier.source);
    connection_close(&carrier.cluster);
}

void source_settings_finish(const struct source_settings *settings, struct transfer *transfer) {
    if (settings->events == 0 && settings->limit[0] == 0) {
        return;
    }
    struct connection *cluster = connection_open(&settings->options->to);
    if (connection_error(cluster) == NULL) {
        add_events(transfer, cluster, settings->events);
    }
    if (settings->limit[0] != 0) {
        set_setting(transfer, cluster, LIMITS, settings->limit, "");
    }
    connection_close(&cluster);
}
