/* The list of renamed commands. See renames.h.
 *
 * It has pairs of names, packed by client_reply_add_key, the latest first. A name is resolved by
 * undoing one rename after the other. */
#include "exec/table/renames.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "replication/core/client_op.h"

enum rd_err renames_add(struct buf *renames, struct resp_slice from, struct resp_slice to) {
    struct buf longer = {0};
    if (client_reply_add_key(&longer, from) != RD_OK ||
        client_reply_add_key(&longer, to) != RD_OK ||
        buf_append(&longer, buf_data(renames), buf_len(renames)) != RD_OK) {
        buf_free(&longer);
        return RD_ENOMEM;
    }
    buf_free(renames);
    *renames = longer;
    return RD_OK;
}

static bool is_same_name(struct resp_slice a, struct resp_slice b) {
    return a.len == b.len && strncasecmp((const char *)a.data, (const char *)b.data, a.len) == 0;
}

struct resp_slice renames_resolve(const struct buf *renames, struct resp_slice name) {
    struct resp_slice from;
    struct resp_slice to;
    size_t at = 0;
    while (name.len > 0 && client_reply_take_key(renames, &at, &from) == RD_OK &&
           client_reply_take_key(renames, &at, &to) == RD_OK) {
        if (is_same_name(name, to)) {
            name = from;
        } else if (is_same_name(name, from)) {
            name = resp_slice_text("");
        }
    }
    return name;
}

enum rd_err renames_apply(const struct buf *renames, const struct resp_slice **argv, size_t argc,
                          struct resp_slice **copy) {
    const struct resp_slice name = renames_resolve(renames, (*argv)[0]);
    if (name.data == (*argv)[0].data) {
        return RD_OK;
    }
    struct resp_slice *renamed = malloc(argc * sizeof *renamed);
    if (renamed == NULL) {
        return RD_ENOMEM;
    }
    memcpy(renamed, *argv, argc * sizeof *renamed);
    renamed[0] = name;
    *argv = *copy = renamed;
    return RD_OK;
}
