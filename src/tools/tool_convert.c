/* redynamo-tools convert: changes the storage engine of a stopped node. */
#include <stdio.h>

#include "base/hash.h"
#include "store/common/timing.h"
#include "store/directory/convert.h"
#include "store/directory/open.h"
#include "tools/options.h"
#include "tools/tool.h"

#define CACHE_BYTES ((uint64_t)256 << 20)
#define TELL_US 2000000

static bool tell_progress(void *arg, const char *what, double share) {
    uint64_t *told_us = arg;
    if (timing_now_us() - *told_us >= TELL_US) {
        *told_us = timing_now_us();
        printf("%s: %.0f %% done\n", what, 100 * share);
    }
    return true;
}

enum tool_status tool_convert(int count, char **args) {
    char reason[STORE_REASON_BYTES];
    uint64_t told_us = timing_now_us();
    if (options_read((const struct option_row[]){{0}}, 2, count, args) != 2) {
        return TOOL_USAGE;
    }
    struct store_conf conf = {
        .dir = args[0], .cache_bytes = CACHE_BYTES, .watch = {tell_progress, &told_us}};
    conf.engine = store_engine_named(args[1]);
    if (conf.engine == STORE_ENGINES) {
        fprintf(stderr, "redynamo-tools: the engine must be blocks or sqlite\n");
        return TOOL_USAGE;
    }
    hash_random_bytes(&conf.secret, sizeof conf.secret);
    enum store_engine before = store_engine_in(conf.dir, STORE_ENGINE_BLOCKS);
    if (store_convert(&conf, stdout, reason) != RD_OK) {
        bool is_as_before = store_engine_in(conf.dir, STORE_ENGINE_BLOCKS) == before;
        fprintf(stderr, "redynamo-tools: %s.%s\n", reason,
                is_as_before ? " Nothing was converted." : "");
        return TOOL_FAILED;
    }
    printf("%s %s the engine %s. Set \"storage-engine %s\" in the node's configuration.\n",
           conf.dir, before == conf.engine ? "already has" : "now has", args[1], args[1]);
    return TOOL_DONE;
}
