/* The log of denials; see denials.h. */
#include "server/acl/denials.h"

#include <assert.h>
#include <stdlib.h>
#include <utlist.h>

#define SAME_MS 60000
#define SAME_AMONG 10   /* so many of the newest entries are looked at */
#define KEPT_BYTES 1024 /* of a name: a client chooses how long it is */

struct acl_denied {
    struct acl_denied *prev, *next;
    enum acl_reason reason;
    const char *context;
    struct buf object, user, client;
    uint64_t id, count, first_ms, last_ms;
};

static struct resp_slice cut(struct resp_slice name) {
    return (struct resp_slice){name.data, name.len < KEPT_BYTES ? name.len : KEPT_BYTES};
}

static void free_entry(struct acl_denied *entry) {
    buf_free(&entry->object);
    buf_free(&entry->user);
    buf_free(&entry->client);
    free(entry);
}

void acl_denials_keep(struct acl_denials *denials, size_t count) {
    struct acl_denied *last = denials->first == NULL ? NULL : denials->first->prev;
    for (; denials->count > count && last != NULL; denials->count--) {
        struct acl_denied *gone = last;
        assert((gone == denials->first) == (gone->prev == gone));
        last = gone == denials->first ? NULL : gone->prev;
        DL_DELETE(denials->first, gone);
        free_entry(gone);
    }
}

/* Takes the entry of the same denial out of the list. NULL: there is none. */
static struct acl_denied *take_same(struct acl_denials *denials, const struct acl_denial *denial) {
    struct acl_denied *entry = denials->first;
    for (size_t i = 0; i < SAME_AMONG && entry != NULL; i++, entry = entry->next) {
        if (entry->reason == denial->verdict.reason &&
            strcmp(entry->context, denial->context) == 0 &&
            denial->now_ms <= entry->last_ms + SAME_MS &&
            resp_slice_compare(resp_slice_of(&entry->object), cut(denial->verdict.object)) == 0 &&
            resp_slice_compare(resp_slice_of(&entry->user), cut(denial->user)) == 0) {
            DL_DELETE(denials->first, entry);
            denials->count--;
            return entry;
        }
    }
    return NULL;
}

static struct acl_denied *make_entry(struct acl_denials *denials, const struct acl_denial *denial) {
    const struct resp_slice object = cut(denial->verdict.object), user = cut(denial->user);
    struct acl_denied *entry = malloc(sizeof *entry);
    if (entry == NULL) {
        return NULL;
    }
    *entry = (struct acl_denied){.reason = denial->verdict.reason,
                                 .context = denial->context,
                                 .id = denials->next_id++,
                                 .first_ms = denial->now_ms};
    if (buf_append(&entry->object, object.data, object.len) != RD_OK ||
        buf_append(&entry->user, user.data, user.len) != RD_OK) {
        free_entry(entry);
        return NULL;
    }
    return entry;
}

void acl_denials_add(struct acl_denials *denials, const struct acl_denial *denial, size_t most) {
    denials->totals[denial->verdict.reason]++;
    struct acl_denied *entry = take_same(denials, denial);
    if (entry == NULL && (entry = make_entry(denials, denial)) == NULL) {
        return;
    }
    entry->count++;
    entry->last_ms = denial->now_ms;
    buf_truncate(&entry->client, 0);
    (void)buf_append(&entry->client, denial->client.data, denial->client.len);
    DL_PREPEND(denials->first, entry);
    denials->count++;
    acl_denials_keep(denials, most);
}

static void write_bytes(struct resp_writer *w, const char *name, const struct buf *value) {
    resp_write_text(w, name);
    resp_write_bulk(w, buf_data(value), buf_len(value));
}

void acl_denials_write(const struct acl_denials *denials, size_t count, uint64_t now_ms,
                       struct resp_writer *w) {
    static const char *const reasons[ACL_REASONS] = {"",     "command", "key",
                                                     "auth", "channel", "database"};
    const struct acl_denied *entry = denials->first;
    count = count < denials->count ? count : denials->count;
    resp_write_array(w, count);
    for (size_t i = 0; i < count; i++, entry = entry->next) {
        resp_write_map(w, 10);
        resp_write_figure(w, "count", entry->count);
        resp_write_text(w, "reason");
        resp_write_text(w, reasons[entry->reason]);
        resp_write_text(w, "context");
        resp_write_text(w, entry->context);
        write_bytes(w, "object", &entry->object);
        write_bytes(w, "username", &entry->user);
        resp_write_text(w, "age-seconds");
        resp_write_double(w,
                          now_ms > entry->last_ms ? (double)(now_ms - entry->last_ms) / 1000 : 0);
        write_bytes(w, "client-info", &entry->client);
        resp_write_figure(w, "entry-id", entry->id);
        resp_write_figure(w, "timestamp-created", entry->first_ms);
        resp_write_figure(w, "timestamp-last-updated", entry->last_ms);
    }
}
