/* Both sides of a pull. See pulls.h. */
#include "replication/replica/joins/pulls.h"

#include <utlist.h>

#include "replication/cluster/placement.h"
#include "replication/core/pacing/budget.h"
#include "replication/values/object_elements.h"

#define PIECE_BYTES (256u << 10)
#define MOST_PIECE_SCALE 4 /* a far peer gets larger pieces, but joins one in its event loop */
#define PIECE_ENTRIES 4    /* of a piece with the simulator's short leaves, about */
#define ENTRY_BYTES 50     /* of one of these */
#define PIECE_WORK_US 2000 /* about what it takes to join one */
#define MOST_RUNNING 256
#define MOST_SERVING 1024

enum pull_state { PULL_HELD_BACK, PULL_ASKING, PULL_STORING };

struct pull {
    struct pull *prev, *next;
    uint64_t id;                 /* of the piece under way */
    struct replica_entry *entry; /* pinned */
    struct pull_source source;
    enum pull_state state;
    uint64_t asked_us;
    struct buf position; /* of the next piece */
};

struct pull_request {
    struct pull_request *prev, *next;
    uint64_t id; /* for the replica */
    uint16_t member;
    uint64_t their_id;
    struct replica *replica;
    size_t clock_len;
    struct buf bytes; /* the clock, and behind it the position */
};

static struct core *core_of(const struct pulls *pulls) {
    return pulls->cluster.core;
}

/* Not those of the last process, whose answers may still come. */
static uint64_t next_id(struct pulls *pulls) {
    return (core_of(pulls)->process >> 2) + ++pulls->last_id;
}

static bool say(struct pulls *pulls, uint16_t member, const struct wire_msg *msg) {
    if (member == MEMBER_SELF)
        return pulls_on_frame(pulls, member, msg) == RD_OK;
    return peers_say(pulls->cluster.peers, member, msg);
}

/* ---- the side that asks ---------------------------------------------------------------------- */

static void free_pull(struct pulls *pulls, struct pull *pull) {
    DL_DELETE(pulls->running, pull);
    pulls->running_count--;
    replica_unpin(pulls->own, pull->entry);
    buf_free(&pull->position);
    free(pull);
}

static void end_pull(struct pulls *pulls, struct pull *pull, bool is_complete) {
    replica_on_pulled(pulls->own, pull->entry, is_complete);
    free_pull(pulls, pull);
}

/* False: it cannot be asked. */
static bool ask(struct pulls *pulls, struct pull *pull) {
    struct core *core = core_of(pulls);
    struct collection *copy = NULL;
    pull->state = PULL_HELD_BACK;
    if (pull->source.is_background && !budget_open(core->budget, core->now.mono_us))
        return true;
    if (!replica_is_loaded(pull->entry) ||
        object_collection(replica_held(pull->entry), &copy) != RD_OK)
        return false;
    struct wire_msg msg = {.kind = WIRE_PULL};
    msg.pull.id = pull->id = next_id(pulls);
    msg.pull.key = replica_name(pull->entry).key;
    msg.pull.hint = pull->source.is_hint;
    msg.pull.position = resp_slice_of(&pull->position);
    if (!pull->source.wants_all && copy->form == COLLECTION_COPY)
        msg.pull.clock = copy->encoded_clock;
    pull->state = PULL_ASKING;
    pull->asked_us = core->now.mono_us;
    const bool is_asked = say(pulls, pull->source.member, &msg);
    collection_unref(copy);
    return is_asked;
}

static size_t list_homes(const struct pull_port *port, struct row_name row, uint16_t sender,
                         uint16_t *out) {
    const struct pulls *pulls = (const struct pulls *)port;
    const struct cluster *cluster = &pulls->cluster;
    const uint16_t partition = slot_partition(row.slot, cluster->core->conf.partitions);
    const bool asks_all = placement_is_far(cluster->placement, sender) ||
                          strictness_has_key(&cluster->core->strictness, row.key);
    const size_t count = placement_quorum(cluster->placement, partition, asks_all, out);
    size_t kept = 0;
    for (size_t i = 0; i < count; i++)
        if (out[i] != MEMBER_SELF && peers_healthy(cluster->peers, out[i]))
            out[kept++] = out[i];
    return kept;
}

static bool begin(struct pull_port *port, struct replica_entry *entry,
                  const struct pull_source *source) {
    struct pulls *pulls = (struct pulls *)port;
    struct pull *pull = pulls->running_count < MOST_RUNNING ? malloc(sizeof *pull) : NULL;
    if (pull == NULL)
        return false;
    *pull = (struct pull){.entry = entry, .source = *source};
    replica_pin_again(entry);
    DL_APPEND(pulls->running, pull);
    pulls->running_count++;
    if (ask(pulls, pull))
        return true;
    free_pull(pulls, pull);
    return false;
}

static struct pull *find_pull(const struct pulls *pulls, uint64_t id, enum pull_state state) {
    struct pull *pull = NULL;
    DL_SEARCH_SCALAR(pulls->running, pull, id, id);
    return pull != NULL && pull->state == state ? pull : NULL;
}

