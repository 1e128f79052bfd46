/* The store of the fake server (server_fake.h) has no rows to glance at, to back up or to count as
 * expiring, and only database 0. */
#include "replication/node/node.h"
#include "replication/node/node_catch_up.h"
#include "replication/node/node_cuts.h"
#include "replication/node/node_rounds.h"
#include "server/backup_times.h"
#include "server/driver.h"
#include "store/backup/change_stream.h"
#include "store/compression.h"

uint64_t store_above_in_slot(const struct store *store, uint16_t slot) {
    (void)store, (void)slot;
    return 0;
}

uint64_t store_slot_bytes(const struct store *store, uint16_t first_slot, uint16_t last_slot) {
    (void)store, (void)first_slot, (void)last_slot;
    return 0;
}

uint16_t store_next_leafy(const struct store *store, uint16_t first_slot, uint16_t last_slot) {
    (void)store, (void)first_slot;
    return (uint16_t)(last_slot + 1);
}

enum store_compression store_compression(const struct store *store) {
    (void)store;
    return STORE_COMPRESSION_NONE;
}

struct database_view node_database(const struct node *node, uint32_t database) {
    (void)node, (void)database;
    return (struct database_view){0};
}

bool node_covers_copy(struct node *node, struct instant now, uint64_t read_us) {
    (void)node;
    (void)now;
    (void)read_us;
    return false;
}

void node_count_expiring(struct node *node) {
    (void)node;
}

enum rd_err backup_stream_open(struct store *store, struct backup_stream **out,
                               struct resp_slice *leaves) {
    (void)store, (void)out, (void)leaves;
    return RD_ENOMEM;
}

enum rd_err backup_stream_next(struct backup_stream *stream, const uint8_t *leaf_set,
                               uint64_t requests, struct backup_portion *out) {
    (void)stream, (void)leaf_set, (void)requests, (void)out;
    return RD_ENOMEM;
}

enum rd_err backup_stream_compare(struct backup_stream *stream, uint64_t leaf,
                                  struct resp_slice sums, struct resp_slice *unchanged) {
    (void)stream, (void)leaf, (void)sums, (void)unchanged;
    return RD_ENOMEM;
}

enum rd_err backup_stream_recent(struct backup_stream *stream, unsigned runs, uint64_t place,
                                 uint64_t requests, struct backup_recent *out) {
    (void)stream, (void)runs, (void)place, (void)requests, (void)out;
    return RD_ENOMEM;
}

enum rd_err backup_stream_refine(struct backup_stream *stream, uint64_t width,
                                 struct resp_slice parts, uint64_t requests,
                                 struct backup_refined *out) {
    (void)stream, (void)width, (void)parts, (void)requests, (void)out;
    return RD_ENOMEM;
}

void backup_stream_request(struct backup_stream *stream, struct resp_slice names) {
    (void)stream, (void)names;
}

bool backup_stream_narrow(struct backup_stream *stream, uint16_t slot) {
    (void)stream, (void)slot;
    return false;
}

void backup_stream_close(struct backup_stream *stream) {
    (void)stream;
}

enum rd_err change_stream_open(struct store *store, struct change_stream **out) {
    (void)store, (void)out;
    return RD_ENOMEM;
}

enum rd_err change_stream_cut(struct change_stream *stream, struct change_cut *out) {
    (void)stream, (void)out;
    return RD_ENOMEM;
}

enum rd_err change_stream_read(struct change_stream *stream, struct resp_slice *out) {
    (void)stream, (void)out;
    return RD_ENOMEM;
}

void change_stream_close(struct change_stream *stream) {
    (void)stream;
}

enum catch_up_state node_catch_up(struct node *node, struct catch_up *catch_up) {
    (void)node, (void)catch_up;
    return CATCH_UP_NO_QUORUM;
}

uint64_t node_truncation(const struct node *node, uint32_t database) {
    (void)node, (void)database;
    return 0;
}

bool node_cuts_is_rebuilding(const struct node *node) {
    (void)node;
    return false;
}

void backup_times_load(struct backup_times *times, const char *dir) {
    (void)times, (void)dir;
}

void backup_times_note(struct backup_times *times, const char *dir, bool is_cut, uint64_t now_s) {
    (void)times, (void)dir, (void)is_cut, (void)now_s;
}

void backup_times_note_reach(struct backup_times *times, const struct history_reach *reach,
                             uint64_t client_id, uint64_t now_s) {
    (void)times, (void)reach, (void)client_id, (void)now_s;
}

enum rd_err node_cuts_note_ends(const struct node *node, struct buf *ends) {
    (void)node, (void)ends;
    return RD_OK;
}

bool node_cuts_are_stored(const struct node *node, const struct buf *ends) {
    (void)node, (void)ends;
    return true;
}

/* Every read is a request that the test answers. */
bool node_read_local(struct node *node, struct instant now, struct client_request *request,
                     struct client_glance *out) {
    (void)node, (void)now, (void)request, (void)out;
    return false;
}

bool node_open_leased(struct node *node, struct instant now, struct client_request *request,
                      struct object *out) {
    (void)node, (void)now, (void)request, (void)out;
    return false;
}

/* No read waits for a round. */
bool driver_await_round(struct driver *driver, const struct client_request *read) {
    (void)driver, (void)read;
    return false;
}

uint64_t node_next_round(const struct node *node) {
    (void)node;
    return 1;
}

uint64_t node_ended_rounds(const struct node *node) {
    (void)node;
    return 0;
}

struct tree_access node_tree_access(struct node *node, struct resp_slice key) {
    (void)node;
    (void)key;
    return TREE_ACCESS_ONE_LEAF;
}

bool node_own_digest(const struct node *node, struct resp_slice key, uint64_t *out) {
    (void)node;
    (void)key;
    *out = 0;
    return false;
}

bool node_open_collection(struct node *node, struct instant now, struct client_request *request,
                          struct object *out) {
    (void)node, (void)now, (void)request, (void)out;
    return false;
}

void node_note_use(struct node *node, uint64_t mono_us, struct resp_slice key) {
    (void)node, (void)mono_us, (void)key;
}

void node_note_read(struct node *node, struct instant now, struct resp_slice key) {
    (void)node;
    (void)now;
    (void)key;
}
