/* Counts of subscriptions. See listening.h. */
#include "server/clients/listening.h"

#include <utlist.h>

#include "server/driver.h"
#include "server/server.h"

void listening_ended(struct clients *clients) {
    struct listening *listening = &clients->listening;
    if (listening->waiters != NULL) {
        return; /* delivery.c looks again when they have begun */
    }
    if (listening->hearing == HEARING_ALL && listening->channels.listeners == 0) {
        listening->hearing = HEARING_NOTHING;
        driver_listen(clients->server->driver, false);
    }
    if (listening->changes == HEARING_ALL && clients->tracking == NULL) {
        listening->changes = HEARING_NOTHING;
        driver_notice(clients->server->driver, &(struct notice){.kind = NOTICE_UNTRACK});
    }
}

void listening_release(struct client *client) {
    if (client->awaited_change != 0) {
        DL_DELETE2(client->clients->listening.held, client, previous_held, next_held);
        client->awaited_change = 0;
    }
}

void listening_on_change(void *owner, const struct subscriber_count *count) {
    struct client *client = owner;
    struct listening *listening = &client->clients->listening;
    const struct notice notice = {
        .kind = NOTICE_SUBSCRIBERS, .count = count, .change = ++listening->changed};
    listening_release(client);
    client->awaited_change = notice.change;
    DL_APPEND2(listening->held, client, previous_held, next_held);
    driver_notice(client->clients->server->driver, &notice);
}

bool listening_is(const struct client *client) {
    return channels_of(&client->listener) > 0;
}

bool listening_only(const struct client *client) {
    return client->proto == 2 && listening_is(client);
}

size_t listening_count(const struct client *client, enum channel_kind kind) {
    const size_t *counts = client->listener.counts;
    return kind == CHANNEL_SHARD ? counts[CHANNEL_SHARD]
                                 : counts[CHANNEL_PLAIN] + counts[CHANNEL_PATTERN];
}

size_t listening_clients(const struct clients *clients) {
    return clients->listening.channels.listeners;
}
