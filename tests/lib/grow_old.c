/* grow_old DIR: makes the disk of a node that does not run older by six halves of tombstone-grace (replication/cluster/identity.h), for tests that cannot
 * wait so long. */
#include <stdio.h>

#include "replication/values/ring/node_id.h"
#include "store/directory/open.h"

int main(int argc, char **argv) {
    char reason[STORE_REASON_BYTES] = "usage: grow_old DIR";
    struct store_conf conf = {.dir = argv[argc - 1], .fsync = STORE_FSYNC_ALWAYS};
    struct store_put put = {.at = {.space = STORE_META, .key = "identity", .key_len = 8}};
    struct store *store = NULL;
    if (argc != 2 || store_open(&conf, &store, reason) != RD_OK) {
        fprintf(stderr, "%s\n", reason);
        return 2;
    }
    bool fine = store_meta_get(store, "identity", &put.value) == RD_OK;
    if (fine) {
        put.value->bytes[NODE_ID_BYTES + 3] += 6; /* the upper half of the generation */
        fine = store_put(store, &put) == RD_OK;
        store_commit(store, 1);
    }
    blob_unref(put.value);
    store_close(&store);
    return fine ? 0 : 1;
}
