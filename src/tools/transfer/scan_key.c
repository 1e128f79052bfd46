/* A collection that is too large for DUMP; see scan_key.h. */
#include "tools/transfer/scan_key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/types/collections.h"
#include "exec/types/list/list_edit.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/value_kind.h"
#include "exec/types/zset/zset_range.h"
#include "tools/transfer/scan_key_private.h"
#include "tools/transfer/transfer.h"

#define FIRST_STEP 5000 /* elements */
#define TIMES_WORDS 4   /* of HPEXPIRETIME, before the fields */
#define NO_FIELD (-2)   /* in its reply */

/* A scan may give an element twice. */
static void add(struct scan *scan, struct resp_slice name, struct resp_slice value, int64_t ms) {
    if (ms != NO_FIELD && elements_find(&scan->elements, name) == NULL) {
        (void)elements_put(&scan->elements, name, value, ms > 0 ? (uint64_t)ms : 0);
    }
}

/* `found`: fields and values in turn. It lasts only until their expiries are asked for. */
static bool take_fields(struct scan *scan, const struct reply *found) {
    char number[24];
    size_t count = found->count / 2;
    struct resp_slice *words = calloc(TIMES_WORDS + 2 * count, sizeof *words);
    if (words == NULL) {
        return scan_fail(scan, rd_err_text(RD_ENOMEM));
    }
    struct resp_slice *fields = words + TIMES_WORDS;
    struct resp_slice *values = fields + count;
    snprintf(number, sizeof number, "%zu", count);
    words[0] = resp_slice_text("HPEXPIRETIME");
    words[1] = scan->name;
    words[2] = resp_slice_text("FIELDS");
    words[3] = resp_slice_text(number);
    for (size_t i = 0; i < count; i++) {
        fields[i] = scan_keep(scan, &found->items[2 * i]);
        values[i] = scan_keep(scan, &found->items[2 * i + 1]);
    }
    const struct reply *times = scan_ask(scan, TIMES_WORDS + count, words, count);
    for (size_t i = 0; times != NULL && i < count; i++) {
        add(scan, fields[i], values[i], times->items[i].integer);
    }
    free(words);
    return times != NULL;
}

/* `found`: members and scores in turn. */
static bool take_members(struct scan *scan, const struct reply *found) {
    for (size_t i = 0; i + 1 < found->count; i += 2) {
        double score;
        if (!collection_double(found->items[i + 1].text, &score)) {
            return scan_fail(scan, "the server sent a score that is no number");
        }
        zset_put(&scan->elements, scan_keep(scan, &found->items[i]), score);
    }
    return true;
}

static bool take_page(struct scan *scan) {
    const enum kind kind = scan->elements.kind;
    const char *command = kind == KIND_HASH ? "HSCAN" : kind == KIND_SET ? "SSCAN" : "ZSCAN";
    char step[TRANSFER_NUMBER_BYTES];
    const struct resp_slice words[] = {resp_slice_text(command), scan->name,
                                       resp_slice_text(scan->cursor), resp_slice_text("COUNT"),
                                       transfer_number(step, scan->step)};
    const struct reply *reply = scan_ask(scan, sizeof words / sizeof words[0], words, 2);
    if (reply == NULL) {
        return false;
    }
    const struct reply *found = &reply->items[1];
    snprintf(scan->cursor, sizeof scan->cursor, "%s", (const char *)reply->items[0].text.data);
    if (kind == KIND_HASH) {
        return found->count < 2 || take_fields(scan, found);
    }
    if (kind == KIND_ZSET) {
        return take_members(scan, found);
    }
    for (size_t i = 0; i < found->count; i++) {
        add(scan, scan_keep(scan, &found->items[i]), resp_slice_text(""), 0);
    }
    return true;
}

static bool take_pages(struct scan *scan) {
    for (bool more = true; more;) {
        char from[sizeof scan->cursor];
        memcpy(from, scan->cursor, sizeof from);
        if (take_page(scan)) {
            more = strcmp(scan->cursor, "0") != 0;
        } else if (scan_may_ask_for_less(scan)) {
            memcpy(scan->cursor, from, sizeof from);
        } else {
            return false;
        }
    }
    return true;
}

/* Each range begins with the last element of the one before. If that is another one, the indexes
 * have shifted. */
static bool take_ranges(struct scan *scan) {
    for (bool more = true; more;) {
        const uint32_t count = elements_count(&scan->elements), known = count > 0;
        char first[TRANSFER_NUMBER_BYTES], last[TRANSFER_NUMBER_BYTES];
        const struct resp_slice words[] = {resp_slice_text("LRANGE"), scan->name,
                                           transfer_number(first, count - known),
                                           transfer_number(last, count + scan->step - 1)};
        const struct reply *found =
            scan_ask(scan, sizeof words / sizeof words[0], words, ANY_COUNT);
        if (found == NULL && scan_may_ask_for_less(scan)) {
            continue;
        }
        if (found == NULL) {
            return false;
        }
        if (known && (found->count == 0 ||
                      resp_slice_compare(found->items->text,
                                         elements_at(&scan->elements, count - 1)->value) != 0)) {
            return scan_fail(scan, "it is a long list, and has changed while it was read");
        }
        for (size_t i = known; i < found->count; i++) {
            if (list_push(&scan->elements, false, scan_keep(scan, &found->items[i])) != RD_OK) {
                return scan_fail(scan, rd_err_text(RD_ENOMEM));
            }
        }
        more = found->count == known + scan->step;
    }
    return true;
}

bool scan_key(struct connection *connection, struct resp_slice name, struct buf *payload,
              char reason[SCAN_KEY_REASON_BYTES]) {
    struct scan scan = {.connection = connection, .name = name, .cursor = "0", .step = FIRST_STEP};
    const struct resp_slice words[] = {resp_slice_text("TYPE"), name};
    scan.reason = reason;
    connection_send(connection, 2, words);
    const struct reply *reply = connection_receive(connection);
    const char *type = reply == NULL ? "" : (const char *)reply->text.data;
    enum kind kind = KIND_HASH;
    while (kind <= KIND_STREAM &&
           (!kind_is_collection(kind) || strcmp(type, kind_name(kind)) != 0)) {
        kind++;
    }
    if (kind > KIND_STREAM) {
        return false;
    }
    elements_init(&scan.elements, kind, 0);
    bool is_read = kind == KIND_STREAM ? scan_stream(&scan)
                   : kind == KIND_LIST ? take_ranges(&scan)
                                       : take_pages(&scan);
    enum rd_err err = elements_error(&scan.elements);
    if (is_read && err == RD_OK && elements_count(&scan.elements) > 0) {
        err = rdb_dump_elements(&scan.elements, payload);
    }
    elements_free(&scan.elements);
    return is_read && (err == RD_OK || scan_fail(&scan, rd_err_text(err)));
}
