/* The commands of a restore on their way; see restore_sender.h. */
#include "tools/restore_sender.h"

#include <stdio.h>
#include <unistd.h>

#include "base/show.h"

#define WINDOW_BYTES ((size_t)4 << 20)
#define TRIES 20 /* a second apart */
#define SHOWN_BYTES 200

void sender_fail(struct sender *sender, struct resp_slice key, const char *why) {
    char name[SHOWN_BYTES];
    (void)show_plainly(name, sizeof name, key.data, key.len);
    fprintf(stderr, "not restored: %s: %s\n", name, why);
    sender->failed++;
}

static bool may_pass(const struct reply *reply) {
    static const char *const codes[] = {"UNKNOWN ", "NOQUORUM ", "OVERLOADED ", "CLUSTERDOWN ",
                                        "TRYAGAIN "};
    bool found = false;
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        found = found || resp_slice_begins(reply->text, codes[i]);
    }
    return reply->type == REPLY_ERROR && found;
}

static void count_reply(struct sender *sender, const struct sender_command *command,
                        const struct reply *reply) {
    if (reply->type == REPLY_ERROR && !resp_slice_begins(reply->text, "BUSYKEY ")) {
        sender_fail(sender, command->key, (const char *)reply->text.data);
    } else if (reply->type == REPLY_STATUS || reply->integer == 1) {
        sender->written += command->counts;
    } else {
        sender->kept += command->counts;
    }
}

/* Leaves in the window what is to be tried again. */
static void try_window(struct sender *sender, bool is_last_try) {
    size_t count = sender->count;
    for (size_t i = 0; i < count; i++) {
        connection_send(sender->connection, sender->window[i].count, sender->window[i].words);
    }
    sender->count = 0;
    for (size_t i = 0; i < count; i++) {
        const struct reply *reply = connection_receive(sender->connection);
        if (reply == NULL) {
            sender->gave_up = true;
        } else if (may_pass(reply) && !is_last_try) {
            sender->window[sender->count++] = sender->window[i];
        } else {
            sender->gave_up = sender->gave_up || may_pass(reply);
            count_reply(sender, &sender->window[i], reply);
        }
    }
}

void sender_flush(struct sender *sender) {
    for (unsigned tries = 1; sender->count > 0 && !sender->gave_up; tries++) {
        if (tries > 1) {
            sleep(1);
        }
        try_window(sender, tries == TRIES);
    }
    sender->count = 0;
    arena_free(&sender->arena);
}

static bool keep(struct sender *sender, struct resp_slice *bytes) {
    bytes->data = arena_copy(&sender->arena, bytes->data, bytes->len);
    return bytes->data != NULL;
}

void sender_add(struct sender *sender, const struct sender_command *command) {
    struct sender_command copy = *command;
    bool kept = keep(sender, &copy.key);
    for (size_t i = 0; i < copy.count; i++) {
        if (copy.words[i].len > sender->longest_word) {
            sender_fail(sender, command->key,
                        "it is larger than the node's proto-max-bulk-len; raise that");
            return;
        }
        kept = kept && keep(sender, &copy.words[i]);
    }
    if (!kept) {
        sender_fail(sender, command->key, "out of memory");
        return;
    }
    sender->window[sender->count++] = copy;
    if (sender->count == SENDER_WINDOW || sender->arena.total_bytes >= WINDOW_BYTES) {
        sender_flush(sender);
    }
}
