/* This node's copies of the libraries and of the mark of SCRIPT FLUSH; see script_copies.h. */
#include "server/commands/transactions/script_copies.h"

#include <stdlib.h>

#include "replication/values/elements/elements.h"
#include "server/clients/calls/call.h"
#include "server/commands/common/options.h"
#include "server/server.h"

static struct lease *lease_of_mark(struct call *call) {
    return &call_server(call)->script_copies->flush_mark;
}

static enum rd_err take_mark(struct call *call, const struct elements *fields) {
    (void)fields;
    /* Also at the first reading that succeeds: scripts are kept where one has failed. */
    script_cache_clear(&call_server(call)->script_cache);
    return RD_OK;
}

const struct leased script_flush_mark = {"flushed", lease_of_mark, take_mark, .optional = true};

static struct lease *lease_of_libraries(struct call *call) {
    return &call_server(call)->script_copies->libraries;
}

static enum rd_err take_libraries(struct call *call, const struct elements *fields) {
    struct library_set *copy = &call_server(call)->script_copies->library_set, fresh = {0};
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; err == RD_OK && i < elements_count(fields); i++) {
        err = library_set_add(&fresh, elements_at(fields, i)->value);
        err = err == RD_EREFUSED ? RD_OK : err; /* one bad record must not hide the others */
    }
    err = err != RD_OK ? err : elements_error(fields);
    err = err != RD_OK ? err : library_set_index(&fresh);
    if (err != RD_OK) {
        library_set_clear(&fresh);
        return err;
    }
    library_set_clear(copy);
    *copy = fresh;
    return RD_OK;
}

const struct leased script_libraries = {"libraries", lease_of_libraries, take_libraries,
                                        .optional = false};

const struct library_set *script_library_set(const struct call *call) {
    return &call_server(call)->script_copies->library_set;
}

enum rd_err script_copies_new(struct script_copies **out) {
    *out = calloc(1, sizeof **out);
    return *out == NULL ? RD_ENOMEM : RD_OK;
}

void script_copies_free(struct script_copies *copies) {
    if (copies != NULL) {
        library_set_clear(&copies->library_set);
        free(copies);
    }
}
