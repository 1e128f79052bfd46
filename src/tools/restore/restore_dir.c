/* redynamo-tools restore --dir: a node's data directory, as it was. All rows are copied unchanged,
 * except that the node's identity says that it was restored (replication/cluster/identity.h). */
#include <inttypes.h>

#include "base/hash.h"
#include "replication/cluster/identity.h"
#include "store/directory/open.h"
#include "store/directory/staging.h"
#include "tools/restore/restore_spread.h"

struct source {
    const struct restore *restore;
    struct run_merge rows;
    bool given;            /* the current row has been */
    size_t objects;        /* that were given */
    struct blob *identity; /* a reference, once that row has been */
};

/* A history has tree nodes that were staged or dropped. Nothing would ever erase them. */
static bool is_unreached(const struct source *source) {
    const struct block_row *row = source->rows.row;
    return row != NULL && row->at.space == STORE_NODES &&
           !node_index_reaches(&source->restore->backups->nodes, &row->at);
}

/* The check has noted it. The files have checksums, so they give the same rows again. */
static enum rd_err take_digest(struct source *source, struct block_row *row) {
    const struct buf *digests = &source->restore->backups->digests;
    const size_t at = source->objects++ * sizeof row->digest;
    if (at >= buf_len(digests)) {
        return RD_ECORRUPT;
    }
    memcpy(&row->digest, buf_data(digests) + at, sizeof row->digest);
    return RD_OK;
}

static enum rd_err mark_restored(struct source *source, struct block_row *row) {
    const enum rd_err err = identity_restored((struct resp_slice){row->value, row->value_len},
                                              &source->restore->backups->members,
                                              source->restore->force, &source->identity);
    if (err == RD_OK) {
        row->value = source->identity->bytes;
        row->value_len = source->identity->len;
    }
    return err;
}

static enum rd_err next_row(void *arg, struct block_row *out) {
    struct source *source = arg;
    if (source->given) {
        run_merge_next(&source->rows);
    }
    while (is_unreached(source)) {
        run_merge_next(&source->rows);
    }
    const struct block_row *row = source->rows.row;
    if (row == NULL) {
        return source->rows.err == RD_OK ? RD_ENOTFOUND : source->rows.err;
    }
    source->given = true;
    *out = *row;
    if (row->at.space == STORE_OBJECTS) {
        return take_digest(source, out);
    }
    return backup_is_identity(row) ? mark_restored(source, out) : RD_OK;
}

enum rd_err restore_dir(const struct restore *restore, char reason[STORE_REASON_BYTES]) {
    const struct backup *backup = restore->backups;
    struct source source = {.restore = restore};
    const struct staging_source rows = {{next_row, &source, backup_bytes(backup)},
                                        (unsigned)backup->facts.level};
    struct store_conf conf = {.dir = restore->dir, .engine = restore->engine};
    if (conf.engine == STORE_ENGINES) {
        conf.engine = (enum store_engine)backup->facts.engine;
    }
    if (restore_spread_check(restore, 1, RESTORE_SPREAD_AT_THAT_TIME, reason) != RD_OK) {
        return RD_ECONF;
    }
    if (restore->is_dry_run) {
        printf("Would restore %s, with the engine %s.\n", conf.dir, store_engine_name(conf.engine));
        return RD_OK;
    }
    hash_random_bytes(&conf.secret, sizeof conf.secret);
    run_merge_begin(&source.rows, backup->runs, backup->count, false);
    enum rd_err err = staging_build(&conf, &rows, restore->replace, stdout, reason);
    err = run_merge_free(&source.rows, err, reason);
    blob_unref(source.identity);
    if (err == RD_OK) {
        printf("%s has been restored, with the engine %s.\n", conf.dir,
               store_engine_name(conf.engine));
    }
    if (err == RD_OK && backup->spread.stage != SPREAD_UNUSED &&
        buf_len(&backup->holders) > NODE_ID_BYTES) {
        printf("This backup was made after change %" PRIu64 " of the spread prefixes. Restore the "
               "other nodes from backups that say the same, or keys that have moved are lost.\n",
               backup->spread.number);
    }
    if (err == RD_OK && restore->force) {
        printf("Because of --force the node waits for no other member. Keys that were deleted "
               "after the backup can come back.\n");
    } else if (err == RD_OK && buf_len(&backup->holders) > NODE_ID_BYTES) {
        printf("Restore all other nodes too. While one of them may have newer data, this one "
               "serves nothing, since it could bring deleted keys back (doc/operate/backup.md).\n");
    }
    return err;
}
