/* Turns that have their copy confirmed. See op_confirm.h. */
#include "replication/requests/op_confirm.h"

#include <assert.h>

#include "replication/requests/coordinator.h"
#include "replication/requests/op_compare.h"

/* Older nodes would take the question for a reader's, and say nothing of their own turns. */
#define CONFIRMS_SINCE 14

/* True if all of `homes` count as home replicas, and can be asked. */
static bool all_can_confirm(const struct coordinator *co, const uint16_t *homes, size_t count) {
    for (size_t i = 0; i < count; i++)
        if (homes[i] != MEMBER_SELF && (!peers_healthy(co->peers, homes[i]) ||
                                        member_is_filling(&co->members->items[homes[i]]) ||
                                        peers_protocol(co->peers, homes[i]) < CONFIRMS_SINCE))
            return false;
    return true;
}

/* Asks the other home replicas, if there are any. False: the turn has to read them. */
static bool ask(struct compares *compares, struct request *head, const struct row_name *name) {
    struct coordinator *co = compares->co;
    struct rmw *rmw = head->rmw;
    struct peeked_row row;
    uint16_t homes[PREFLIST_MAX_N];
    size_t count = coordinator_homes(co, head, homes);
    if (!coordinator_is_home(co, head->partition) || !all_can_confirm(co, homes, count))
        return false;
    if (count == 1) {
        rmw->answered = false;
        return true;
    }
    if (!replica_peek(co->replica, name, &row))
        return false;
    rmw->answered &= rmw->digest == row.digest;
    rmw->digest = row.digest;
    for (size_t i = 0; i < count; i++) {
        if (homes[i] == MEMBER_SELF)
            continue;
        if (!op_compare_turn(compares, homes[i], request_id(head), name, row.digest))
            return false;
        rmw->unconfirmed++;
    }
    return true;
}

/* Has the copy confirmed, or the homes read. May end the request. */
static void confirm(struct compares *compares, struct request *head, const struct row_name *name) {
    if (!ask(compares, head, name))
        op_rmw_read_first(compares->co, head);
    else if (head->rmw->unconfirmed == 0)
        op_rmw_confirmed(compares->co, head);
}

static void confirm_legs(struct compares *compares, const struct multi *multi) {
    size_t count;
    struct request *const *legs = op_multi_legs(multi, &count);
    for (size_t i = 0; i < count; i++)
        if (legs[i] != NULL && legs[i]->kind == REQUEST_CONFIRM) {
            const struct row_name name = request_row_name(legs[i]);
            confirm(compares, legs[i], &name);
        }
}

void op_confirm_run(struct compares *compares) {
    struct coordinator *co = compares->co;
    const struct store_view *view = &co->core->view;
    struct request *heads[RMW_LISTED];
    struct row_name rows[RMW_LISTED];
    uint32_t count = 0;
    assert(co->rmw.listed_count <= RMW_LISTED);
    for (uint32_t i = 0; i < co->rmw.listed_count; i++) {
        struct request *head = coordinator_find(co, co->rmw.listed[i]);
        if (head != NULL && head->kind == REQUEST_MULTI)
            confirm_legs(compares, head->rmw->multi);
        if (head == NULL || head->kind != REQUEST_CONFIRM)
            continue;
        heads[count] = head;
        rows[count++] = request_row_name(head);
    }
    co->rmw.listed_count = 0;
    if (view->prefetch != NULL && count > 1)
        view->prefetch(view->arg, rows, count, true, NULL);
    for (uint32_t i = 0; i < count; i++)
        if (!heads[i]->rmw->tried && op_conditional_may_try(co, heads[i]))
            op_rmw_try_unasked(co, heads[i]);
        else
            confirm(compares, heads[i], &rows[i]);
}

void op_confirm_answer(struct coordinator *co, struct request *head, bool same) {
    assert(head->kind == REQUEST_CONFIRM && head->rmw->unconfirmed > 0);
    if (!same)
        op_rmw_read_homes(co, head);
    else if (--head->rmw->unconfirmed == 0)
        op_rmw_confirmed(co, head);
}
