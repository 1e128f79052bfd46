/* What changes after the birth of who belongs to the cluster and who holds which place (layout.h): said, heard, and stored with the certificate. */
#include "replication/cluster/bootstrap/birth_private.h"

#include <string.h>

static struct blob *make_frame(struct resp_slice changes, uint64_t hash, enum layout_wish wish) {
    struct wire_msg msg = {.kind = WIRE_LAYOUT};
    struct blob *frame = NULL;
    msg.layout.changes = changes;
    msg.layout.hash = hash;
    msg.layout.wanted = wish;
    return wire_encode(&msg, &frame) == RD_OK ? frame : NULL;
}

/* Says some of the places, and all members, over every link: whatever comes over it afterwards comes from a node that knows this. */
static void tell_all(struct birth *birth, const uint32_t *places, size_t count) {
    struct buf packed = {0};
    if (layout_pack_some(&birth->certificate.layout, places, count, birth_width(birth), &packed) ==
        RD_OK) {
        struct blob *frame = make_frame(resp_slice_of(&packed), 0, LAYOUT_NEWS);
        if (frame != NULL)
            peers_send_everywhere(birth->peers, frame);
        blob_unref(frame);
    }
    buf_free(&packed);
}

void birth_tell_layout(struct birth *birth, uint16_t member, enum layout_wish wish) {
    const struct layout *layout = &birth->certificate.layout;
    /* Nobody may take it for the same as theirs while this node's disk may say more. */
    const uint64_t hash = layout_has_promises(layout) ? ~layout->hash : layout->hash;
    struct buf packed = {0};
    if (layout_pack(layout, false, &packed) == RD_OK) {
        struct blob *frame = make_frame(resp_slice_of(&packed), hash, wish);
        if (frame != NULL)
            peers_send_over_each(birth->peers, member, frame);
        blob_unref(frame);
    }
    buf_free(&packed);
}

void birth_ask_layout(struct birth *birth, uint16_t member, uint64_t *next_us) {
    enum { AGAIN_US = 1000000 };
    if (*next_us > birth->core->now.mono_us || !peers_reachable(birth->peers, member))
        return;
    *next_us = birth->core->now.mono_us + AGAIN_US;
    birth_tell_layout(birth, member, LAYOUT_ECHO);
}

void birth_tell_places(struct birth *birth, uint16_t member, uint16_t first, uint16_t last) {
    const struct layout *layout = &birth->certificate.layout;
    uint32_t n = birth_width(birth);
    struct buf packed = {0};
    if (layout_pack_range(layout, first * n, (last - first + 1u) * n, &packed) == RD_OK) {
        struct blob *frame = make_frame(resp_slice_of(&packed), 0, LAYOUT_NEWS);
        if (frame != NULL)
            peers_send_over_each(birth->peers, member, frame);
        blob_unref(frame);
    }
    buf_free(&packed);
}

/* All who are named must be known, so that they can be met. Error: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err birth_learn_layout(struct birth *birth, const struct layout *layout) {
    enum rd_err err = RD_OK;
    uint16_t index;
    for (size_t i = 0; err == RD_OK && i < layout->member_count; i++)
        err = members_add(birth->members, &layout->members[i].id, &index);
    for (size_t i = 0; err == RD_OK && i < layout->holder_count; i++)
        err = members_add(birth->members, &layout->holders[i], &index);
    return err;
}

/* Sees whether this node itself is still one of them; `before`: what it was. One that had not got
 * anything yet when it was given up (transfer_status.c) begins anew. */
static void look_at_self(struct birth *birth, enum layout_status before) {
    if (birth->gone || !layout_is_gone(&birth->certificate.layout, &birth->core->self))
        return;
    birth->gone = birth->peers->retired = true;
    birth->peers->outdated = before == LAYOUT_JOINING;
    effects_log(birth->core->effects, LOG_NOTICE,
                before == LAYOUT_JOINING
                    ? "The cluster removed this node, which went offline before it had received "
                      "any data. It now rejoins by itself as a new node, with an empty dir"
                    : "This node has left the cluster: the other members have all its data, and it "
                      "no longer serves requests. To use this machine in the cluster again, start "
                      "it with an empty dir");
}

enum rd_err birth_raise(struct birth *birth, const struct node_id *id, enum layout_status status) {
    bool changed;
    enum rd_err err = layout_raise(&birth->certificate.layout, id, status, &changed);
    if (err == RD_OK)
        err = birth_learn_layout(birth, &birth->certificate.layout);
    if (err != RD_OK || !changed)
        return err;
    birth->seats++;
    birth_store(birth);
    tell_all(birth, NULL, 0);
    look_at_self(birth, LAYOUT_LEAVING);
    return RD_OK;
}

