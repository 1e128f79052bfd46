/* Writes that late replicas have still to acknowledge; see node_settled.h. */
#include "replication/node_settled.h"

#include "replication/node_private.h"

#define ENTRY_OF_A_LOG UINT64_MAX /* no request has this name */

static bool is_unsettled(const struct request *request, uint64_t until_us) {
    bool writes = request->kind == REQUEST_WRITE || request->kind == REQUEST_SCAN; /* a flush */
    return writes && request->replied && request->started_us <= until_us;
}

uint64_t node_unsettled_write(const struct node *node, uint64_t until_us, uint64_t last) {
    const struct coordinator *co = &node->co;
    const struct request *request =
        last == 0 || last == ENTRY_OF_A_LOG ? NULL : co->slots[(uint32_t)last - 1];
    if (request != NULL && request_id(request) == last)
        return last;
    for (request = co->lingering > 0 ? co->deadlines : NULL; request != NULL;
         request = request->next)
        if (is_unsettled(request, until_us))
            return request_id(request);
    return owners_is_unsettled(node->owners, until_us) ? ENTRY_OF_A_LOG : 0;
}
