/* Asks all members to end their scripts. See script_kill.h, and owners.h for the terms. */
#include "replication/owner/script_kill.h"

#include <stdlib.h>

#include "replication/owner/execution/long_command.h"

struct script_kill {
    struct script_kill *next;
    struct requester from;
    uint64_t serial;
    uint64_t asked_us; /* monotonic */
    uint32_t ended_count, awaited_count;
    bool is_awaited[RING_MAX_MEMBERS];
};

static void finish(struct owners *owners, struct script_kill **link) {
    struct script_kill *request = *link;
    *link = request->next;
    if (request->ended_count == 0 && request->awaited_count > 0) {
        coordinator_turn_away(owners->co, &request->from, RD_EUNKNOWN,
                              "a node did not answer in time, and the others run no script");
    } else {
        struct client_reply *reply = coordinator_reply_new(owners->co, RD_OK);
        if (reply != NULL)
            reply->number = request->ended_count;
        coordinator_answer(owners->co, &request->from, reply);
    }
    free(request);
}

static void ask_members(struct owners *owners, struct script_kill *request) {
    const struct peers *peers = owners->co->peers;
    const struct owner_message message = {.kind = MESSAGE_KILL, .kill.serial = request->serial};
    for (uint16_t member = MEMBER_SELF + 1; member < peers->peer_count; member++) {
        if (!peers_healthy(peers, member))
            continue;
        request->is_awaited[member] = true;
        request->awaited_count++;
        outbox_send(&owners->outbox, member, &message);
    }
}

void script_kill_begin(struct owners *owners, uint64_t tag) {
    const struct requester from = {.tag = tag};
    struct script_kill *request = malloc(sizeof *request);
    if (request == NULL) {
        coordinator_turn_away(owners->co, &from, RD_ENOMEM, rd_err_text(RD_ENOMEM));
        return;
    }
    *request = (struct script_kill){.next = owners->script_kills,
                                    .from = from,
                                    .serial = ++owners->serial,
                                    .asked_us = owners_now_us(owners),
                                    .ended_count = long_command_kill_script(owners)};
    owners->script_kills = request;
    if (owners->co->birth->state == BIRTH_BORN)
        ask_members(owners, request);
    if (request->awaited_count == 0)
        finish(owners, &owners->script_kills);
}

void script_kill_on_message(struct owners *owners, uint16_t member,
                            const struct owner_message *message) {
    if (message->kind == MESSAGE_KILL) {
        const struct owner_message answer = {
            .kind = MESSAGE_KILLED,
            .kill = {message->kill.serial, long_command_kill_script(owners)}};
        outbox_send(&owners->outbox, member, &answer);
        return;
    }
    struct script_kill **link = &owners->script_kills;
    while (*link != NULL && (*link)->serial != message->kill.serial)
        link = &(*link)->next;
    struct script_kill *request = *link;
    if (request == NULL || !request->is_awaited[member])
        return;
    request->is_awaited[member] = false;
    request->ended_count += message->kill.has_ended != 0;
    if (--request->awaited_count == 0)
        finish(owners, link);
}

void script_kill_tick(struct owners *owners) {
    for (struct script_kill **link = &owners->script_kills; *link != NULL;) {
        if (owners_now_us(owners) - (*link)->asked_us >= owners_timeout_us(owners))
            finish(owners, link);
        else
            link = &(*link)->next;
    }
}

void script_kill_free_all(struct owners *owners) {
    while (owners->script_kills != NULL) {
        struct script_kill *request = owners->script_kills;
        owners->script_kills = request->next;
        free(request);
    }
}
