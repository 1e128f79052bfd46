/* See bulk_lanes.h, and owners.h for the terms. */
#include "replication/owner/common/bulk_lanes.h"

#include "replication/core/bulk_frame.h"
#include "replication/requests/common/coordinator.h"

static struct bulk_lane *find(const struct bulk_lanes *lanes, uint16_t member, uint16_t partition) {
    struct bulk_lane *lane = lanes->first;
    while (lane != NULL && (lane->member != member || lane->partition != partition)) {
        lane = lane->next;
    }
    return lane;
}

bool bulk_lanes_have(const struct bulk_lanes *lanes, uint16_t member, uint16_t partition) {
    return find(lanes, member, partition) != NULL;
}

bool bulk_lanes_lead_to(const struct bulk_lanes *lanes, uint16_t member) {
    const struct bulk_lane *lane = lanes->first;
    while (lane != NULL && lane->member != member) {
        lane = lane->next;
    }
    return lane != NULL;
}

/* Takes `messages`. NULL if they are, or without memory. */
static struct blob *encode(const struct coordinator *co, struct blob *messages) {
    struct blob *frame = NULL;
    if (messages != NULL) {
        (void)bulk_frame_encode(messages, co->core->agreed_us / 1000, &frame);
    }
    blob_unref(messages);
    return frame;
}

struct blob *bulk_lanes_frame(const struct coordinator *co, struct buf *messages, size_t from) {
    const size_t len = buf_len(messages) - from;
    struct blob *message = NULL;
    if (len < BULK_BYTES) {
        (void)blob_new(buf_data(messages) + from, len, &message);
        buf_truncate(messages, from);
    } else {
        (void)blob_adopt(messages->base, messages->head + from, len, &message);
        *messages = (struct buf){0};
    }
    return encode(co, message);
}

/* NULL without memory. */
static struct blob *empty_frame(const struct coordinator *co) {
    struct blob *nothing = NULL;
    (void)blob_alloc(0, &nothing);
    return encode(co, nothing);
}

/* NULL without memory. */
static struct bulk_lane *open_lane(struct bulk_lanes *lanes, uint16_t member, uint16_t partition) {
    struct bulk_lane *lane = find(lanes, member, partition);
    if (lane == NULL && (lane = malloc(sizeof *lane)) != NULL) {
        *lane = (struct bulk_lane){.next = lanes->first, .member = member, .partition = partition};
        lanes->first = lane;
    }
    return lane;
}

/* Each frame is followed by an empty one, which the lane keeps. The frame itself may be in other
 * lanes too, and should be freed as soon as it has left. */
void bulk_lanes_send(struct bulk_lanes *lanes, struct coordinator *co, uint16_t member,
                     uint16_t partition, struct blob *frame) {
    struct link *link = peers_link(co->peers, peers_link_to(co->peers, member));
    struct blob *last = link != NULL ? empty_frame(co) : NULL;
    struct bulk_lane *lane = last != NULL ? open_lane(lanes, member, partition) : NULL;
    if (lane == NULL) {
        blob_unref(last);
        return;
    }
    if (lane->last == NULL || frame->len >= BULK_BYTES) {
        lane->bytes = frame->len;
        lane->since_us = co->core->now.mono_us;
    }
    peers_send_over(co->peers, link, frame);
    peers_send_over(co->peers, link, last);
    coordinator_streams(co, member, frame->len);
    blob_unref(lane->last);
    lane->last = last;
    lane->link = link->id;
}

static void end_lane(struct bulk_lane **at) {
    struct bulk_lane *lane = *at;
    *at = lane->next;
    blob_unref(lane->last);
    free(lane);
}

void bulk_lanes_tidy(struct bulk_lanes *lanes, const struct coordinator *co) {
    for (struct bulk_lane **at = &lanes->first; *at != NULL;) {
        const struct bulk_lane *lane = *at;
        if (lane->last->refs == 1 || lane->link != peers_link_to(co->peers, lane->member)) {
            end_lane(at);
        } else {
            at = &(*at)->next;
        }
    }
}

void bulk_lanes_free(struct bulk_lanes *lanes) {
    while (lanes->first != NULL) {
        end_lane(&lanes->first);
    }
}
