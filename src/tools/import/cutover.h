/* The steps of import --switch at the source and its Sentinels. The follower takes them in this
 * order, and keeps the cluster in step:
 *
 *     cutover_prepare     any number of times; changes nothing that the application notices
 *     cutover_pause       in each round, until the cluster has every write
 *     cutover_seal        then it checks that no write has come after all
 *     cutover_confirm     then it opens the cluster for writes
 *     cutover_complete    the switch: once a Sentinel names the cluster, nothing is undone
 *
 * Writes are stopped by CLIENT PAUSE WRITE, so clients wait and get no errors. Until it is sealed,
 * the pause is short and has to be renewed: if the tool dies, the source goes on by itself.
 *
 * A step that fails stops the transfer, and returns false. */
#ifndef RD_TOOLS_IMPORT_CUTOVER_H
#define RD_TOOLS_IMPORT_CUTOVER_H

#include "tools/import/old_sentinels.h"

enum cutover_stage { CUTOVER_WAITING, CUTOVER_PAUSED, CUTOVER_COMPLETE };

/* Begins zeroed, but for the first two fields, which are borrowed. Times are monotonic. */
struct cutover {
    const struct import_options *options;
    struct transfer *transfer;
    enum cutover_stage stage;
    uint64_t prepared_ms; /* when cutover_prepare last ended */
    uint64_t paused_ms;   /* the source has taken no write since, unless the pause has lapsed */
    struct old_sentinels sentinels;
    /* The rest is private. */
    uint64_t renewed_ms;
    struct monitor_login login;
    struct connection *source;
};

/* Tries what the later steps need: the source's role, the import's rights there, the Sentinels. */
bool cutover_prepare(struct cutover *cutover);

/* Begins the pause, or renews it. Fails once it has lasted too long. */
bool cutover_pause(struct cutover *cutover);

/* Makes the pause last. */
bool cutover_seal(struct cutover *cutover);

/* Checks once more that the source and its Sentinels would take the commands of the switch. */
bool cutover_confirm(struct cutover *cutover);

/* Sends the application to the cluster, as far as the tool can, and says what is left to do.
 * With Sentinels, the source and its `replicas` (as in failover_watch.h) stop answering. */
void cutover_complete(struct cutover *cutover, const struct buf *replicas);

/* Unless it is complete, lets the source take writes again, restores its Sentinels, and deletes
 * their user in the cluster. Frees. */
void cutover_end(struct cutover *cutover);

#endif
