/* Who is told that a key has elements. See awaited.h. */
#include "replication/requests/common/awaited.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>
#include <utlist.h>

#include "base/hash.h"
#include "replication/cluster/peers/peers.h"
#include "replication/core/core.h"
#include "replication/core/effects.h"
#include "replication/core/wire.h"

struct awaited_key {
    UT_hash_handle hh;
    struct awaiter *oldest;   /* list through `prev` and `next`: who waits longest comes first */
    struct awaited_push push; /* without `woken` */
    size_t len;
    uint8_t bytes[];
};

/* A member of which a client waits for the key, or which has been woken and owes an answer. */
struct awaiter {
    struct awaiter *prev, *next;
    struct awaiter *renewed_prev, *renewed_next;
    struct awaited_key *key;
    int64_t since_us; /* monotonic; before this machine's start, maybe */
    uint64_t renewed_us;
    uint64_t woken_us; /* if it owes an answer */
    uint16_t member;
    bool waits, owes_answer; /* at least one is true */
    bool asks_on;            /* see awaited_note_sequel */
};

void awaited_init(struct awaited *awaited, struct core *core, struct peers *peers) {
    *awaited = (struct awaited){.core = core, .peers = peers};
}

static struct awaited_key *find(const struct awaited *awaited, struct resp_slice key,
                                unsigned *hash) {
    struct awaited_key *found;
    /* not uthash's own: clients choose the keys */
    *hash = (unsigned)hash_xxh64(key.data, key.len, awaited->core->conf.hash_secret + 6);
    HASH_FIND_BYHASHVALUE(hh, awaited->keys, key.data, key.len, *hash, found);
    return found;
}

static size_t bytes_of(const struct awaited_key *key) {
    return sizeof(*key) + key->len;
}

static struct awaited_key *add_key(struct awaited *awaited, struct resp_slice name, unsigned hash) {
    struct awaited_key *key = calloc(1, sizeof(*key) + name.len);
    if (key == NULL)
        return NULL;
    key->len = name.len;
    if (name.len > 0)
        memcpy(key->bytes, name.data, name.len);
    HASH_ADD_KEYPTR_BYHASHVALUE(hh, awaited->keys, key->bytes, key->len, hash, key);
    awaited->bytes += bytes_of(key);
    return key;
}

static void remove_key(struct awaited *awaited, struct awaited_key *key) {
    assert(key->oldest == NULL && awaited->keys != NULL);
    awaited->bytes -= bytes_of(key);
    HASH_DEL(awaited->keys, key);
    free(key);
}

/* Strikes one off, and the key with the last one. */
static void strike_off(struct awaited *awaited, struct awaiter *awaiter) {
    struct awaited_key *key = awaiter->key;
    DL_DELETE(key->oldest, awaiter);
    DL_DELETE2(awaited->renewed, awaiter, renewed_prev, renewed_next);
    awaited->bytes -= sizeof(*awaiter);
    free(awaiter);
    if (key->oldest == NULL)
        remove_key(awaited, key);
}

void awaited_free(struct awaited *awaited) {
    while (awaited->renewed != NULL)
        strike_off(awaited, awaited->renewed);
    *awaited = (struct awaited){0};
}

static struct awaiter *find_member(const struct awaited_key *key, uint16_t member) {
    struct awaiter *at;
    DL_FOREACH(key->oldest, at) {
        if (at->member == member)
            return at;
    }
    return NULL;
}

static int compare_since(const struct awaiter *a, const struct awaiter *b) {
    return a->since_us < b->since_us ? -1 : a->since_us > b->since_us;
}

/* A fresh entry for `member`; NULL: there is no room. */
static struct awaiter *make_awaiter(struct awaited *awaited, struct awaited_key *key,
                                    struct resp_slice name, unsigned hash, uint16_t member) {
    size_t more = sizeof(struct awaiter) + (key == NULL ? sizeof(*key) + name.len : 0);
    bool full = more > AWAITED_MOST_BYTES || awaited->bytes > AWAITED_MOST_BYTES - more;
    struct awaiter *awaiter = full ? NULL : calloc(1, sizeof(*awaiter));
    if (awaiter != NULL && key == NULL)
        key = add_key(awaited, name, hash);
    if (awaiter == NULL || key == NULL) {
        free(awaiter);
        return NULL;
    }
    awaited->bytes += sizeof(*awaiter);
    awaiter->key = key;
    awaiter->member = member;
    return awaiter;
}

void awaited_add(struct awaited *awaited, struct resp_slice name, uint16_t member,
                 uint64_t waited_us) {
    uint64_t now_us = awaited->core->now.mono_us;
    int64_t since_us = (int64_t)now_us - (int64_t)(waited_us <= INT64_MAX ? waited_us : INT64_MAX);
    unsigned hash;
    struct awaited_key *key = find(awaited, name, &hash);
    struct awaiter *awaiter = key == NULL ? NULL : find_member(key, member);
    if (awaiter != NULL) {
        DL_DELETE(key->oldest, awaiter);
        DL_DELETE2(awaited->renewed, awaiter, renewed_prev, renewed_next);
    } else {
        awaiter = make_awaiter(awaited, key, name, hash, member);
    }
    if (awaiter == NULL)
        return;
    awaiter->waits = true;
    awaiter->since_us = since_us;
    awaiter->renewed_us = now_us;
    DL_INSERT_INORDER(awaiter->key->oldest, awaiter, compare_since);
    DL_APPEND2(awaited->renewed, awaiter, renewed_prev, renewed_next);
}

