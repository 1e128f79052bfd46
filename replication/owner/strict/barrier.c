/* Reads behind a barrier. See barrier.h, and owners.h for the terms. */
#include "replication/owner/strict/barrier.h"

#include <stdio.h>
#include <stdlib.h>

#include <utlist.h>

#include "replication/owner/common/duties.h"
#include "replication/owner/common/sender.h"
#include "replication/requests/requests.h"

enum barrier_step { AT_OWNER, SCANNING, DELETING };

struct barrier {
    struct barrier *prev, *next; /* in `barriers` or `passed_barriers` of struct owners */
    enum barrier_step step;
    uint64_t since_us; /* when the client asked */
    uint32_t database;
    uint32_t open; /* parts */
    bool may_have_deleted;
    struct client_request client; /* its key is that of `key`; its value is a reference */
    struct blob *key;             /* a reference; or NULL */
    struct client_reply outcome;  /* the first error, or else the page of a flush */
};

static void release(struct barrier *barrier) {
    blob_unref(barrier->key);
    blob_unref(barrier->client.value);
    client_reply_release(&barrier->outcome);
    free(barrier);
}

static void note_error(struct barrier *barrier, enum rd_err err) {
    if (barrier->outcome.err != RD_OK)
        return;
    barrier->outcome.err = err;
    snprintf(barrier->outcome.text, sizeof(barrier->outcome.text), "%s", rd_err_text(err));
}

/* NULL without memory. */
static struct owner_command *new_command(struct owners *owners, enum task task,
                                         struct resp_slice name) {
    struct blob *key = NULL;
    struct owner_command *command =
        blob_new(name.data, name.len, &key) == RD_OK ? duties_new_command(owners, key, task) : NULL;
    blob_unref(key);
    if (command != NULL)
        command->only_reads = task == TASK_BARRIER;
    return command;
}

static void send_command(struct owners *owners, struct barrier *barrier, enum task task,
                         struct resp_slice name) {
    struct owner_command *command = new_command(owners, task, name);
    if (command == NULL) {
        note_error(barrier, RD_ENOMEM);
        return;
    }
    command->sending.from = part_requester(PART_BARRIER, barrier);
    barrier->open++;
    sender_submit(owners, command);
}

/* Counts one subrequest as done. `open` starts at 1, so that it cannot reach 0 while they are being
 * sent. */
static void end_part(struct owners *owners, struct barrier *barrier) {
    if (--barrier->open > 0)
        return;
    DL_DELETE(owners->barriers, barrier);
    DL_APPEND(owners->passed_barriers, barrier);
}

void barrier_read(struct owners *owners, const struct client_request *client, uint32_t database) {
    const bool has_key = !client_op_spans_keys(client->op) && client->op != CLIENT_STRICT;
    uint8_t head[DATABASE_HEAD_BYTES];
    const struct resp_slice any_key = {head,
                                       database_write_key(database, resp_slice_text(""), head)};
    struct barrier *barrier =
        owners->open_count < owners->core->conf.max_requests ? calloc(1, sizeof(*barrier)) : NULL;
    if (barrier == NULL ||
        (client->key != NULL && blob_new(client->key, client->key_len, &barrier->key) != RD_OK)) {
        const enum rd_err err = barrier == NULL ? RD_EOVERLOADED : RD_ENOMEM;
        coordinator_turn_away(owners->co, &(struct requester){.tag = client->tag}, err,
                              rd_err_text(err));
        free(barrier);
        return;
    }
    barrier->since_us = owners_now_us(owners);
    barrier->database = database;
    barrier->client = *client;
    barrier->client.value = blob_ref(client->value);
    barrier->client.key = barrier->key != NULL ? barrier->key->bytes : NULL;
    barrier->client.r = node_conf_majority(&owners->core->conf);
    barrier->client.thorough = !client->monotonic; /* repairs a replica that lags */
    barrier->client.last_slot = (uint16_t)least(client->last_slot, strictness_slot(database));
    barrier->client.cursor =
        most(client->cursor, (uint64_t)strictness_slot(database) << CLIENT_CURSOR_SLOT_SHIFT);
    barrier->open = 1;
    DL_APPEND(owners->barriers, barrier);
    if (!RD_PLANTED(owners->core, READ_WITHOUT_A_BARRIER))
        send_command(owners, barrier, TASK_BARRIER,
                     has_key ? (struct resp_slice){client->key, client->key_len} : any_key);
    end_part(owners, barrier);
}

