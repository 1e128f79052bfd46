/* Keys that are reserved for moves. See reservation.h, and owners.h for the terms. */
#include "replication/owner/leases/reservation.h"

#include <stdlib.h>

struct reservation {
    struct reservation *next;
    uint64_t sender, connection;
    uint64_t until_us;
    struct working_key *key; /* a reference */
};

static bool is_of(const struct reservation *reservation, const struct owner_command *command) {
    return reservation->sender == command->sender && reservation->connection == command->connection;
}

static void end(struct owners *owners, struct reservation **link) {
    struct reservation *reservation = *link;
    *link = reservation->next;
    if (reservation->key->reservation == reservation)
        reservation->key->reservation = NULL;
    working_set_release(&owners->keys, reservation->key);
    free(reservation);
}

/* Of two reservations of one key, the one that ends later holds. Without memory nothing is
 * reserved. */
static void begin(struct owners *owners, struct term *term, const struct owner_command *command) {
    struct working_key *key = command->running.keys[0];
    struct reservation *reservation = malloc(sizeof(*reservation));
    if (reservation == NULL)
        return;
    *reservation = (struct reservation){.next = term->reservations,
                                        .sender = command->sender,
                                        .connection = command->connection,
                                        .until_us = owners_now_us(owners) +
                                                    (uint64_t)command->reserves_ms * 1000,
                                        .key = key};
    term->reservations = reservation;
    owners->reserved_us = most(owners->reserved_us, reservation->until_us);
    key->refs++;
    if (key->reservation == NULL || key->reservation->until_us <= reservation->until_us)
        key->reservation = reservation;
}

void reservation_note(struct owners *owners, struct term *term,
                      const struct owner_command *command) {
    struct reservation **link = &term->reservations;
    const bool reserves = command->reserves_ms != 0 && command->result.verdict == VERDICT_PAUSED;
    while (*link != NULL && !is_of(*link, command))
        link = &(*link)->next;
    if (*link != NULL && (reserves || command->result.verdict != VERDICT_RETURNED))
        end(owners, link);
    if (reserves)
        begin(owners, term, command);
}

bool reservation_has(const struct owners *owners, const struct working_key *key) {
    return key->reservation != NULL && key->reservation->until_us > owners_now_us(owners);
}

bool reservation_excludes(const struct owners *owners, const struct working_key *key,
                          const struct owner_command *command) {
    return reservation_has(owners, key) && !command->only_reads &&
           !is_of(key->reservation, command);
}

void reservations_tick(struct owners *owners, struct term *term) {
    for (struct reservation **link = &term->reservations; *link != NULL;) {
        if ((*link)->until_us <= owners_now_us(owners))
            end(owners, link);
        else
            link = &(*link)->next;
    }
}

void reservations_end(struct owners *owners, struct term *term, uint64_t sender) {
    for (struct reservation **link = &term->reservations; *link != NULL;) {
        if (sender == 0 || (*link)->sender == sender)
            end(owners, link);
        else
            link = &(*link)->next;
    }
}
