/* Gives keys of a running cluster the values that they had, by new writes: their old versions would
 * count as deleted or overwritten there. `restore` of named keys and `undo` both write this way.
 *
 * 1. Each key changes in one step. A large one is built under a temporary name (large_key.h), and
 *    then renamed.
 * 2. The condition of the mode holds at the moment of that step.
 * 3. A key that cannot be written is listed, and the others go on. */
#ifndef RD_TOOLS_RESTORE_KEY_WRITER_H
#define RD_TOOLS_RESTORE_KEY_WRITER_H

#include "tools/restore/key_batch.h"
#include "tools/restore/pace.h"
#include "tools/restore/restore.h"

enum key_writer_mode {
    WRITE_ALWAYS,
    WRITE_IF_ABSENT,
    WRITE_IF_UNCHANGED /* the key still has a certain version */
};

/* The first member of its user's own struct. Begins zeroed. */
struct key_writer {
    struct sender sender; /* first */
    struct pace pace;
    struct key_batch batch;
    const struct restore *restore;
    enum key_writer_mode mode;
    uint16_t slot;                  /* of the batch's last key, */
    const struct spread_rule *rule; /* and its rule in restore->spread; NULL: it is whole */
};

/* Where a key goes. All is borrowed. */
struct key_target {
    uint32_t database; /* its number at the port */
    struct resp_slice name;
    /* For WRITE_IF_UNCHANGED. */
    uint16_t slot;   /* that it had in the history, */
    bool was_spread; /* under its spread name */
    struct key_version version;
};

/* Connects to restore->to, and sets restore->keys.is_standalone and restore->spread. Borrows
 * `restore`. To be closed also after an error. Errors, with a sentence in `reason`: RD_ECLOSED,
 * RD_ECONF (the cluster lacks the database that is selected). */
enum rd_err key_writer_open(struct key_writer *writer, struct restore *restore,
                            enum key_writer_mode mode, char reason[STORE_REASON_BYTES]);

/* Writes a key, now or with later ones; deletes it if the value does not exist. Uses up the value's
 * parts. Errors, after which the key is as it was, and has not been listed: RD_ENOMEM. */
enum rd_err key_writer_add(struct key_writer *writer, const struct key_target *target,
                           struct key_value *value);

/* Returns when all keys have been written or listed, or the transfer has stopped. */
void key_writer_flush(struct key_writer *writer);

/* Says how many keys were restored, deleted and left out, and returns the exit status. */
enum tool_status key_writer_report(struct key_writer *writer);

/* Disconnects, and frees its memory. */
void key_writer_close(struct key_writer *writer);

#endif
