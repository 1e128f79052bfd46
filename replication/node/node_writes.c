/* What peers write: one object, or several that belong together (together.h). Those wait until the copies of all their keys are at hand, and are then
 * merged in one step, all or none. */
#include <assert.h>
#include <stdlib.h>

#include <utlist.h>

#include "replication/core/lent.h"
#include "replication/core/question.h"
#include "replication/node/node_private.h"
#include "replication/requests/common/together.h"
#include "replication/requests/write/disk_space.h"
#include "replication/values/object_elements.h"
#include "replication/values/patch/object_patch.h"

/* So many frames that wait for their rows are a sign of a disk that hangs: see is_clogged. */
#define MOST_WAITING 16

/* Other requests count their rounds from 1. This one has no use for what its write has met. */
static bool is_far_write(const struct node *node, const struct asker *asker) {
    return asker->round == 0 && node_is_counted(asker->id) &&
           placement_is_far(&node->placement, asker->member);
}

void node_answer_write(struct node *node, const struct asker *asker, enum rd_err err,
                       uint32_t uncovered, const struct object *object, const struct version *met) {
    struct buf vector = {0};
    struct blob *bytes = NULL;
    struct wire_msg msg = {.kind = WIRE_WRITE_ANSWER};
    if (question_origin(asker->id) == QUESTION_MIRROR && err == RD_ELOADING &&
        transfer_fills_again(&node->transfer, asker->partition))
        err = RD_OK;
    if (question_origin(asker->id) == QUESTION_MIRROR && err == RD_OK &&
        !transfer_will_sync(&node->transfer, asker->partition)) {
        const struct synced_answer answer = {
            .kind = msg.kind, .member = asker->member, .id = asker->id};
        synced_answers_add(&node->synced_answers, &answer);
        return;
    }
    if (err == RD_OK && (uncovered == 0 || is_far_write(node, asker))) {
        acks_add(&node->acks, &node->peers, asker->member, asker->id, asker->round);
        return;
    }
    if (uncovered > 0 && object != NULL &&
        (object_encode_blob(object, &bytes) != RD_OK || version_encode(met, &vector) != RD_OK))
        err = RD_ENOMEM;
    msg.write_answer.id = asker->id;
    msg.write_answer.round = asker->round;
    msg.write_answer.err = err;
    msg.write_answer.uncovered = uncovered;
    if (err == RD_OK && bytes != NULL) {
        msg.write_answer.object = (struct resp_slice){bytes->bytes, bytes->len};
        msg.write_answer.met = resp_slice_of(&vector);
    }
    peers_say_around(&node->peers, asker->member, &msg, bytes);
    blob_unref(bytes);
    buf_free(&vector);
}

struct replica *node_copies(struct node *node, struct resp_slice key, bool fallback) {
    uint16_t slot = slot_of_key(node->core.conf.partitioner, key.data, key.len);
    uint16_t partition = slot_partition(slot, node->core.conf.partitions);
    bool home = placement_is_home(&node->placement, partition);
    return home || !placement_is_known(&node->placement) ||
                   (!fallback && transfer_is_ready(&node->transfer, partition))
               ? &node->replica
               : &node->hints.copies;
}

bool node_is_counted(uint64_t id) {
    return question_origin(id) == QUESTION_REQUEST;
}

bool node_refuse_unaware(struct node *node, struct link *link, const struct wire_msg *msg) {
    struct asker asker = {
        .kind = ASKER_PEER, .member = link->member, .id = msg->write.id, .round = msg->write.round};
    if (msg->kind != WIRE_WRITE || link->aware || !node_is_counted(msg->write.id) ||
        node->birth.certificate.successors.count == 0)
        return false;
    birth_tell_over(&node->birth, link, true);
    write_queue_refuse(&node->writes, &asker, RD_EREFUSED);
    return true;
}

/* True if this node has no copy of its own of what a WRITE is about: if it is to be kept for somebody, it is a hint. */
static bool keeps_hint(struct node *node, const struct wire_msg *msg) {
    return node_copies(node, msg->write.key, true) == &node->hints.copies;
}

/* True if this node has given its place away, and what it is sent does not follow any more (transfer.h): whoever sends it is far behind. */
static bool has_moved(struct node *node, const struct wire_msg *msg) {
    const struct mirror *mirror = &node->transfer.mirror;
    if (node->placement.wanted.preflist == NULL || msg->write.targets.len > 0)
        return false;
    uint16_t partition = node_conf_partition(&node->core.conf, msg->write.key);
    const bool is_home = placement_is_home(&node->placement, partition);
    if (mirror_is_broken(mirror, partition))
        return !is_home || mirror_is_closing(mirror, partition);
    return !is_home && mirror_to(mirror, partition) == MEMBER_NONE &&
           mirror_from(mirror, partition) == MEMBER_NONE;
}

