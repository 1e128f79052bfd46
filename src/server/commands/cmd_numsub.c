/* PUBSUB NUMSUB and SHARDNUMSUB: the subscribers that this node knows of, and those at nodes with
 * protocol 14, which have to be asked. */
#include <stdlib.h>
#include <string.h>

#include "replication/cluster/subscriber_counts.h"
#include "server/clients/call.h"
#include "server/commands/cmd_pubsub.h"
#include "server/commands/commands.h"
#include "server/commands/master_view.h"

#define FIRST_CHANNEL 2 /* among the arguments */
#define AT_ONCE 64      /* channels that are being asked about */

struct counts {
    size_t next;          /* the argument to ask about */
    size_t open;          /* requests */
    uint64_t elsewhere[]; /* by argument */
};

static bool is_sharded(const struct call *call) {
    return strstr(call->row->name, "shard") != NULL;
}

static enum call_progress finish(struct call *call, const struct counts *counts) {
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, 2 * (call->argc - FIRST_CHANNEL));
    for (size_t i = FIRST_CHANNEL; i < call->argc; i++) {
        const struct resp_slice channel = call->argv[i];
        const uint64_t known =
            cmd_pubsub_subscribers(call, is_sharded(call) ? CHANNEL_SHARD : CHANNEL_PLAIN, channel);
        resp_write_bulk(w, channel.data, channel.len);
        resp_write_int(w, (int64_t)(known + counts->elsewhere[i]));
    }
    return CALL_DONE;
}

/* A node that cannot be asked has no subscribers that a message would reach. So nothing fails. */
static enum call_progress go_on(struct call *call) {
    struct counts *counts = call->state;
    for (; counts->next < call->argc && counts->open < AT_ONCE; counts->next++) {
        const struct resp_slice channel = call->argv[counts->next];
        struct client_request request = {.op = CLIENT_COUNT,
                                         .counted = is_sharded(call) ? COUNTED_SHARD_SUBSCRIBERS
                                                                     : COUNTED_SUBSCRIBERS,
                                         .key = channel.data,
                                         .key_len = channel.len};
        counts->open += channel.len <= SUBSCRIBER_NAME_BYTES &&
                        call_submit(call, (uint32_t)counts->next, &request) == RD_OK;
    }
    return counts->open > 0 ? CALL_WAITS : finish(call, counts);
}

static enum call_progress on_count(struct call *call, uint32_t part, struct client_reply *reply) {
    struct counts *counts = call->state;
    counts->open--;
    counts->elsewhere[part] = reply->err == RD_OK ? reply->number : 0;
    return go_on(call);
}

enum call_progress cmd_pubsub_numsub(struct call *call) {
    if (master_view(call) != NULL) {
        return cmd_pubsub_facts(call);
    }
    struct counts *counts = call_keep_args(call) == RD_OK
                                ? calloc(1, sizeof *counts + call->argc * sizeof *counts->elsewhere)
                                : NULL;
    if (counts == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    counts->next = FIRST_CHANNEL;
    call->state = counts;
    call->free_state = free;
    call->on_reply = on_count;
    return go_on(call);
}