/* Whoever waits for a pull goes on waiting while large pieces come. */
static void count_piece(struct pulls *pulls, const struct pull *pull, size_t bytes) {
    struct core *core = core_of(pulls);
    if (!pull->source.is_background) {
        if (bytes >= EXTENSION_LEAST_BYTES)
            extension_allow(&core->extension, core->now.mono_us, core_request_us(core));
        return;
    }
    budget_spend(core->budget, bytes);
    budget_work(core->budget, (uint32_t)(PIECE_WORK_US * least(bytes, PIECE_BYTES) / PIECE_BYTES));
    core->stats.antientropy_bytes += bytes;
    mirror_count(pulls->own->mirror,
                 slot_partition(replica_name(pull->entry).slot, core->conf.partitions),
                 pull->source.member, bytes);
}

static enum rd_err on_answer(struct pulls *pulls, uint16_t member, const struct wire_msg *msg) {
    struct pull *pull = find_pull(pulls, msg->pull_answer.id, PULL_ASKING);
    const struct resp_slice bytes = msg->pull_answer.object, next = msg->pull_answer.position;
    struct object piece = {0};
    if (pull == NULL || pull->source.member != member) {
        core_of(pulls)->stats.late_answers++;
        return RD_OK;
    }
    if (msg->pull_answer.err != RD_OK) {
        end_pull(pulls, pull, msg->pull_answer.err == RD_ENOTFOUND);
        return RD_OK;
    }
    enum rd_err err = object_decode(bytes.data, bytes.len, &piece);
    const bool is_malformed = err == RD_OK ? object_has_nodes(&piece) : err != RD_ENOMEM;
    buf_truncate(&pull->position, 0);
    count_piece(pulls, pull, bytes.len);
    pull->state = PULL_STORING;
    if (err == RD_OK && !is_malformed)
        err = buf_append(&pull->position, next.data, next.len);
    if (err == RD_OK && !is_malformed)
        err = replica_merge_piece(pulls->own, pull->entry, &piece,
                                  &(const struct asker){.kind = ASKER_PULL, .id = pull->id});
    object_free(&piece);
    if (err != RD_OK || is_malformed)
        end_pull(pulls, pull, false);
    return is_malformed ? RD_EPROTO : RD_OK;
}

static void on_stored(struct pulls *pulls, struct pull *pull, enum rd_err err) {
    if (err != RD_OK || buf_len(&pull->position) == 0)
        end_pull(pulls, pull, err == RD_OK);
    else if (!ask(pulls, pull))
        end_pull(pulls, pull, false);
}

/* ---- the source ------------------------------------------------------------------------------ */

static void free_request(struct pulls *pulls, struct pull_request *request) {
    DL_DELETE(pulls->serving, request);
    pulls->serving_count--;
    buf_free(&request->bytes);
    free(request);
}

static void refuse(struct pulls *pulls, uint16_t member, uint64_t id, enum rd_err err) {
    const struct wire_msg msg = {.kind = WIRE_PULL_ANSWER, .pull_answer = {.id = id, .err = err}};
    if (member != MEMBER_SELF) /* else the pull waits until its time is over */
        (void)say(pulls, member, &msg);
}

static enum rd_err on_request(struct pulls *pulls, uint16_t member, const struct wire_msg *msg) {
    struct pull_request *request =
        pulls->serving_count < MOST_SERVING ? malloc(sizeof *request) : NULL;
    struct blob *key = NULL;
    if (request == NULL) {
        refuse(pulls, member, msg->pull.id, RD_EOVERLOADED);
        return RD_OK;
    }
    *request = (struct pull_request){.id = next_id(pulls),
                                     .member = member,
                                     .their_id = msg->pull.id,
                                     .replica = msg->pull.hint == 1 ? pulls->kept : pulls->own,
                                     .clock_len = msg->pull.clock.len};
    DL_APPEND(pulls->serving, request);
    pulls->serving_count++;
    const struct asker asker = {.kind = ASKER_PULL, .id = request->id};
    if (buf_append(&request->bytes, msg->pull.clock.data, msg->pull.clock.len) != RD_OK ||
        buf_append(&request->bytes, msg->pull.position.data, msg->pull.position.len) != RD_OK ||
        blob_new(msg->pull.key.data, msg->pull.key.len, &key) != RD_OK ||
        replica_load(request->replica, key, &asker) != RD_OK) {
        refuse(pulls, member, msg->pull.id, RD_ENOMEM);
        free_request(pulls, request);
    }
    blob_unref(key);
    return RD_OK;
}