void barrier_on_part(struct owners *owners, struct barrier *barrier, struct client_reply *reply) {
    barrier->may_have_deleted |=
        barrier->step == DELETING && (reply == NULL || reply->err != RD_ENOQUORUM);
    if (reply == NULL) {
        note_error(barrier, RD_ENOMEM);
    } else if (barrier->outcome.err == RD_OK &&
               (reply->err != RD_OK || barrier->step == SCANNING)) {
        client_reply_release(&barrier->outcome);
        barrier->outcome = *reply;
        client_reply_init(reply);
    }
    end_part(owners, barrier);
}

static void scan_to_flush(struct owners *owners, struct barrier *barrier) {
    const struct requester from = part_requester(PART_BARRIER, barrier);
    struct client_request scan = barrier->client;
    scan.op = CLIENT_SCAN;
    scan.exact = true;
    barrier->step = SCANNING;
    barrier->open++;
    requests_start_for(owners->co, &from, &scan, owners_now_us(owners));
}

static void delete_page(struct owners *owners, struct barrier *barrier) {
    struct resp_slice key;
    barrier->step = DELETING;
    for (size_t at = 0; client_reply_next_key(&barrier->outcome.keys, &at, &key);)
        send_command(owners, barrier, TASK_PUT, key);
}

static void answer(struct owners *owners, struct barrier *barrier) {
    struct client_reply *reply = coordinator_reply_new(owners->co, RD_OK);
    if (barrier->client.op == CLIENT_STRICT && barrier->outcome.err != RD_OK) {
        barrier->outcome.err = RD_EUNKNOWN;
        snprintf(barrier->outcome.text, sizeof(barrier->outcome.text),
                 "the database is strict, but does not serve yet; send the command again");
    }
    if (barrier->may_have_deleted && barrier->outcome.err != RD_OK)
        barrier->outcome.err = RD_EUNKNOWN;
    if (reply != NULL) {
        *reply = barrier->outcome;
        client_reply_init(&barrier->outcome);
    }
    coordinator_answer(owners->co, &(struct requester){.tag = barrier->client.tag}, reply);
}

/* From when the time of the read counts. */
static uint64_t find_start_us(const struct owners *owners, const struct barrier *barrier) {
    const struct partition *partition =
        owners->partitions[partition_of_database(&owners->core->conf, barrier->database)];
    return most(barrier->since_us, partition != NULL ? partition->route.held_us : 0);
}

void barriers_advance(struct owners *owners) {
    while (owners->passed_barriers != NULL) {
        struct barrier *barrier = owners->passed_barriers;
        DL_DELETE(owners->passed_barriers, barrier);
        if (barrier->outcome.err != RD_OK || barrier->step == DELETING ||
            barrier->client.op == CLIENT_STRICT) {
            answer(owners, barrier);
            release(barrier);
        } else if (barrier->client.op != CLIENT_FLUSH) {
            requests_start_for(owners->co, &(struct requester){.tag = barrier->client.tag},
                               &barrier->client, find_start_us(owners, barrier));
            release(barrier);
        } else {
            DL_APPEND(owners->barriers, barrier);
            barrier->open = 1;
            if (barrier->step == AT_OWNER)
                scan_to_flush(owners, barrier);
            else
                delete_page(owners, barrier);
            end_part(owners, barrier);
        }
    }
}

void barriers_free(struct owners *owners) {
    struct barrier *barrier, *next;
    DL_CONCAT(owners->barriers, owners->passed_barriers);
    DL_FOREACH_SAFE(owners->barriers, barrier, next) {
        release(barrier);
    }
    owners->barriers = owners->passed_barriers = NULL;
}

static void send_own(struct owners *owners, struct vote *vote, uint64_t token) {
    uint8_t head[DATABASE_HEAD_BYTES];
    const size_t len = database_write_key(vote->database, resp_slice_text(""), head);
    struct owner_command *command =
        new_command(owners, TASK_BARRIER, (struct resp_slice){head, len});
    if (command == NULL)
        return;
    command->sending.from = part_requester(PART_OWN_BARRIER, vote);
    vote->sent_token = token;
    sender_submit(owners, command);
}

bool barriers_pass_own(struct owners *owners, uint64_t token) {
    bool have_all = true;
    for (struct vote *vote = owners->votes.all; vote != NULL; vote = vote->next) {
        const uint16_t partition = partition_in_ring(&owners->core->conf, vote->partition->number);
        if (vote->passed_token == token || !placement_is_home(owners->co->placement, partition))
            continue;
        have_all = false;
        if (vote->sent_token == 0)
            send_own(owners, vote, token);
    }
    return have_all;
}

void barrier_on_own(const struct requester *from, const struct client_reply *reply) {
    struct vote *vote = from->subject;
    if (reply != NULL && reply->err == RD_OK)
        vote->passed_token = vote->sent_token;
    vote->sent_token = 0;
}
