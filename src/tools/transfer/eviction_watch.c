/* Stops a transfer if its destination evicts keys; see eviction_watch.h. */
#include "tools/transfer/eviction_watch.h"

#include <inttypes.h>
#include <unistd.h>

#include "resp/info_text.h"
#include "store/common/timing.h"
#include "tools/status/cluster_report.h"

#define POLL_EVERY_MS 1000
#define POLL_TIME_SHARE 50 /* members that are out of reach take at most 1/50 of the time */
#define ANSWER_S 5
#define COUNTED_WITHIN_MS 200 /* a node counts an eviction when its replicas have answered */

struct member_count {
    char id[48];
    int64_t evicted_keys;
};

static uint64_t now_ms(void) {
    return timing_now_us() / 1000;
}

/* A member that was not asked at the beginning starts at 0. NULL: memory is out. */
static struct member_count *count_of(struct eviction_watch *watch, struct resp_slice id) {
    struct member_count wanted = {0};
    const size_t count = buf_len(&watch->counts) / sizeof wanted;
    size_t i = 0;
    snprintf(wanted.id, sizeof wanted.id, "%.*s", (int)id.len,
             id.len > 0 ? (const char *)id.data : "");
    for (const struct member_count *all = (const void *)watch->counts.base;
         i < count && strcmp(all[i].id, wanted.id) != 0;) {
        i++;
    }
    if (i == count && buf_append(&watch->counts, &wanted, sizeof wanted) != RD_OK) {
        return NULL;
    }
    return (struct member_count *)(void *)watch->counts.base + i;
}

static void warn_of_policy(struct eviction_watch *watch, const char *address, const char *info) {
    const struct resp_slice policy = info_text_value(info, "maxmemory_policy");
    if (!watch->has_warned_of_policy) {
        watch->has_warned_of_policy = true;
        transfer_say(&watch->sender->transfer,
                     "Warning: %s evicts keys (%.*s) above its maxmemory of %" PRId64
                     " bytes. Small collections count several times as much as in Redis.%s",
                     address, (int)policy.len, (const char *)policy.data,
                     info_text_number(info, "maxmemory"),
                     watch->only_lists ? "" : " If a key is evicted, this ends with an error.");
    }
}

static void warn_of_silence(struct eviction_watch *watch, const char *address, const char *why) {
    if (!watch->has_warned_of_silence) {
        watch->has_warned_of_silence = true;
        transfer_say(&watch->sender->transfer,
                     "Warning: cannot ask %s whether keys are evicted: %s. Check evicted_keys in "
                     "INFO of every node afterwards.",
                     address, why);
    }
}

static bool has_evicting_limit(const char *info) {
    return info_text_number(info, "maxmemory") > 0 &&
           info_text_value(info, "maxmemory_policy").len > 0 &&
           !info_text_is(info, "maxmemory_policy", "noeviction");
}

static void note_eviction(struct eviction_watch *watch, const char *address) {
    if (watch->is_beginning || watch->has_listed) {
        return;
    }
    if (watch->only_lists) {
        watch->has_listed = true;
        transfer_leave_other(&watch->sender->transfer, "evictions at", address,
                             "a cache has reached its limit, so it may lack some of its keys. "
                             "Databases that do not evict are not affected");
    } else {
        transfer_fail(&watch->sender->transfer,
                      "%s has reached its maxmemory and evicts keys, so the cluster does not keep "
                      "all that it was given. Raise maxmemory on all nodes, and start again",
                      address);
    }
}

/* INFO shows the limit of the selected database. True if that evicts. */
static bool judge_limit(struct eviction_watch *watch, const char *address, const char *info) {
    if (!has_evicting_limit(info)) {
        return false;
    }
    warn_of_policy(watch, address, info);
    if (info_text_number(info, "maxmemory_used") > info_text_number(info, "maxmemory")) {
        note_eviction(watch, address);
    }
    return true;
}

