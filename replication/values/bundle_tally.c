/* The head of a bundle, worked out from its siblings; see bundle_tally.h. */
#include "replication/values/bundle_tally.h"

#include "replication/values/floors.h"
#include "replication/values/lapse.h"

void tally_element(struct tally *tally, const struct lifetimes *ttls, struct resp_slice name,
                   const struct sibling *sibling) {
    struct head *head = &tally->head;
    struct lapse_span span = {head->first_ms, head->last_ms, head->count > 0};
    head->names += head->count == 0 || resp_slice_compare(tally->name, name) != 0;
    tally->name = name;
    head->own += sibling->expires_ms != 0;
    head->digest += sibling_digest(sibling);
    lapse_span_widen(&span, lifetime_ms(ttls, sibling));
    head->first_ms = span.first_ms;
    head->last_ms = span.last_ms;
    if (head->count == 0 || sibling_compare(sibling, &tally->newest) < 0) {
        tally->newest = *sibling;
        head->newest_at = head->count;
    }
    head->count++;
}

void tally_ttls(struct head *head, const struct lifetimes *ttls) {
    for (uint32_t i = 0; i < ttls->count; i++) {
        head->digest += sibling_digest(ttls->ttls[i]);
        if (!sibling_is_floors(ttls->ttls[i]))
            head->first_ms = lifetime_earlier(head->first_ms, ttls->ttls[i]->key_expires_ms);
    }
}
