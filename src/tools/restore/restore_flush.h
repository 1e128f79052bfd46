/* redynamo-tools restore --flush: deletes the selected keys that the backups lack, after the others
 * have been restored. Keys that clients create while the restore runs stay.
 *
 * Names and databases are those in the cluster. Errors stop the writer's transfer. */
#ifndef RD_TOOLS_RESTORE_RESTORE_FLUSH_H
#define RD_TOOLS_RESTORE_RESTORE_FLUSH_H

#include "tools/restore/key_writer.h"

/* Begins zeroed but for `writer`, which is borrowed, and has the mode WRITE_ALWAYS. */
struct restore_flush {
    struct key_writer *writer;
    struct buf marks; /* owned: 8 bytes for each key that was there at the beginning */
};

/* Notes which selected keys the cluster has. */
void restore_flush_begin(struct restore_flush *flush);

/* Notes that the backups have this key. Without restore_flush_begin it does nothing. */
void restore_flush_spare(struct restore_flush *flush, uint32_t database, struct resp_slice name);

/* Deletes the other keys, through the writer. */
void restore_flush_end(struct restore_flush *flush);

/* Frees its memory. */
void restore_flush_free(struct restore_flush *flush);

#endif