static enum rd_err make_piece(const struct pulls *pulls, const struct pull_request *request,
                              struct replica_entry *entry, struct blob **out, struct buf *next) {
    const struct tree_access access = replica_tree_access(request->replica, entry);
    const struct resp_slice both = resp_slice_of(&request->bytes);
    const size_t scale = (size_t)least(
        distance_scale(peers_far_us(pulls->cluster.peers, request->member)), MOST_PIECE_SCALE);
    struct collection_query query = {.enough_bytes = core_of(pulls)->conf.tree_node_entries != 0
                                                         ? PIECE_ENTRIES * ENTRY_BYTES
                                                         : PIECE_BYTES * scale};
    struct object piece = {0};
    if (both.len > 0) {
        query.clock = (struct resp_slice){both.data, request->clock_len};
        query.position =
            (struct resp_slice){both.data + request->clock_len, both.len - request->clock_len};
    }
    enum rd_err err = object_diff(replica_held(entry), &query, &access, &piece, next);
    if (err == RD_OK)
        err = object_encode_blob(&piece, out);
    object_free(&piece);
    return err;
}

static void serve(struct pulls *pulls, struct pull_request *request,
                  const struct replica_answer *answer) {
    struct wire_msg msg = {.kind = WIRE_PULL_ANSWER, .pull_answer.id = request->their_id};
    struct blob *piece = NULL;
    struct buf next = {0};
    enum rd_err err = answer->err;
    if (err == RD_OK)
        err = replica_is_loaded(answer->entry)
                  ? make_piece(pulls, request, answer->entry, &piece, &next)
                  : RD_EIO;
    if (answer->err == RD_OK && replica_lacks_nodes(err) &&
        replica_await(request->replica, answer->entry, &answer->asker) == RD_OK) {
        buf_free(&next);
        return;
    }
    const uint16_t member = request->member;
    free_request(pulls, request);
    msg.pull_answer.err = err;
    if (err == RD_OK) {
        msg.pull_answer.object = (struct resp_slice){piece->bytes, piece->len};
        msg.pull_answer.position = resp_slice_of(&next);
    }
    struct peers *peers = pulls->cluster.peers;
    if (member != MEMBER_SELF && msg.pull_answer.object.len >= EXTENSION_LEAST_BYTES)
        watch_moves(&peers->failure, &peers->peers[member].watch); /* it is catching up */
    (void)say(pulls, member, &msg);
    blob_unref(piece);
    buf_free(&next);
}

/* ---- events ---------------------------------------------------------------------------------- */

enum rd_err pulls_on_frame(struct pulls *pulls, uint16_t member, const struct wire_msg *msg) {
    return msg->kind == WIRE_PULL ? on_request(pulls, member, msg) : on_answer(pulls, member, msg);
}

void pulls_on_replica_answer(struct pulls *pulls, const struct replica_answer *answer) {
    struct pull *pull = find_pull(pulls, answer->asker.id, PULL_STORING);
    struct pull_request *request = NULL;
    DL_SEARCH_SCALAR(pulls->serving, request, id, answer->asker.id);
    if (pull != NULL)
        on_stored(pulls, pull, answer->err);
    else if (request != NULL)
        serve(pulls, request, answer);
}

void pulls_lost(struct pulls *pulls, uint16_t member) {
    for (struct pull *pull = pulls->running, *next; pull != NULL; pull = next) {
        next = pull->next;
        if (pull->source.member == member && pull->state == PULL_ASKING)
            end_pull(pulls, pull, false);
    }
}

/* A key has one pull at a time, so one whose source hangs would hold up all that wait for it. */
static bool is_in_vain(const struct pulls *pulls, const struct pull *pull) {
    const struct core *core = core_of(pulls);
    const struct peers *peers = pulls->cluster.peers;
    const uint16_t member = pull->source.member;
    const bool is_suspect = member != MEMBER_SELF && !peers_healthy(peers, member) &&
                            !peers_awaits_proof(peers, member);
    return (is_suspect && !pull->source.is_background) ||
           core->now.mono_us - pull->asked_us > core_timeout_us(core, pull->asked_us);
}

void pulls_tick(struct pulls *pulls) {
    for (struct pull *pull = pulls->running, *next; pull != NULL; pull = next) {
        next = pull->next;
        if (pull->state == PULL_HELD_BACK ? !ask(pulls, pull)
                                          : pull->state == PULL_ASKING && is_in_vain(pulls, pull))
            end_pull(pulls, pull, false);
    }
}

static void hurry(struct pull_port *port, const struct replica_entry *entry, uint16_t sender) {
    struct pulls *pulls = (struct pulls *)port;
    const struct placement *placement = pulls->cluster.placement;
    struct pull *pull = NULL;
    DL_SEARCH_SCALAR(pulls->running, pull, entry, entry);
    if (pull == NULL)
        return;
    pull->source.is_background = false;
    if (placement_is_far(placement, pull->source.member) && !placement_is_far(placement, sender) &&
        !strictness_has_key(&core_of(pulls)->strictness, replica_name(entry).key))
        end_pull(pulls, pull, false);
}

void pulls_free(struct pulls *pulls) {
    while (pulls->running != NULL)
        free_pull(pulls, pulls->running);
    while (pulls->serving != NULL)
        free_request(pulls, pulls->serving);
}

void pulls_init(struct pulls *pulls, const struct cluster *cluster, struct replica *own,
                struct replica *kept) {
    *pulls = (struct pulls){
        .port = {list_homes, begin, hurry}, .cluster = *cluster, .own = own, .kept = kept};
}
