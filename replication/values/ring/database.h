/* Databases above 0: from a key that a client names to the name under which it is stored, and back.
 *
 * All keys of such a database lie in one slot, which it shares with keys of database 0, but with no
 * other database. So each is stored behind a head of bytes that nobody types, with the database's
 * number in it. slot_of_key goes by that; nothing else of placement, repair and transactions knows
 * of databases. Whoever shows a key to a client shows it without its head.
 *
 * A *spread* key of such a database has another head of the same length: 14 random bytes and the
 * number. It has no braces, so the key lies in the slot of its name or hash tag. For placement and
 * repair it is a key of database 0 (database_of); clients see it in its own (database_selected).
 *
 * Keys of database 0 have no head, and may have any name. So a name that begins with a head of
 * either kind, behind any number of escapes, is stored behind one more *escape*: 16 random bytes.
 * These have no '{', so the key keeps its hash tag, and is an ordinary key to all releases.
 *
 * All nodes must agree on heads and slots, and data on disk rests on both.
 */
#ifndef RD_REPLICATION_VALUES_RING_DATABASE_H
#define RD_REPLICATION_VALUES_RING_DATABASE_H

#include <stdint.h>

#include "base/buf.h"
#include "resp/slice.h"

#define DATABASE_MOST 16384             /* of them, with database 0: one for each slot */
#define DATABASE_HEAD_BYTES 16          /* an escape has as many */
#define DATABASE_ESCAPE_FIRST_BYTE 0x85 /* the head of a spread key begins with it, too */

/* The last one is not for clients: the texts of scripts are there. What is about all databases is
 * not about this one. */
#define DATABASE_SCRIPTS (DATABASE_MOST - 1)

/* What standalone-port shows as database 0. Clients can select it whatever `databases` says. Its
 * slot is next to that of database 1, so that Sentinel clients of all ports get the same master. */
#define DATABASE_STANDALONE 8193
#define DATABASE_STANDALONE_TEXT "8193"

/* Writes the head of the keys of `number`, which is above 0 and below DATABASE_MOST (asserted). */
void database_head(uint32_t number, uint8_t out[DATABASE_HEAD_BYTES]);

/* The same for its spread keys. */
void database_spread_head(uint32_t number, uint8_t out[DATABASE_HEAD_BYTES]);

/* database_needs_escape for a name that begins like a head or an escape, as few do. */
bool database_read_escapes(struct resp_slice name);

/* True if a key of database 0 with this name is stored behind an escape. */
static inline bool database_needs_escape(struct resp_slice name) {
    return name.len >= DATABASE_HEAD_BYTES &&
           (name.data[0] == '{' || name.data[0] == DATABASE_ESCAPE_FIRST_BYTE) &&
           database_read_escapes(name);
}

/* Writes the stored key for `name` in database `number`, where that name is not spread, and returns
 * its length. `out` has room for DATABASE_HEAD_BYTES more than the name. */
size_t database_write_key(uint32_t number, struct resp_slice name, uint8_t *out);

/* Appends the same to a buffer. Error: RD_ENOMEM. */
enum rd_err database_append_key(struct buf *out, uint32_t number, struct resp_slice name);

/* database_of a key that begins with '{' and a zero byte, as few do. */
uint32_t database_read(struct resp_slice key);

/* The database with whose keys a stored key is placed: 0 for a spread one. */
static inline uint32_t database_of(struct resp_slice key) {
    bool may_be = key.len >= DATABASE_HEAD_BYTES && key.data[0] == '{' && key.data[1] == 0;
    return may_be ? database_read(key) : 0;
}

/* database_spread_of a key that begins with DATABASE_ESCAPE_FIRST_BYTE, as few other keys do. */
uint32_t database_read_spread(struct resp_slice key);

/* The database of a stored key that is spread; 0: it is not spread. */
static inline uint32_t database_spread_of(struct resp_slice key) {
    bool may_be = key.len >= DATABASE_HEAD_BYTES && key.data[0] == DATABASE_ESCAPE_FIRST_BYTE;
    return may_be ? database_read_spread(key) : 0;
}

/* The database in which clients see a stored key, spread or not. */
static inline uint32_t database_selected(struct resp_slice key) {
    const uint32_t database = database_of(key);
    return database != 0 ? database : database_spread_of(key);
}

/* Gives a stored key its other name, in place: a spread one becomes whole, and a whole one spread.
 * It is of a database above 0 (asserted), and so has at least DATABASE_HEAD_BYTES. */
void database_swap_head(uint8_t *key);

/* The name by which clients know a stored key; borrows it. */
struct resp_slice database_shown(struct resp_slice key);

/* The slot of all keys of `number`, which is above 0, and the database that lies in `slot`; 0: none
 * does. Databases with neighbouring numbers lie far from each other. */
uint16_t database_slot(uint32_t number);
uint32_t database_in_slot(uint16_t slot);

#endif
