/* Takes from a stream what older servers cannot hold. See stream_extras.h. */
#include "tools/transfer/stream_extras.h"

#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_types.h"
#include "exec/types/stream/stream_text.h"
#include "replication/values/stream/stream_producers.h"
#include "tools/connection.h"
#include "tools/transfer/transfer.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

struct split {
    struct resp_slice name;
    struct elements stream; /* it also keeps the first error */
    struct buf *commands;
};

bool stream_extras_are_in(struct resp_slice payload) {
    return payload.len > 0 &&
           (payload.data[0] == RDB_STREAM_8_6 || payload.data[0] == RDB_STREAM_8_8);
}

static void put_command(struct split *split, size_t count, const struct resp_slice *words) {
    elements_note(&split->stream, connection_encode(split->commands, count, words));
}

static struct resp_slice id_word(char text[STREAM_ID_TEXT], struct stream_id id) {
    (void)stream_id_text(id, text);
    return resp_slice_text(text);
}

static void put_settings(struct split *split, struct idmp_settings settings) {
    char duration[TRANSFER_NUMBER_BYTES];
    char maxsize[TRANSFER_NUMBER_BYTES];
    const struct resp_slice words[] = {
        resp_slice_text("XCFGSET"),       split->name,
        resp_slice_text("IDMP-DURATION"), transfer_number(duration, settings.duration_s),
        resp_slice_text("IDMP-MAXSIZE"),  transfer_number(maxsize, settings.maxsize)};
    put_command(split, COUNT(words), words);
}

static void take_producers(struct split *split) {
    struct stream_producers producers;
    if (!producers_open(&split->stream, NULL, &producers))
        return;
    put_settings(split, producers.settings);
    const struct stream_span all = producers_records(&producers);
    for (uint32_t i = all.first; i < all.end; i++) {
        const struct idmp_record record = producers_record_at(&producers, i);
        char id[STREAM_ID_TEXT];
        const struct resp_slice words[] = {resp_slice_text("XIDMPRECORD"), split->name,
                                           record.producer, record.iid, id_word(id, record.id)};
        if (stream_find(&split->stream, record.id) != NULL)
            put_command(split, COUNT(words), words);
    }
    producers_remove(&split->stream);
}

static void take_released(struct split *split, const struct stream_group *group) {
    uint32_t count = 0;
    struct stream_pending *released = group_claimable(group, 0, &count);
    for (uint32_t i = 0; i < count; i++) {
        char id[STREAM_ID_TEXT];
        const struct resp_slice words[] = {resp_slice_text("XNACK"),
                                           split->name,
                                           group->name,
                                           resp_slice_text("FAIL"),
                                           resp_slice_text("IDS"),
                                           resp_slice_text("1"),
                                           id_word(id, released[i].id)};
        put_command(split, COUNT(words), words);
        released[i].release = 0;
        group_put_pending(group, &released[i]);
    }
}

enum rd_err stream_extras_split(struct resp_slice name, struct resp_slice payload,
                                struct buf *plain, struct buf *commands) {
    struct split split = {.name = name, .commands = commands};
    elements_init(&split.stream, KIND_STRING, 0);
    enum rd_err err = rdb_restore_elements(payload, TRANSFER_MOST_STRING_BYTES, &split.stream);
    if (err == RD_OK) {
        const struct stream_state state = stream_state(&split.stream);
        uint32_t count = 0;
        const struct stream_group *groups = group_list(&split.stream, &state, &count);
        for (uint32_t i = 0; i < count; i++)
            take_released(&split, &groups[i]);
        take_producers(&split);
        err = rdb_dump_elements(&split.stream, plain);
    }
    elements_free(&split.stream);
    return err;
}
