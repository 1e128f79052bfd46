/* A set or hash that is too large for DUMP; see scan_key.h. */
#include "tools/scan_key.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/values/rdb_collection.h"

#define SCAN_COUNT "5000"
#define TIMES_WORDS 4 /* of HPEXPIRETIME, before the fields */
#define NO_FIELD (-2) /* in its reply */

struct scan {
    struct connection *connection;
    struct resp_slice name;
    struct elements elements;
    char cursor[64];
    char *reason;
};

static bool fail(struct scan *scan, const char *reason) {
    snprintf(scan->reason, SCAN_KEY_REASON_BYTES, "%s", reason);
    return false;
}

/* Returns the reply if it is an array of `items`; else NULL, with the reason. */
static const struct reply *ask(struct scan *scan, size_t count, const struct resp_slice *words,
                               size_t items) {
    connection_send(scan->connection, count, words);
    const struct reply *reply = connection_receive(scan->connection);
    if (reply == NULL || reply->count != items) {
        fail(scan, reply == NULL                ? connection_error(scan->connection)
                   : reply->type == REPLY_ERROR ? (const char *)reply->text.data
                                                : "the server sent a reply of the wrong type");
        return NULL;
    }
    return reply;
}

/* A scan may give an element twice. */
static void add(struct scan *scan, struct resp_slice name, struct resp_slice value, int64_t ms) {
    if (ms != NO_FIELD && elements_find(&scan->elements, name) == NULL) {
        (void)elements_add(&scan->elements, name, value, ms > 0 ? (uint64_t)ms : 0);
    }
}

static struct resp_slice keep(struct scan *scan, const struct reply *item) {
    return elements_keep(&scan->elements, item->text.data, item->text.len);
}

/* `found`: fields and values in turn. It lasts only until their expiries are asked for. */
static bool take_fields(struct scan *scan, const struct reply *found) {
    char number[24];
    size_t count = found->count / 2;
    struct resp_slice *words = calloc(TIMES_WORDS + 2 * count, sizeof *words);
    if (words == NULL) {
        return fail(scan, rd_err_text(RD_ENOMEM));
    }
    struct resp_slice *fields = words + TIMES_WORDS;
    struct resp_slice *values = fields + count;
    snprintf(number, sizeof number, "%zu", count);
    words[0] = resp_slice_text("HPEXPIRETIME");
    words[1] = scan->name;
    words[2] = resp_slice_text("FIELDS");
    words[3] = resp_slice_text(number);
    for (size_t i = 0; i < count; i++) {
        fields[i] = keep(scan, &found->items[2 * i]);
        values[i] = keep(scan, &found->items[2 * i + 1]);
    }
    const struct reply *times = ask(scan, TIMES_WORDS + count, words, count);
    for (size_t i = 0; times != NULL && i < count; i++) {
        add(scan, fields[i], values[i], times->items[i].integer);
    }
    free(words);
    return times != NULL;
}

static bool take_page(struct scan *scan) {
    bool is_hash = scan->elements.kind == KIND_HASH;
    const struct resp_slice words[] = {resp_slice_text(is_hash ? "HSCAN" : "SSCAN"), scan->name,
                                       resp_slice_text(scan->cursor), resp_slice_text("COUNT"),
                                       resp_slice_text(SCAN_COUNT)};
    const struct reply *reply = ask(scan, sizeof words / sizeof words[0], words, 2);
    if (reply == NULL) {
        return false;
    }
    const struct reply *found = &reply->items[1];
    snprintf(scan->cursor, sizeof scan->cursor, "%s", (const char *)reply->items[0].text.data);
    if (is_hash) {
        return found->count < 2 || take_fields(scan, found);
    }
    for (size_t i = 0; i < found->count; i++) {
        add(scan, keep(scan, &found->items[i]), resp_slice_text(""), 0);
    }
    return true;
}

bool scan_key(struct connection *connection, struct resp_slice name, struct buf *payload,
              char reason[SCAN_KEY_REASON_BYTES]) {
    struct scan scan = {.connection = connection, .name = name, .cursor = "0"};
    const struct resp_slice words[] = {resp_slice_text("TYPE"), name};
    scan.reason = reason;
    connection_send(connection, 2, words);
    const struct reply *reply = connection_receive(connection);
    const char *type = reply == NULL ? "" : (const char *)reply->text.data;
    if (strcmp(type, "set") != 0 && strcmp(type, "hash") != 0) {
        return false;
    }
    elements_init(&scan.elements, strcmp(type, "set") == 0 ? KIND_SET : KIND_HASH, 0);
    bool is_read = take_page(&scan);
    while (is_read && strcmp(scan.cursor, "0") != 0) {
        is_read = take_page(&scan);
    }
    enum rd_err err = elements_error(&scan.elements);
    if (is_read && err == RD_OK && elements_count(&scan.elements) > 0) {
        err = rdb_dump_elements(&scan.elements, payload);
    }
    elements_free(&scan.elements);
    return is_read && (err == RD_OK || fail(&scan, rd_err_text(err)));
}
