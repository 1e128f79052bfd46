/* What the replicas of a key hold; see tally.h. */
#include "replication/requests/read/tally.h"

#include "replication/values/object_elements.h"

void tally_begin(struct read_tally *tally, const struct client_request *client) {
    tally->by_digest = client->by_digest;
    if (client->goal != NULL) {
        (void)object_copy(client->goal, &tally->goal);
    }
}

bool tally_spans_regions(const struct coordinator *co) {
    return co->core->conf.has_regions && co->core->conf.homes.fewest_near == 0;
}

size_t tally_list(struct read_tally *tally, const struct coordinator *co,
                  const struct request *request, uint32_t copies, uint16_t *out,
                  size_t *home_count) {
    uint16_t near[RING_MAX_MEMBERS];
    const size_t near_count =
        placement_list(co->placement, request->partition, near, RING_MAX_MEMBERS);
    size_t count = coordinator_homes(co, request, out);
    size_t healthy = 0;
    tally->quorum_homes = (uint8_t)count;
    for (size_t i = 0; i < count; i++) {
        healthy += coordinator_healthy(co, out[i]);
    }
    uint16_t far[PREFLIST_MAX_N];
    const size_t far_count = copies == 0 || copies > healthy || tally_spans_regions(co)
                                 ? placement_far(co->placement, request->partition, far)
                                 : 0;
    for (size_t i = 0; i < far_count; i++) {
        if (!preflist_contains(out, count, far[i])) {
            out[count++] = far[i];
        }
    }
    *home_count = count;
    if (tally_spans_regions(co)) {
        tally->quorum_homes = (uint8_t)count;
    }
    for (size_t i = 0; i < near_count; i++) {
        if (!preflist_contains(out, *home_count, near[i])) {
            out[count++] = near[i];
        }
    }
    return count;
}

bool tally_count(struct read_tally *tally, const struct read_answer *answer, bool is_own,
                 struct holding *out) {
    *out = (struct holding){0};
    if (tally->by_digest && answer->withheld != 0) {
        out->digest = tally->withheld = answer->withheld;
    } else if (answer->err != RD_OK) {
        return answer->err == RD_ENOTFOUND;
    } else if (answer->same) {
        *out = tally->own;
    } else if (answer->object != NULL) {
        if (object_merge(&tally->merged, answer->object, NULL) != RD_OK) {
            return false;
        }
        out->digest = object_digest(answer->object);
        out->meets_goal =
            !object_is_empty(&tally->goal) && object_includes(answer->object, &tally->goal);
    }
    if (is_own) {
        tally->own = *out;
    }
    if (tally->first == 0) {
        tally->first = out->digest;
    }
    tally->is_mixed |= out->digest != 0 && out->digest != tally->first;
    return true;
}

uint64_t tally_digest(const struct read_tally *tally) {
    return tally->withheld != 0 ? tally->withheld : object_digest(&tally->merged);
}

void tally_give_goal(struct read_tally *tally, struct client_reply *reply) {
    if (tally->withheld == 0) {
        reply->object = tally->merged;
        tally->merged = (struct object){0};
    }
}

struct acknowledged tally_describe_write(const struct coordinator *co,
                                         const struct request *request,
                                         const struct client_request *client) {
    return (struct acknowledged){.w = client->w != 0 ? client->w : co->core->conf.w,
                                 .known_homes = client->wait.known_homes,
                                 .wrote_us = request->started_us -
                                             least(client->waits_us, request->started_us)};
}

/* The one replica of a write with W=1 has told this node so. */
void tally_note_silent(const struct coordinator *co, const struct acknowledged *write,
                       uint16_t member, bool is_home, struct silence *silence) {
    const struct peers *peers = co->peers;
    if (write->w == 1 && !silence->is_strict && member != MEMBER_SELF &&
        member < peers->peer_count && peers->peers[member].watch.heard_us < write->wrote_us) {
        return;
    }
    silence->homes += is_home;
    silence->others += !is_home;
}

/* So many home replicas have a strict write, even one from before the replica counts changed. */
static uint64_t count_strict_copies(const struct coordinator *co) {
    const struct replica_record *record = &co->birth->certificate.layout.record;
    return replica_record_is_open(record)
               ? least(record->old_n, replica_table_sum(&record->new_table)) / 2 + 1
               : node_conf_majority(&co->core->conf);
}

bool tally_is_certain(const struct coordinator *co, const struct acknowledged *write,
                      const struct silence *silence) {
    const uint64_t known =
        most(write->known_homes, silence->is_strict ? count_strict_copies(co) : 0);
    return silence->homes < least(known, silence->home_count) ||
           silence->homes + silence->others < least(write->w, silence->home_count);
}

void tally_free(struct read_tally *tally) {
    object_free(&tally->merged);
    object_free(&tally->goal);
}
