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
    bool given; /* the current row has been */
};

/* A history has tree nodes that were staged or dropped. Nothing would ever erase them. */
static bool is_unreached(const struct source *source) {
    const struct block_row *row = source->rows.row;
    return row != NULL && row->at.space == STORE_NODES &&
           !node_index_reaches(&source->restore->backups->nodes, &row->at);
}

static enum rd_err next_row(void *arg, struct store_put *out) {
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
    *out = (struct store_put){.at = row->at, .due_ms = row->due_ms, .is_live = row->live};
    if (backup_is_identity(row)) {
        return identity_restored((struct resp_slice){row->value, row->value_len},
                                 &source->restore->backups->members, source->restore->force,
                                 &out->value);
    }
    enum rd_err err = row->at.space == STORE_OBJECTS ? backup_digest(row, &out->new_digest) : RD_OK;
    return err == RD_OK ? blob_new(row->value, row->value_len, &out->value) : err;
}

enum rd_err restore_dir(const struct restore *restore, char reason[STORE_REASON_BYTES]) {
    const struct backup *backup = restore->backups;
    struct source source = {.restore = restore};
    const struct staging_source rows = {next_row, &source, (unsigned)backup->facts.level};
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
