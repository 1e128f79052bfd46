/* The imports that are connected to this node; see imports.h. */
#include "server/clients/imports.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "exec/table/database_map.h"
#include "server/server.h"

#define ANY_DATABASE DATABASE_MOST
#define MOVE_DATABASE_AT 2

static struct import *find_entry(const struct client *client) {
    struct import *import = client->clients->imports;
    while (import != NULL && import->client != client) {
        import = import->next;
    }
    return import;
}

struct import *imports_enter(struct client *client) {
    struct import *import = find_entry(client);
    if (import != NULL) {
        return import;
    }
    import = calloc(1, sizeof *import);
    if (import != NULL) {
        import->client = client;
        import->next = client->clients->imports;
        client->clients->imports = import;
    }
    return import;
}

void imports_note_change(struct clients *clients) {
    uint64_t until_us = 0;
    for (const struct import *import = clients->imports; import != NULL; import = import->next) {
        until_us = import->until_us > until_us ? import->until_us : until_us;
    }
    clients->server->reserved_until_us = until_us;
}

void imports_leave(struct client *client) {
    for (struct import **at = &client->clients->imports; *at != NULL; at = &(*at)->next) {
        struct import *import = *at;
        if (import->client == client) {
            *at = import->next;
            free(import);
            imports_note_change(client->clients);
            return;
        }
    }
}

const char *imports_find_holder(const struct client *client, uint32_t database) {
    const struct import *own = find_entry(client);
    for (const struct import *import = client->clients->imports; import != NULL;
         import = import->next) {
        if (client->clients->now_us < import->until_us &&
            (database == ANY_DATABASE || import->reserved[database]) &&
            (own == NULL || strcmp(own->name, import->name) != 0)) {
            return import->name;
        }
    }
    return NULL;
}

/* The holder of a database that MOVE or COPY names. */
static const char *find_destination_holder(const struct call *call) {
    const bool is_move = strcmp(call->row->name, "move") == 0;
    const char *holder = NULL;
    for (size_t i = 1; i < call->argc && holder == NULL; i++) {
        const struct resp_slice word = call->argv[i];
        uint64_t number = 0;
        if ((is_move ? i == MOVE_DATABASE_AT : database_map_is_number(call->row, call->argv, i)) &&
            text_u64((const char *)word.data, word.len, &number) == RD_OK &&
            number < DATABASE_SCRIPTS) {
            holder = imports_find_holder(call->client,
                                         database_map_in(call->is_mapped, (uint32_t)number));
        }
    }
    return holder;
}

/* DATABASE_SCRIPTS for a command on functions. */
static uint32_t written_database(const struct call *call) {
    static const char functions[] = "function|";
    const struct client *client = call->client;
    if (call->row->value == NULL &&
        strncmp(call->row->name, functions, sizeof functions - 1) == 0) {
        return DATABASE_SCRIPTS;
    }
    return client->transaction.open ? client->transaction.database : call->database;
}

const char *imports_find_conflict(const struct call *call) {
    if (strcmp(call->row->name, "flushall") == 0) {
        return imports_find_holder(call->client, ANY_DATABASE);
    }
    const char *holder = imports_find_holder(call->client, written_database(call));
    return holder != NULL ? holder : find_destination_holder(call);
}

void imports_note_write(const struct call *call) {
    if (find_entry(call->client) == NULL) {
        call->clients->written_us[written_database(call)] = call->clients->now_us;
    }
}

uint64_t imports_last_write_us(const struct client *asker, uint32_t database) {
    const struct clients *clients = asker->clients;
    bool is_written = imports_find_holder(asker, database) != NULL;
    for (const struct client *client = clients->first; client != NULL; client = client->next) {
        const struct call *call = client->alone;
        is_written |= call != NULL && call->row != NULL && command_writes(call->row) &&
                      call->database == database && find_entry(client) == NULL;
    }
    return is_written ? clients->now_us : clients->written_us[database];
}

const char *imports_find_running(const struct clients *clients) {
    for (const struct import *import = clients->imports; import != NULL; import = import->next) {
        if (clients->now_us < import->client->active_us + IMPORT_LEASE_US) {
            return import->name;
        }
    }
    return "";
}