/* The object that a WRITE is about. Errors: RD_EPROTO, RD_ENOMEM; RD_EAGAIN: it says what has
 * changed in another one than this node has at hand. */
static enum rd_err read_object(struct node *node, const struct wire_msg *msg, struct object *out) {
    struct object old;
    enum rd_err err;
    if (!object_patch_is_delta(msg->write.object)) {
        err = lent_decode(node->core.lent, msg->write.object, out);
        return err == RD_OK || err == RD_ENOMEM ? err : RD_EPROTO;
    }
    write_queue_run(&node->writes); /* the one before may be waiting there */
    if (!replica_at_hand(&node->replica, msg->write.key, &old))
        return RD_EAGAIN;
    const struct tree_access trees =
        object_has_nodes(&old) ? node_tree_access(node, msg->write.key) : TREE_ACCESS_ONE_LEAF;
    err = object_patch_apply_delta(&old, &trees, msg->write.object, out);
    object_free(&old);
    return err == RD_OK || err == RD_ENOMEM || err == RD_EAGAIN ? err : RD_EPROTO;
}

/* True if this node's disk is full, and the coordinator of a WRITE lets none through that adds
 * data (disk_space.h). */
static bool only_removes(const struct node *node, uint16_t member, const struct wire_msg *msg) {
    const struct core *core = &node->core;
    return core->disk_state == DISK_FULL && node_is_counted(msg->write.id) &&
           !placement_is_far(&node->placement, member) &&
           !disk_space_has_quorum(&node->co, node_conf_partition(&core->conf, msg->write.key), 0);
}

/* Takes a WRITE apart, but for its object. Errors: RD_EPROTO; RD_ECLUSTERDOWN, RD_EREFUSED: `asker`
 * is to be told, if it is a peer. */
static enum rd_err read_head(struct node *node, uint16_t member, const struct wire_msg *msg,
                             struct asker *asker, struct hint_owed *owed) {
    *asker = (struct asker){.kind = msg->write.id == 0 ? ASKER_NONE : ASKER_PEER,
                            .member = member,
                            .id = msg->write.id,
                            .round = msg->write.round,
                            .repair = question_origin(msg->write.id) == QUESTION_EXCHANGE,
                            .epoch = node->birth.epoch};
    *owed = (struct hint_owed){.must = msg->write.must == 1};
    assert(msg->kind == WIRE_WRITE);
    if (question_origin(asker->id) == QUESTION_MIRROR)
        asker->partition = node_conf_partition(&node->core.conf, msg->write.key);
    if (hint_unpack(msg->write.targets.data, msg->write.targets.len, owed) != RD_OK)
        return RD_EPROTO;
    if (node->birth.state != BIRTH_BORN)
        return RD_ECLUSTERDOWN;
    asker->removes = only_removes(node, member, msg);
    if (has_moved(node, msg)) {
        uint16_t partition = node_conf_partition(&node->core.conf, msg->write.key);
        node_tell_homes(node, member, partition, partition);
        return RD_EREFUSED;
    }
    for (uint8_t i = 0; i < owed->count && keeps_hint(node, msg); i++)
        if (node_has_left(node) || members_find(&node->members, &owed->targets[i]) == MEMBER_NONE)
            return RD_EREFUSED;
    return RD_OK;
}

/* The rest; `sent` is to be freed. Errors: RD_EPROTO; RD_EAGAIN, RD_ENOMEM: as of read_head. */
static enum rd_err read_sent(struct node *node, uint16_t member, const struct wire_msg *msg,
                             struct object *sent) {
    enum rd_err err = read_object(node, msg, sent);
    const struct resp_slice bytes = msg->write.object;
    coordinator_carries(&node->co, member,
                        err == RD_OK && object_patch_is_delta(bytes) ? object_bytes(sent)
                                                                     : bytes.len);
    return err;
}

/* Makes the object of a WRITE at once, and has it stored. Errors as read_sent; RD_EOVERLOADED. */
static enum rd_err take_object(struct node *node, const struct wire_msg *msg,
                               const struct asker *asker, const struct hint_owed *owed) {
    struct object sent;
    struct blob *key;
    enum rd_err err = read_sent(node, asker->member, msg, &sent);
    if (err != RD_OK)
        return err;
    if (owed->count == 0 || !keeps_hint(node, msg))
        return write_queue_add_peer(&node->writes, msg->write.key, msg->write.object, &sent, asker);
    err = blob_new(msg->write.key.data, msg->write.key.len, &key);
    if (err != RD_OK) {
        object_free(&sent);
        return err;
    }
    node->core.stats.hints_kept++;
    err = replica_keep(&node->hints.copies, key, &sent, owed, asker);
    blob_unref(key);
    return err;
}