/* True if one of the watch's databases may be evicted at a member, or if that does not tell. */
static bool judge_databases(struct eviction_watch *watch, const char *address) {
    struct connection_options options = *watch->to;
    char number[TRANSFER_NUMBER_BYTES];
    bool evicts = false;
    options.address = address;
    options.silence_s = ANSWER_S;
    struct connection *connection = connection_open(&options);
    for (uint32_t db = 0; db < DATABASE_MOST && connection_error(connection) == NULL; db++) {
        if (database_set_has(watch->databases, db)) {
            transfer_number(number, db);
            connection_call(connection, "SELECT", number, NULL);
            const struct reply *reply = connection_call(connection, "INFO", "memory", NULL);
            evicts |= reply != NULL && judge_limit(watch, address, (const char *)reply->text.data);
        }
    }
    evicts |= connection_error(connection) != NULL;
    connection_close(&connection);
    return evicts;
}

/* True if keys may be evicted anywhere in the cluster. */
static bool judge_member(struct eviction_watch *watch, const char *address, const char *info) {
    struct member_count *before = count_of(watch, info_text_value(info, "node_id"));
    const int64_t evicted_keys = info_text_number(info, "evicted_keys");
    const bool any_evicts = has_evicting_limit(info) || info_text_is(info, "cluster_evicts", "1");
    bool counts = true;
    if (before == NULL) {
        transfer_fail(&watch->sender->transfer, "%s", rd_err_text(RD_ENOMEM));
        return false;
    }
    if (any_evicts && watch->databases != NULL) {
        counts = judge_databases(watch, address);
    } else {
        judge_limit(watch, address, info);
    }
    /* A restart, and CONFIG RESETSTAT, set the counter back to 0. */
    if (counts && evicted_keys > 0 && evicted_keys != before->evicted_keys) {
        note_eviction(watch, address);
    }
    before->evicted_keys = evicted_keys;
    return any_evicts;
}

/* Returns as judge_member. */
static bool ask_member(struct eviction_watch *watch, struct connection *connection,
                       const char *address) {
    const struct reply *reply =
        connection_error(connection) != NULL
            ? NULL
            : connection_call(connection, "INFO", "memory", "stats", "dynamo", NULL);
    if (reply == NULL && connection == watch->sender->connection) {
        transfer_is_connected(&watch->sender->transfer, connection);
        return false;
    }
    if (reply == NULL || reply->type != REPLY_STRING) {
        warn_of_silence(watch, address,
                        reply == NULL ? connection_error(connection)
                                      : (const char *)reply->text.data);
        return false;
    }
    return judge_member(watch, address, (const char *)reply->text.data);
}

/* Returns as ask_member. */
static bool ask_members(struct eviction_watch *watch) {
    struct sender *sender = watch->sender;
    struct connection_options options = *watch->to;
    struct cluster_report report = {0};
    char error[REPORT_ERROR_BYTES];
    const uint64_t began_ms = now_ms();
    const bool evicts = transfer_goes_on(&sender->transfer) &&
                        ask_member(watch, sender->connection, sender->address);
    if (evicts && !cluster_report_list(sender->connection, &report, error)) {
        warn_of_silence(watch, "the other nodes", error);
    }
    options.silence_s = ANSWER_S;
    for (size_t i = 1; i < report.count && transfer_goes_on(&sender->transfer); i++) {
        char address[REPORT_ADDRESS_BYTES];
        if (cluster_report_is_up(&report.members[i]) &&
            cluster_report_address(&report.members[i], options.tls, address)) {
            options.address = address;
            struct connection *connection = connection_open(&options);
            ask_member(watch, connection, address);
            connection_close(&connection);
        }
    }
    cluster_report_free(&report);
    watch->due_ms = now_ms() + POLL_EVERY_MS + (now_ms() - began_ms) * POLL_TIME_SHARE;
    return evicts;
}

void eviction_watch_begin(struct eviction_watch *watch) {
    watch->is_beginning = true;
    ask_members(watch);
    watch->is_beginning = false;
}

void eviction_watch_poll(struct eviction_watch *watch) {
    if (now_ms() >= watch->due_ms) {
        ask_members(watch);
    }
}

/* A node that has just got below its limit may not have counted those evictions yet. */
bool eviction_watch_confirm(struct eviction_watch *watch) {
    sender_flush(watch->sender);
    if (ask_members(watch) && transfer_goes_on(&watch->sender->transfer)) {
        usleep(COUNTED_WITHIN_MS * 1000);
        ask_members(watch);
    }
    return transfer_goes_on(&watch->sender->transfer);
}

void eviction_watch_free(struct eviction_watch *watch) {
    buf_free(&watch->counts);
}
