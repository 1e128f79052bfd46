/* Scans between nodes: what peers ask this node's replica to list, and what theirs have listed. */
#include "base/bounds.h"
#include "replication/node/node_private.h"
#include "replication/replica/range_sums.h"
#include "replication/requests/requests.h"

#define ROW_KB_PROTOCOL 25 /* the first whose SCAN-ANSWER has `row_kb` */

/* Says how a peer's order ended. */
static void say_answer(struct node *node, const struct scan_answer *answer) {
    struct wire_msg msg = {.kind = WIRE_SCAN_ANSWER};
    msg.scan_answer.id = answer->id;
    msg.scan_answer.round = answer->round;
    msg.scan_answer.err = answer->err;
    msg.scan_answer.slot = answer->to.slot;
    msg.scan_answer.behind_key = answer->to.key != NULL;
    if (answer->to.key != NULL)
        msg.scan_answer.key = (struct resp_slice){answer->to.key->bytes, answer->to.key->len};
    msg.scan_answer.page = resp_slice_of(&answer->page);
    msg.scan_answer.skipped = answer->skipped;
    if (peers_protocol(&node->peers, answer->member) >= ROW_KB_PROTOCOL)
        msg.scan_answer.row_kb = answer->row_kb;
    peers_say(&node->peers, answer->member, &msg);
}

/* A list of what this node has as a home. Whoever asks for one of partitions that it has given away hears that first, and asks anew. False: it is a home of none of them. */
static bool may_list(struct node *node, uint16_t member, const struct wire_msg *msg) {
    uint32_t partitions = node->core.conf.partitions;
    uint16_t first = slot_partition((uint16_t)msg->scan.slot, partitions);
    uint16_t last = slot_partition((uint16_t)msg->scan.last_slot, partitions);
    uint32_t own = 0;
    for (uint32_t p = first; p <= last; p++)
        own += node_answers_for(node, (uint16_t)p);
    if (first <= last && own < last - first + 1u)
        node_tell_homes(node, member, first, last);
    return own > 0 || first > last;
}

enum rd_err node_on_scan(struct node *node, uint16_t member, const struct wire_msg *msg) {
    struct scan_job_args order = {.member = member,
                                  .id = msg->scan.id,
                                  .round = msg->scan.round,
                                  .tombstones = (msg->scan.flags & WIRE_SCAN_TOMBSTONES) != 0,
                                  .hints = (msg->scan.flags & WIRE_SCAN_HINTS) != 0,
                                  .with_key = (msg->scan.flags & WIRE_SCAN_WITH_KEY) != 0,
                                  .is_of_database_0 = (msg->scan.flags & WIRE_SCAN_DATABASE_0) != 0,
                                  .sums = (msg->scan.flags & WIRE_SCAN_SUMS) != 0,
                                  .cursor_hash = msg->scan.cursor_hash};
    const struct resp_slice pattern = msg->scan.pattern;
    const bool has_ranges = order.sums || (msg->scan.flags & WIRE_SCAN_RANGES) != 0;
    if (msg->scan.slot >= SLOT_COUNT || msg->scan.last_slot >= SLOT_COUNT)
        return RD_EPROTO;
    if (has_ranges && (!ranges_are_valid(pattern) || !order.tombstones || order.with_key ||
                       order.cursor_hash != 0))
        return RD_EPROTO;
    order.last_slot = (uint16_t)msg->scan.last_slot;
    order.max_rows = (uint32_t)least(msg->scan.max_rows, SCAN_LOOKED_ROWS);
    scan_position_slot(&order.from, (uint16_t)msg->scan.slot);
    enum rd_err err = order.hints || may_list(node, member, msg) ? RD_OK : RD_EREFUSED;
    if ((msg->scan.flags & WIRE_SCAN_STRICT) != 0 &&
        !database_set_has(&node->core.rights.held, database_in_slot((uint16_t)msg->scan.slot)))
        err = RD_EREFUSED;
    if (err == RD_OK && (msg->scan.flags & WIRE_SCAN_BEHIND_KEY) != 0)
        err = scan_position_key(&order.from, (uint16_t)msg->scan.slot, msg->scan.key);
    if (err == RD_OK && (has_ranges || pattern.len > 0))
        err = blob_new(pattern.data, pattern.len, has_ranges ? &order.ranges : &order.pattern);
    if (err == RD_OK)
        err = scan_jobs_start(&node->scan_jobs, &order);
    blob_unref(order.pattern);
    blob_unref(order.ranges);
    scan_position_free(&order.from);
    if (err != RD_OK)
        say_answer(node, &(struct scan_answer){
                             .member = member, .id = order.id, .round = order.round, .err = err});
    return RD_OK;
}

enum rd_err node_on_scan_answer(struct node *node, uint16_t member, const struct wire_msg *msg) {
    struct scan_answer answer = {.member = member,
                                 .id = msg->scan_answer.id,
                                 .round = msg->scan_answer.round,
                                 .err = msg->scan_answer.err < RD_ERR_COUNT
                                            ? (enum rd_err)msg->scan_answer.err
                                            : RD_EREFUSED};
    if (msg->scan_answer.slot > SLOT_COUNT)
        return RD_EPROTO;
    answer.skipped = (uint32_t)least(msg->scan_answer.skipped, SCAN_LOOKED_ROWS);
    answer.row_kb = (uint32_t)least(msg->scan_answer.row_kb, UINT32_MAX);
    uint16_t slot = (uint16_t)msg->scan_answer.slot;
    const struct resp_slice page = msg->scan_answer.page;
    enum rd_err err = buf_append(&answer.page, page.data, page.len);
    scan_position_slot(&answer.to, slot);
    if (err == RD_OK && msg->scan_answer.behind_key == 1)
        err = scan_position_key(&answer.to, slot, msg->scan_answer.key);
    if (err != RD_OK)
        answer.err = err;
    requests_scan_answer(&node->co, &answer);
    scan_answer_free(&answer);
    return RD_OK;
}

bool node_give_scans(struct node *node) {
    struct scan_answer answer;
    bool any = false;
    while (scan_jobs_next(&node->scan_jobs, &answer)) {
        any = true;
        if (answer.member == MEMBER_SELF)
            requests_scan_answer(&node->co, &answer);
        else
            say_answer(node, &answer);
        scan_answer_free(&answer);
    }
    return any;
}