enum rd_err node_on_write(struct node *node, uint16_t member, const struct wire_msg *msg) {
    struct asker asker;
    struct hint_owed owed;
    enum rd_err err = read_head(node, member, msg, &asker, &owed);
    if (err == RD_OK)
        err = take_object(node, msg, &asker, &owed);
    if (question_origin(msg->write.id) == QUESTION_HINT)
        exchange_note_hint(&node->exchange);
    if (err != RD_OK && err != RD_EPROTO)
        write_queue_refuse(&node->writes, &asker, err);
    return err == RD_EPROTO ? err : RD_OK;
}

/* ---- writes that belong together ----------------------------------------------------------------- */

struct together_write {
    struct asker asker;
    struct object sent;
    struct hint_owed owed;
    struct blob *key; /* a reference */
    struct replica_join join;
};

struct together_writes {
    struct together_writes *prev, *next; /* the oldest first */
    uint64_t name;
    uint64_t since_us;
    bool hints;       /* they are kept for others */
    uint32_t awaited; /* so many of their keys lack nodes, or writes of other replicas */
    size_t count;
    struct together_write items[];
};

static void writes_free(struct together_writes *writes) {
    for (size_t i = 0; i < writes->count; i++) {
        object_free(&writes->items[i].sent);
        blob_unref(writes->items[i].key);
    }
    free(writes);
}

void node_together_free(struct node *node) {
    struct together_writes *at, *next;
    DL_FOREACH_SAFE(node->together, at, next)
    writes_free(at);
    node->together = NULL;
}

/* Answers those from `first` on, whom the replica does not answer. */
static void refuse(struct node *node, const struct together_writes *writes, size_t first,
                   enum rd_err err) {
    assert(err != RD_OK && first <= writes->count);
    for (size_t i = first; i < writes->count; i++)
        write_queue_refuse(&node->writes, &writes->items[i].asker, err);
}

static void merge_all(struct node *node, struct together_writes *writes,
                      struct replica_entry **entries) {
    struct replica *to = writes->hints ? &node->hints.copies : &node->replica;
    enum rd_err err = RD_OK;
    size_t i = 0;
    for (; i < writes->count && err == RD_OK; i++) {
        struct together_write *write = &writes->items[i];
        err = replica_merge_loaded(to, entries[i], &write->sent,
                                   writes->hints ? &write->owed : NULL, &write->asker);
        node->core.stats.hints_kept += writes->hints && err == RD_OK;
    }
    if (err == RD_OK) {
        replica_bind(to, entries, writes->count);
        return;
    }
    assert(i > 0 && i <= writes->count);
    refuse(node, writes, i - 1, err);
    for (; i > 0; i--)
        replica_take_back(to, entries[i - 1], err);
}

/* Tries the joins of collections with nodes, so that none of them has to wait when all are merged.
 * Errors: RD_EAGAIN: some are awaited; or of replica_join. */
static enum rd_err try_joins(struct node *node, struct together_writes *writes,
                             struct replica_entry **entries) {
    struct replica *to = writes->hints ? &node->hints.copies : &node->replica;
    const struct asker asker = {.kind = ASKER_TOGETHER, .id = writes->name};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < writes->count && err == RD_OK; i++) {
        struct together_write *write = &writes->items[i];
        const struct object *held = replica_held(entries[i]);
        struct replica_joined joined;
        if (!object_has_nodes(held) && !object_has_nodes(&write->sent) &&
            !object_is_delta(&write->sent))
            continue;
        err = replica_join(to, entries[i], held, &write->sent, &write->join, &joined);
        if (err == RD_OK)
            object_free(&joined.object);
        if (err == RD_EAGAIN && (err = replica_await(to, entries[i], &asker)) == RD_OK)
            writes->awaited++;
    }
    return err == RD_OK && writes->awaited > 0 ? RD_EAGAIN : err;
}

/* Error: RD_ENOMEM. */
static enum rd_err ask_for_copies(struct node *node, const struct together_writes *writes) {
    const struct asker asker = {.kind = ASKER_TOGETHER, .id = writes->name};
    struct blob **keys = malloc(writes->count * sizeof(struct blob *));
    if (keys == NULL)
        return RD_ENOMEM;
    for (size_t i = 0; i < writes->count; i++)
        keys[i] = writes->items[i].key;
    const enum rd_err err = replica_gather(writes->hints ? &node->hints.copies : &node->replica,
                                           keys, writes->count, &asker);
    free(keys);
    return err;
}

