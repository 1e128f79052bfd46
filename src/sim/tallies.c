/* sim/tallies: see tallies.h. */
#include "sim/tallies.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/node_level.h"
#include "replication/values/collection.h"
#include "replication/values/counter.h"
#include "replication/values/hint.h"
#include "sim/mem.h"
#include "sim/tally_order.h"
#include "store/types.h"

/* Keys are "tally" and letters for lane and number: digits would make them keys of the workload. */
struct blob *tallies_key(uint32_t lane, uint32_t number, char field[16]) {
    const char key[] = {'t', 'a', 'l', 'l', 'y', (char)('a' + lane), (char)('a' + number)};
    bool hash = (lane & TALLIES_IN_A_HASH) != 0;
    snprintf(field, 16, "%.*s", hash, &key[6]);
    return mem_blob(key, sizeof key - hash);
}

static bool all_know_the_level(const struct world *world) {
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        if (node != NULL && node_level(node) < LEVEL_ELEMENTS) {
            return false;
        }
    }
    return true;
}

void tallies_draw(struct tallies *tallies, const struct world *world, struct prng *prng,
                  struct op *request) {
    uint32_t lane = (uint32_t)prng_below(prng, TALLIES_LANES);
    lane |= all_know_the_level(world) ? 0 : TALLIES_IN_A_HASH;
    uint32_t count = tallies->increments[lane], number = count / TALLIES_DIGITS;
    bool full = number == TALLIES_PER_LANE;
    uint64_t drawn = prng_below(prng, 30);
    char field[16], text[64];
    int len;
    request->kind = CLIENT_RMW;
    request->key = tallies_key(lane, number - full, field);
    if ((lane & TALLIES_HAS_REMOVALS) != 0 && drawn < 2) {
        len = snprintf(text, sizeof text, "#%s%s", field, drawn == 0 ? "!" : "=0");
    } else if (full || drawn == 2) { /* an expiry so late that no clock of a run gets there */
        len = snprintf(text, sizeof text, "#%s@%" PRIu64, field,
                       UINT64_C(9000000000000000) + prng_below(prng, 1000));
    } else {
        len = snprintf(text, sizeof text, "#%s+%" PRIu64, field,
                       UINT64_C(1) << 2 * (count % TALLIES_DIGITS));
        tallies->increments[lane]++;
    }
    request->value = mem_blob(text, (size_t)len);
}

void tallies_see(struct tallies *tallies, const struct effect *put) {
    const struct blob *row = put->store_put.value, *key = put->store_put.at.key;
    struct object object;
    if (put->store_put.at.space != STORE_OBJECTS || row == NULL || key->len < 6 ||
        memcmp(key->bytes, "tally", 5) != 0 || mem_object(row->bytes, row->len, &object) != RD_OK) {
        return;
    }
    const struct lifetimes lifetimes = lifetimes_of(&object);
    struct term term;
    for (uint32_t i = 0; i < object.count; i++) {
        if (term_at(&object, &lifetimes, i, 0, &term) && !term.sibling.part &&
            tally_number(term.value) != 0) {
            uint8_t letter = term.name.len > 0 ? term.name.data[0] : key->bytes[6];
            tallies->gathered[key->bytes[5] - 'a'][letter - 'a'] = true;
        }
    }
    object_free(&object);
}
