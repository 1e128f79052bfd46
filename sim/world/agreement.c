/* sim/agreement: see agreement.h. */
#include "sim/world/agreement.h"

#include <assert.h>

void agreement_check(const struct node *node, const struct node *other) {
    const struct database_set *strict = node_live(node)->strict_databases;
    uint32_t from = 0;
    for (uint32_t i = 0; other != NULL && other != node && i < strict->count; i++) {
        const uint32_t database = database_set_next(strict, from);
        const struct voter_view ours = node_view_voter(node, database);
        const struct voter_view theirs = node_view_voter(other, database);
        from = database + 1;
        if (ours.roster == NULL || theirs.roster == NULL)
            continue;
        assert(ours.roster->version != theirs.roster->version || /* rule 1 of election.h */
               roster_compare(ours.roster, theirs.roster) == 0);
        assert(ours.epoch != theirs.epoch || ours.log_id == theirs.log_id);
        assert(ours.epoch != theirs.epoch || !ours.is_owner || !theirs.is_owner);
    }
}
