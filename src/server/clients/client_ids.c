/* Numbers the members, for the ids of their connections. See client_ids.h. */
#include "server/clients/client_ids.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "server/driver.h"
#include "server/server.h"

#define SERIAL_FACTOR 100000
/* Ids that people make up, such as 1 or 999999, are those of no node. */
#define FIRST_NUMBER 10000
#define NUMBERS 80000

struct entry {
    struct node_id id; /* first, for compare_ids */
    uint16_t index;
};

static int compare_ids(const void *a, const void *b) {
    return memcmp(a, b, NODE_ID_BYTES);
}

static bool is_taken(const struct clients *clients, uint32_t number) {
    for (size_t i = 0; i < clients->numbered_count; i++)
        if (clients->node_numbers[i] == number)
            return true;
    return false;
}

/* Members are only ever added, so their count says whether the numbers are up to date. */
static void number_members(struct clients *clients) {
    struct driver *driver = clients->server->driver;
    const uint16_t count = *node_live(driver_node(driver))->member_count;
    struct entry entries[RING_MAX_MEMBERS];
    if (count == clients->numbered_count)
        return;
    assert(count <= RING_MAX_MEMBERS);
    for (uint16_t i = 0; i < count; i++) {
        struct member_view member;
        node_member(driver_node(driver), i, driver_now(driver), &member);
        entries[i] = (struct entry){member.id, i};
        clients->node_numbers[i] = 0;
    }
    clients->numbered_count = count;
    qsort(entries, count, sizeof entries[0], compare_ids);
    for (size_t i = 0; i < count; i++) {
        uint64_t wish = hash_xxh64(entries[i].id.bytes, NODE_ID_BYTES, 0) % NUMBERS;
        while (is_taken(clients, (uint32_t)(FIRST_NUMBER + wish)))
            wish = (wish + 1) % NUMBERS;
        clients->node_numbers[entries[i].index] = (uint32_t)(FIRST_NUMBER + wish);
    }
}

uint64_t client_ids_make(struct clients *clients, uint64_t serial) {
    number_members(clients);
    return serial * SERIAL_FACTOR + clients->node_numbers[0];
}

static bool is_connected_here(const struct clients *clients, uint64_t id) {
    const struct client *client = clients->first;
    while (client != NULL && client->id != id)
        client = client->next;
    return client != NULL;
}

bool client_ids_find_elsewhere(struct clients *clients, uint64_t id, struct member_view *out) {
    struct driver *driver = clients->server->driver;
    number_members(clients);
    for (size_t i = 1; i < clients->numbered_count && id > SERIAL_FACTOR; i++) {
        if (clients->node_numbers[i] == id % SERIAL_FACTOR) {
            node_member(driver_node(driver), i, driver_now(driver), out);
            return out->status != MEMBER_REMOVED && !is_connected_here(clients, id);
        }
    }
    return false;
}
