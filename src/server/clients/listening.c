/* Counts of subscriptions. See listening.h. */
#include "server/clients/listening.h"

#include "server/clients/client.h"
#include "server/clients/client_list.h"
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
