/* Writes a collection as release 0.2.0 did (compat/page.h), and puts its rows on the disks of nodes
 * that are off. For scenarios only: the product has no such writer. */
#ifndef RD_SIM_SCENARIOS_OLD_ROWS_H
#define RD_SIM_SCENARIOS_OLD_ROWS_H

#include "compat/page_key.h"
#include "sim/cluster.h"

#define OLD_WRITERS 3

/* Which rows of a key are meant. */
enum old_rows { OLD_HEAD = 1, OLD_PAGES = 2, OLD_ALL = 3 };

struct old_object;

/* Begins zeroed, but for the first four. */
struct old_key {
    const char *name; /* borrowed */
    uint16_t slot;
    enum kind kind;
    uint64_t stamp;      /* of the last write */
    uint64_t expires_ms; /* what the following writes inherit */
    uint64_t due_ms;     /* when a store is to bring up its rows; 0: never */
    unsigned writer;     /* of these: below OLD_WRITERS */
    struct old_object *objects;
    struct arena arena;
};

/* Writes an element into the page of its path at `depth`, with links and a marker. 0: into the
 * head. Earlier values of the name stay, as after a partition. Copies both. */
void old_key_put(struct old_key *key, unsigned depth, struct resp_slice name,
                 struct resp_slice value);

/* The same for the writer's part of a counter, which replaces its last one. */
void old_key_count(struct old_key *key, unsigned depth, const char *name, int64_t sum);

/* Deletes the head, and leaves the pages as they are. */
void old_key_delete(struct old_key *key);

/* Stores the rows as they are now on a node that has none of them, and notes there that they are
 * still to be converted. */
void old_key_plant(const struct old_key *key, struct cluster *c, unsigned node, enum old_rows rows);

/* Has the running cluster adopt them through n1, as a restore does. */
void old_key_adopt(const struct old_key *key, struct cluster *c, enum old_rows rows);

/* Frees all. */
void old_key_free(struct old_key *key);

#endif
