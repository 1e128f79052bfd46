/* The way back for elements. See give_back.h. */
#include "server/commands/keys/give_back.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "exec/table/transactions/popped_expiry.h"
#include "server/commands/common/cmd_value.h"

/* The next line, without its end, and *at behind it. False: there is none. */
static bool take_line(struct resp_slice reply, size_t *at, struct resp_slice *out) {
    const uint8_t *begin = reply.data + *at;
    const uint8_t *end = *at < reply.len ? memchr(begin, '\r', reply.len - *at) : NULL;
    if (end == NULL || end == begin) {
        return false;
    }
    *out = (struct resp_slice){begin, (size_t)(end - begin)};
    *at += out->len + 2;
    return true;
}

/* The next text or number, whatever array it is in. False: there is none. */
static bool take_word(struct resp_slice reply, size_t *at, struct resp_slice *out) {
    struct resp_slice line;
    int64_t len;
    do {
        if (!take_line(reply, at, &line)) {
            return false;
        }
    } while (line.data[0] == '*');
    *out = (struct resp_slice){line.data + 1, line.len - 1};
    if (line.data[0] != '$') {
        return line.data[0] == ',';
    }
    if (text_i64((const char *)out->data, out->len, &len) != RD_OK || len < 0 || *at > reply.len ||
        reply.len - *at < (uint64_t)len + 2) {
        return false;
    }
    *out = (struct resp_slice){reply.data + *at, (size_t)len};
    *at += out->len + 2;
    return true;
}

static void reverse(struct resp_slice *items, size_t count) {
    for (size_t i = 0; i < count / 2; i++) {
        struct resp_slice item = items[i];
        items[i] = items[count - 1 - i];
        items[count - 1 - i] = item;
    }
}

enum rd_err give_back_make(struct resp_slice key, struct resp_slice reply, bool scored, bool front,
                           uint64_t expires_ms, struct blob **out) {
    /* a text takes at least 6 bytes: $0, two ends of lines */
    struct resp_slice *argv = calloc(4 + reply.len / 4, sizeof(*argv));
    struct resp_slice shown;
    size_t at = 0, argc = 0;
    if (argv == NULL) {
        return RD_ENOMEM;
    }
    argv[argc++] = resp_slice_text(scored ? "zadd" : front ? "lpush" : "rpush");
    argv[argc++] = key;
    if (scored) {
        argv[argc++] = resp_slice_text("nx");
    }
    size_t first = argc;
    bool well = take_word(reply, &at, &shown); /* the key, as the client calls it */
    while (well && at < reply.len) {
        well = take_word(reply, &at, &argv[argc++]);
    }
    /* Pushed one after the other the last one comes to stand at the end; and of a pair the score is
     * to come first. */
    reverse(argv + first, argc - first);
    well = well && argc > first && (!scored || (argc - first) % 2 == 0);
    enum rd_err err = well ? popped_expiry_pack(argv, argc, expires_ms, out) : RD_EPROTO;
    free(argv);
    return err;
}

bool give_back_may_repeat(enum rd_err err) {
    return err != RD_EUNKNOWN && !cmd_value_error_lasts(err);
}
