/* Keys that hold collections, in a few arrays: what commands on them are run against where there is
 * no cluster. What a command sees is filled from here for each, and what it changes is written
 * back the way a node does, name by name. */
#ifndef RD_TESTS_COLLECTION_KEYS_H
#define RD_TESTS_COLLECTION_KEYS_H

#include "base/buf.h"
#include "base/prng.h"
#include "replication/values/elements/elements.h"
#include "resp/words.h"

#define KEYS_MOST 64

struct kept_element {
    struct buf name, value;
    uint64_t expires_ms;
};

struct kept_key {
    struct buf name;
    bool string; /* it holds a string: any */
    enum kind kind;
    struct kept_element *elements;
    uint32_t count, cap;
};

struct collection_keys {
    struct kept_key keys[KEYS_MOST];
    uint32_t count;
    struct prng prng;
    uint64_t writes;
    uint64_t now_ms;
    uint32_t removed; /* names, by the last command */
    unsigned fail_at; /* the allocation of the next commands that fails; 0: none */
    bool failed;      /* it did, in the last one */
};

/* Runs a command as a node would, its reply, encoded, replacing what is in `reply`. SET, DEL and
 * FLUSHALL are played here. Errors: RD_ENOMEM, nothing has changed; RD_ENOTFOUND: there is no
 * such command. */
enum rd_err collection_keys_run(struct collection_keys *keys, const struct resp_slice *argv,
                                size_t argc, int proto, struct buf *reply);

/* What is under `name`, or NULL. */
const struct kept_key *collection_keys_find(const struct collection_keys *keys,
                                            struct resp_slice name);

/* True if the key has an element of that name. */
bool kept_key_has(const struct kept_key *key, struct resp_slice name);

void collection_keys_free(struct collection_keys *keys);

#endif
