/* The logs of a history (cut.h): the files 000001.log and so on, of which only the last one grows.
 *
 *     header: a line that names the format; the length of the sound records of the log before, with
 *             its header, or 0 if that is not known; a checksum
 *     record: "\ncut", the length of the cut (4 bytes), that of its rows, a checksum of the rows,
 *             a checksum of all this and the cut; the cut (cut.h); its rows (cut_rows.h)
 *
 * Numbers are big-endian, and have 8 bytes unless said otherwise. Checksums are XXH64, seeded with
 * the log's number times 2^40 plus the offset of the header or record.
 *
 * Each record is synced before the next is written. So one that cannot be read, and behind which no
 * other follows, was torn by a crash, and is ignored, unless the next log says that it was
 * sound. */
#ifndef RD_TOOLS_HISTORY_CUT_LOG_H
#define RD_TOOLS_HISTORY_CUT_LOG_H

#include <limits.h>

#include "store/common/types.h"
#include "tools/history/cut.h"
#include "tools/history/cut_rows.h"

/* Begins zeroed but for `folder`, `fd`, which is -1, and what is known of the last log. */
struct log_writer {
    const char *folder; /* borrowed */
    int fd;
    unsigned number; /* of the last log; 0: there is none */
    uint64_t bytes;  /* that are sound in it */
};

/* Closes the log that is open, and begins the next. Errors, after which all is as before:
 * RD_EFULL, RD_EIO, with a sentence in `reason`. */
enum rd_err cut_log_begin(struct log_writer *writer, char reason[STORE_REASON_BYTES]);

/* Appends a cut with its stored rows, and syncs. Errors: likewise, and RD_ENOMEM. */
enum rd_err cut_log_append(struct log_writer *writer, const struct cut *cut, struct resp_slice rows,
                           char reason[STORE_REASON_BYTES]);

/* Reads the cuts of all logs from one on, also while they are being written. */
struct log_reader {
    struct cut cut;       /* the current one */
    struct cut_rows rows; /* of it, after cut_log_read_rows */
    unsigned number;      /* of its log */
    uint64_t cut_at;      /* the offset of its record */
    uint64_t at;          /* and that of the next; 0: the header has not been read */
    char path[PATH_MAX];
    /* The rest is private. */
    const char *folder;
    int fd;
    bool is_given_up;        /* this log cannot be read */
    uint64_t size;           /* of the file, as last seen */
    uint64_t previous_bytes; /* that were sound in the log before; 0: not known */
    uint64_t rows_len, rows_checksum;
    struct buf bytes;
};

/* Stands before the first cut of the log with that number. Borrows `folder`. */
void cut_log_open(struct log_reader *reader, const char *folder, unsigned number);

/* Goes to the next cut. RD_EINCOMPLETE: there is none yet. Other errors have a sentence in
 * `reason`, and mean that cuts are lost; the next call goes on behind them: RD_ENOTFOUND (a log is
 * missing), RD_ECORRUPT, RD_ECONF (one is of a newer release), RD_EIO, RD_ENOMEM. */
enum rd_err cut_log_next(struct log_reader *reader, char reason[STORE_REASON_BYTES]);

/* After an error: the number of the first log from which on nothing is known to be lost. */
unsigned cut_log_first_unharmed(const struct log_reader *reader);

/* Is given each row of a cut, with the index of its part. An error ends the reading. */
typedef enum rd_err cut_log_row_fn(void *arg, size_t part, const struct change_row *change);

/* Reads the rows of the current cut. Errors, with a sentence in `reason`: RD_ECORRUPT, RD_EIO,
 * RD_ENOMEM, and those of `take`. */
enum rd_err cut_log_read_rows(struct log_reader *reader, cut_log_row_fn *take, void *arg,
                              char reason[STORE_REASON_BYTES]);

/* Closes and frees. */
void cut_log_close(struct log_reader *reader);

#endif
