/* Seeds that are DNS names. One name may stand for a whole cluster, as that of a headless Service
 * does, and a dial by name would meet only one node: mostly this very one, whose address the
 * resolver puts first. So a name is also looked up, again and again. If it
 * stands for several nodes, each of its addresses becomes a seed.
 *
 * 1. A name counts as missing until it has been looked up.
 * 2. It stands for as many nodes as it has ever had addresses of one family. Where DNS lists only
 *    the nodes that run, those that remain must not become a majority by that.
 * 3. A seed that stands for an address comes behind its name in `seeds`. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <utlist.h>

#include "base/hash.h"
#include "replication/cluster/peers/host.h"
#include "replication/cluster/peers/peers_private.h"

#define MOST_ADDRESSES (2 * RING_MAX_MEMBERS)

/* The addresses of a name that count, each once. Borrowed. */
struct answer {
    const char *hosts[MOST_ADDRESSES];
    size_t count;
    uint32_t nodes;
    uint64_t hash; /* does not depend on the order */
};

static bool has_host(const struct answer *answer, const char *host) {
    for (size_t i = 0; i < answer->count; i++)
        if (strcmp(answer->hosts[i], host) == 0)
            return true;
    return false;
}

/* A hosts file may give a machine's name a loopback address beside the real one: no other node. */
static void read_answer(const char *const *addresses, size_t count, struct answer *out) {
    uint32_t by_family[2] = {0, 0};
    bool has_real = false;
    for (size_t i = 0; i < count; i++)
        has_real |= !host_is_loopback(addresses[i]);
    out->count = 0;
    out->hash = 0;
    for (size_t i = 0; i < count && out->count < MOST_ADDRESSES; i++) {
        if (has_host(out, addresses[i]) || (has_real && host_is_loopback(addresses[i])))
            continue;
        out->hosts[out->count++] = addresses[i];
        out->hash += hash_xxh64(addresses[i], strlen(addresses[i]), 0);
        by_family[host_is_ipv6(addresses[i])]++;
    }
    out->nodes = (uint32_t)most(by_family[0], by_family[1]);
}

/* Forgets whom a seed has led to, and gives up its dial. A refusal stays known. */
static void reset_seed(struct peers *peers, uint32_t index) {
    struct seed *seed = &peers->seeds[index];
    struct link *link, *next;
    DL_FOREACH_SAFE(peers->shaking, link, next) {
        if (link->seed == index)
            peers_close(peers, link);
    }
    peers->was_outcast |= seed->has_refused && peers->birth == NULL;
    seed->met = seed->is_self = seed->has_refused = false;
    seed->member = MEMBER_NONE;
    seed->dialler = (struct dialler){0};
    seed->why[0] = 0;
}

static void remove_seed(struct peers *peers, uint32_t index) {
    struct seed *seeds = peers->seeds;
    reset_seed(peers, index);
    memmove(seeds + index, seeds + index + 1, (--peers->seed_count - index) * sizeof *seeds);
    for (uint32_t i = index; i < peers->seed_count; i++)
        seeds[i].parent -= seeds[i].parent != NO_SEED && seeds[i].parent > index;
    for (struct link *link = peers->shaking; link != NULL; link = link->next)
        link->seed -= link->seed != NO_SEED && link->seed > index;
}

/* Without memory it stays missing until the next lookup. */
static void add_address(struct peers *peers, uint32_t parent, const char *host) {
    struct node_address address = {.port = peers->seeds[parent].address.port};
    for (uint32_t i = parent + 1; i < peers->seed_count; i++)
        if (peers->seeds[i].parent == parent && strcmp(peers->seeds[i].address.host, host) == 0)
            return;
    struct seed *grown = realloc(peers->seeds, (peers->seed_count + 1) * sizeof *grown);
    if (grown == NULL)
        return;
    (void)snprintf(address.host, sizeof address.host, "%s", host);
    peers->seeds = grown;
    grown[peers->seed_count] = peers_make_seed(&address);
    grown[peers->seed_count++].parent = parent;
}

static void tell_of_nodes(struct peers *peers, const struct node_address *name, uint32_t nodes) {
    if (peers->birth != NULL && peers_holder_count(peers) == 0)
        effects_log(peers->core->effects, LOG_WARNING,
                    "The seed %s:%u names %u nodes, but this node is the only member of a cluster "
                    "of its own, and will not join them. If it was meant to, save its keys before "
                    "you empty its dir: see doc/operate/add-node.md",
                    name->host, (unsigned)name->port, (unsigned)nodes);
    else
        effects_log(peers->core->effects, LOG_NOTICE, "The seed %s:%u names %u nodes", name->host,
                    (unsigned)name->port, (unsigned)nodes);
}

static void take_answer(struct peers *peers, uint32_t index, const struct answer *answer) {
    struct seed *name = &peers->seeds[index];
    const bool has_moved = name->nodes > 0 && name->addresses_hash != answer->hash;
    const bool has_grown = answer->nodes > most(name->nodes, 1);
    if (has_grown)
        tell_of_nodes(peers, &name->address, answer->nodes);
    if (has_grown || (has_moved && name->is_self))
        reset_seed(peers, index);
    name->nodes = (uint32_t)most(name->nodes, answer->nodes);
    name->addresses_hash = answer->hash;
    if (!seed_is_expanded(name))
        return;
    if (answer->nodes < name->nodes)
        (void)snprintf(name->why, sizeof name->why,
                       "the name had %u addresses, and has only %u now", (unsigned)name->nodes,
                       (unsigned)answer->nodes);
    else
        name->why[0] = 0;
    for (uint32_t i = peers->seed_count - 1; i > index; i--)
        if (peers->seeds[i].parent == index && !has_host(answer, peers->seeds[i].address.host))
            remove_seed(peers, i);
    for (size_t i = 0; i < answer->count; i++)
        add_address(peers, index, answer->hosts[i]);
}

void peers_looked_up(struct peers *peers, const struct node_address *name,
                     const char *const *addresses, size_t count) {
    struct answer answer;
    read_answer(addresses, count, &answer);
    for (uint32_t i = 0; i < peers->seed_count; i++) {
        struct seed *seed = &peers->seeds[i];
        if (!seed->is_looking_up || seed->address.port != name->port ||
            strcmp(seed->address.host, name->host) != 0)
            continue;
        seed->is_looking_up = false;
        if (answer.count > 0)
            take_answer(peers, i, &answer);
    }
}
