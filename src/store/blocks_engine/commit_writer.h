/* A thread that brings the record of a commit to disk while the loop goes on. One record at a time.
 *
 * It starts with the first one: a node that never waits for its disk has none. What a commit has to wait for before there is a record, it waits for, too.
 */
#ifndef RD_STORE_BLOCKS_ENGINE_COMMIT_WRITER_H
#define RD_STORE_BLOCKS_ENGINE_COMMIT_WRITER_H

#include <stdint.h>

#include "base/err.h"
#include "store/compaction/merger.h"
#include "store/journal/journal.h"

struct commit_writer;

/* Errors: RD_ENOMEM, RD_EIO. */
enum rd_err commit_writer_new(struct commit_writer **out);

/* Waits for the record that is being written, and frees; NULL is fine. Nulls. */
void commit_writer_free(struct commit_writer **writer);

/* Has `record` (borrowed until its end) written; none may be under way. Error: RD_ENOMEM: there is no thread to do it. */
enum rd_err commit_writer_begin(struct commit_writer *writer, struct journal_write *record);

/* The same, but nothing is written: it waits until `until_us` (timing_now_us), or, with a merger, until something has changed there. */
enum rd_err commit_writer_wait(struct commit_writer *writer, struct merger *merger,
                               uint64_t until_us);

/* Has the record been written, or failed to be (`*err`, as journal_write)? With `wait` it has when the call returns. `*us`: how long that took. */
bool commit_writer_end(struct commit_writer *writer, bool wait, enum rd_err *err, uint64_t *us);

/* Readable from when a record has been written until commit_writer_end has said so. */
int commit_writer_fd(const struct commit_writer *writer);

#endif