void birth_follow_record(struct birth *birth) {
    const struct replica_record *record = &birth->certificate.layout.record;
    struct node_conf *conf = &birth->core->conf;
    if (record->version == 0)
        return;
    conf->has_set_replicas = true;
    conf->n = replica_record_n(record);
    conf->has_regions = replica_table_has_regions(&record->new_table);
    memcpy(conf->first_region, record->first_region, sizeof(conf->first_region));
}

/* The record goes over all links before anything that rests on it. */
static void take_new_record(struct birth *birth) {
    static const char *const steps[] = {[REPLICAS_ANNOUNCED] = "is announced",
                                        [REPLICAS_MOVING] = "is moving partitions",
                                        [REPLICAS_DONE] = "is done"};
    const struct replica_record *record = &birth->certificate.layout.record;
    char text[REPLICA_TABLE_TEXT_BYTES];
    char warning[REPLICA_TABLE_WARNING_BYTES];
    birth_follow_record(birth);
    birth->seats++;
    birth_store(birth);
    tell_all(birth, NULL, 0);
    effects_log(birth->core->effects, LOG_NOTICE, "The change of replicas to %s %s",
                replica_table_show(&record->new_table, text), steps[record->step]);
    if (replica_record_is_open(record) &&
        replica_table_warn_of_loss(&record->old_table, &record->new_table, warning))
        effects_log(birth->core->effects, LOG_WARNING, "%s", warning);
}

enum rd_err birth_set_record(struct birth *birth, const struct replica_record *record) {
    const enum rd_err err =
        layout_set_record(&birth->certificate.layout, record, birth->core->conf.partitions);
    if (err == RD_OK)
        take_new_record(birth);
    return err;
}

void birth_say_left(struct birth *birth) {
    struct layout news = {0};
    struct buf packed = {0};
    bool changed;
    if (layout_raise(&news, &birth->core->self, LAYOUT_LEFT, &changed) == RD_OK &&
        layout_pack(&news, false, &packed) == RD_OK) {
        struct blob *frame = make_frame(resp_slice_of(&packed), 0, LAYOUT_ECHO);
        if (frame != NULL)
            peers_send_everywhere(birth->peers, frame);
        blob_unref(frame);
    }
    buf_free(&packed);
    layout_free(&news);
}

void birth_give(struct birth *birth, const uint32_t *places, size_t count) {
    for (size_t i = 0; i < count; i++)
        layout_give(&birth->certificate.layout, places[i]);
    birth->moves++;
    tell_all(birth, places, count);
}

enum rd_err birth_merge_layout(struct birth *birth, struct resp_slice changes) {
    struct layout *layout = &birth->certificate.layout;
    const struct node_conf *conf = &birth->core->conf;
    uint64_t hash = layout->hash, members = layout->member_hash;
    enum layout_status before = layout_status(layout, &birth->core->self);
    const uint64_t record = replica_record_hash(&layout->record);
    bool changed;
    enum rd_err err = layout_merge(layout, changes, conf->partitions, conf->n, &changed);
    if (layout->hash == hash)
        return err;
    if (birth_learn_layout(birth, layout) != RD_OK)
        err = RD_ENOMEM;
    if (layout->member_hash != members)
        birth->seats++;
    else
        birth->moves++;
    if (replica_record_hash(&layout->record) != record)
        take_new_record(birth);
    birth->news = true;
    look_at_self(birth, before);
    return err;
}

enum rd_err birth_on_layout(struct birth *birth, uint16_t member, const struct wire_msg *msg,
                            bool *same) {
    *same = false;
    if (birth->state != BIRTH_BORN)
        return RD_OK; /* BORN says it once more */
    const struct node_id sender = birth->members->items[member].id;
    const bool was_gone = layout_is_gone(&birth->certificate.layout, &sender);
    enum rd_err err = birth_merge_layout(birth, msg->layout.changes);
    if (!was_gone && layout_is_gone(&birth->certificate.layout, &sender))
        tell_all(birth, NULL, 0); /* it has left, and may stop before the others have heard it */
    *same = err == RD_OK && msg->layout.hash == birth->certificate.layout.hash;
    if (err == RD_OK &&
        (*same ? msg->layout.wanted == LAYOUT_ECHO : msg->layout.wanted != LAYOUT_NEWS))
        birth_tell_layout(birth, member, LAYOUT_NEWS);
    return err;
}

/* ---- the disk ------------------------------------------------------------------------------------- */

void birth_members_changed(struct birth *birth) {
    birth->news = birth->state == BIRTH_BORN;
}

bool birth_dirty(const struct birth *birth) {
    return birth->row != birth->row_flushed;
}