static bool is_overdue(const struct node *node, const struct together_writes *writes) {
    return node->core.now.mono_us - writes->since_us >
           2 * core_timeout_us(&node->core, writes->since_us);
}

void node_together_gathered(struct node *node, const struct replica_answer *answer) {
    struct together_writes *writes;
    enum rd_err err = answer->err;
    assert(answer->asker.kind == ASKER_TOGETHER);
    DL_SEARCH_SCALAR(node->together, writes, name, answer->asker.id);
    if (writes == NULL)
        return;
    if (answer->step != REPLICA_GATHERED) {
        if (--writes->awaited > 0)
            return;
        err = is_overdue(node, writes) ? RD_ELOADING : ask_for_copies(node, writes);
        if (err == RD_OK)
            return;
    } else if (err == RD_OK && (err = try_joins(node, writes, answer->entries)) == RD_EAGAIN) {
        return;
    }
    DL_DELETE(node->together, writes);
    if (err != RD_OK)
        refuse(node, writes, 0, err);
    else
        merge_all(node, writes, answer->entries);
    writes_free(writes);
}

static enum rd_err read_all(struct node *node, uint16_t member, const struct wire_msg *list,
                            struct together_writes *writes) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < writes->count && err != RD_EPROTO; i++) {
        struct together_write *write = &writes->items[i];
        enum rd_err one = read_head(node, member, &list[i], &write->asker, &write->owed);
        bool hint = write->owed.count > 0 && keeps_hint(node, &list[i]);
        if (one == RD_OK)
            one = read_sent(node, member, &list[i], &write->sent);
        writes->hints = i == 0 ? hint : writes->hints;
        if (one == RD_OK && hint != writes->hints)
            one = RD_EPROTO; /* all are of one slot */
        if (one == RD_OK)
            one = blob_new(list[i].write.key.data, list[i].write.key.len, &write->key);
        write->join = replica_join_of(&write->asker);
        if (err == RD_OK || one == RD_EPROTO)
            err = one; /* those behind it are read all the same: they get an answer, too */
    }
    return err;
}

/* Takes `writes` over, and asks for the copies of their keys. Error: RD_ENOMEM, and they are still
 * the caller's. */
static enum rd_err gather(struct node *node, struct together_writes *writes) {
    writes->name = ++node->together_name;
    writes->since_us = node->core.now.mono_us;
    const enum rd_err err = ask_for_copies(node, writes);
    if (err == RD_OK)
        DL_APPEND(node->together, writes);
    return err;
}

static bool has_room_to_wait(const struct node *node) {
    unsigned count = 0;
    for (const struct together_writes *at = node->together; at != NULL; at = at->next)
        if (++count == MOST_WAITING)
            return false;
    return true;
}

/* True if many frames wait, and the sender of the first has given up long ago. A busy disk gets any
 * number of them, but one that hangs must not fill the memory, or slow down every step. */
static bool is_clogged(const struct node *node) {
    return !has_room_to_wait(node) && is_overdue(node, node->together);
}

static enum rd_err take_together(struct node *node, uint16_t member, const struct wire_msg *list,
                                 size_t count) {
    struct together_writes *writes = calloc(1, sizeof(*writes) + count * sizeof(writes->items[0]));
    enum rd_err err = writes == NULL ? RD_ENOMEM : RD_OK;
    if (err == RD_OK) {
        writes->count = count;
        err = read_all(node, member, list, writes);
    }
    if (err == RD_OK)
        err = is_clogged(node) ? RD_EIO : gather(node, writes);
    if (err == RD_OK)
        return RD_OK;
    if (writes != NULL) {
        if (err != RD_EPROTO)
            refuse(node, writes, 0, err);
        writes_free(writes);
    }
    return err == RD_EPROTO ? err : RD_OK;
}

enum rd_err node_on_together(struct node *node, struct link *link, const struct wire_msg *msg) {
    struct wire_msg *list;
    size_t count;
    bool refused = false;
    enum rd_err err = together_split(msg->together.frames, &list, &count);
    if (err != RD_OK)
        return err;
    for (size_t i = 0; i < count; i++)
        refused |= node_refuse_unaware(node, link, &list[i]);
    if (!refused)
        err = take_together(node, link->member, list, count);
    free(list);
    return err;
}