void awaited_heard(struct awaited *awaited, uint16_t member, struct resp_slice key) {
    struct blob *copy;
    if (blob_new(key.data, key.len, &copy) != RD_OK)
        return; /* the clients look for themselves, later */
    struct effect *effect = effects_push(awaited->core->effects, EFF_FILLED);
    effect->filled.member = member;
    effect->filled.key = copy;
}

/* Says whether the member can have heard it. */
static bool say(const struct awaited *awaited, uint16_t member, enum wire_kind kind,
                struct resp_slice key) {
    struct wire_msg msg = {.kind = kind};
    msg.awaited.key = key;
    return peers_say(awaited->peers, member, &msg);
}

void awaited_pass(struct awaited *awaited, uint16_t member, struct resp_slice key) {
    assert(member != MEMBER_SELF);
    (void)say(awaited, member, WIRE_PASS, key);
}

static bool tell(struct awaited *awaited, uint16_t member, struct resp_slice key) {
    if (member != MEMBER_SELF)
        return say(awaited, member, WIRE_FILLED, key);
    awaited_heard(awaited, member, key);
    return true;
}

/* False: it cannot be told, and has been struck off. */
static bool wake(struct awaited *awaited, struct awaiter *awaiter, struct resp_slice name) {
    if (!tell(awaited, awaiter->member, name)) {
        strike_off(awaited, awaiter);
        return false;
    }
    awaiter->waits = awaiter->asks_on = false;
    awaiter->owes_answer = true;
    awaiter->woken_us = awaited->core->now.mono_us;
    return true;
}

void awaited_wake(struct awaited *awaited, struct resp_slice name) {
    unsigned hash;
    const struct awaited_key *key = find(awaited, name, &hash);
    for (struct awaiter *at = key != NULL ? key->oldest : NULL, *next; at != NULL; at = next) {
        next = at->next;
        if (at->waits && wake(awaited, at, name))
            return;
    }
}

/* A member that is yet to answer will read the new entry too. */
void awaited_wake_all(struct awaited *awaited, struct resp_slice name) {
    unsigned hash;
    const struct awaited_key *key = find(awaited, name, &hash);
    for (struct awaiter *at = key != NULL ? key->oldest : NULL, *next; at != NULL; at = next) {
        next = at->next;
        if (at->waits)
            (void)wake(awaited, at, name);
        else
            at->woken_us = awaited->core->now.mono_us;
    }
}

void awaited_note_answer(struct awaited *awaited, struct resp_slice name, uint16_t member) {
    unsigned hash;
    const struct awaited_key *key = awaited_any(awaited) ? find(awaited, name, &hash) : NULL;
    struct awaiter *awaiter = key != NULL ? find_member(key, member) : NULL;
    if (awaiter != NULL && awaiter->waits)
        awaiter->owes_answer = false;
    else if (awaiter != NULL)
        strike_off(awaited, awaiter);
}

void awaited_note_sequel(struct awaited *awaited, struct resp_slice name, uint16_t member,
                         bool asks_on) {
    unsigned hash;
    const struct awaited_key *key = find(awaited, name, &hash);
    struct awaiter *awaiter = key != NULL ? find_member(key, member) : NULL;
    if (awaiter != NULL)
        awaiter->asks_on = asks_on;
}

void awaited_note_push(struct awaited *awaited, struct resp_slice name,
                       const struct awaited_push *push) {
    unsigned hash;
    struct awaited_key *key = find(awaited, name, &hash);
    if (key != NULL) {
        key->push = *push;
        key->push.at_us = awaited->core->now.mono_us;
    }
}

bool awaited_find_push(const struct awaited *awaited, struct resp_slice name,
                       struct awaited_push *out) {
    unsigned hash;
    const struct awaited_key *key = find(awaited, name, &hash);
    if (key == NULL)
        return false;
    *out = key->push;
    out->woken = MEMBER_NONE;
    uint64_t since_us = key->push.at_us; /* who was woken before that is not waited for again */
    for (const struct awaiter *at = key->oldest; at != NULL; at = at->next) {
        if ((at->owes_answer || at->asks_on) && at->woken_us >= since_us) {
            out->woken = at->member;
            since_us = at->woken_us;
        }
    }
    return true;
}

void awaited_tick(struct awaited *awaited) {
    uint64_t now_us = awaited->core->now.mono_us;
    while (awaited->renewed != NULL && now_us - awaited->renewed->renewed_us > AWAITED_KEEP_US)
        strike_off(awaited, awaited->renewed);
}

void awaited_check(const struct awaited *awaited) {
    size_t bytes = 0, listed = 0, found = 0;
    const struct awaiter *at;
    DL_FOREACH2(awaited->renewed, at, renewed_next) {
        listed++;
        assert(at->renewed_next == NULL || at->renewed_us <= at->renewed_next->renewed_us);
    }
    for (const struct awaited_key *key = awaited->keys; key != NULL; key = key->hh.next) {
        assert(key->oldest != NULL);
        bytes += bytes_of(key);
        DL_FOREACH(key->oldest, at) {
            assert(at->key == key && (at->next == NULL || at->since_us <= at->next->since_us));
            assert(at->waits || at->owes_answer);
            bytes += sizeof(*at);
            found++;
        }
    }
    assert(listed == found && bytes == awaited->bytes);
}
