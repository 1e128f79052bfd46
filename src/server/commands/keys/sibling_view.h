/* A sibling as DYNGET and DYNSIBLINGS show it. */
#ifndef RD_SERVER_COMMANDS_KEYS_SIBLING_VIEW_H
#define RD_SERVER_COMMANDS_KEYS_SIBLING_VIEW_H

#include "exec/types/keys/element_siblings.h"
#include "exec/types/stream/stream_text.h"
#include "replication/values/lifetime.h"
#include "resp/double_text.h"
#include "resp/writer.h"

struct sibling_view {
    const char *type;          /* as TYPE names it */
    struct resp_slice element; /* field, member or id; no data: a string, or an element of a list */
    struct resp_slice value;   /* of a set the member, of a sorted set the score. No data: it is
                                  gone, since it has expired long ago */
    uint64_t expires_ms;       /* 0: never */
    bool packs;                /* the value is what an entry of a stream has: sibling_view_write */
    char score[DOUBLE_TEXT_BYTES], id[STREAM_ID_TEXT];
};

/* Fills `*out`, which borrows from the sibling. False: it is a note of a stream, and no entry. */
bool sibling_view(const struct element_sibling *sibling, struct sibling_view *out);

/* Writes the value: nil if it is gone, of an entry an array of its fields and their values. */
void sibling_view_write(struct resp_writer *w, const struct sibling_view *view);

#endif
