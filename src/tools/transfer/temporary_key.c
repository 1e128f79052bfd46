/* The names under which large collections are built; see temporary_key.h. */
#include "tools/transfer/temporary_key.h"

#include <inttypes.h>
#include <string.h>

#include "base/hash.h"
#include "replication/values/ring/database.h"
#include "replication/values/ring/slot.h"

#define PREFIX "redynamo-restore:"
#define NAME_BYTES 64

/* Not every user may read the setting, but the slot of a known name gives it away. */
static enum partitioner ask_partitioner(struct sender *sender) {
    const struct resp_slice probe = resp_slice_text(PREFIX);
    const struct reply *reply = sender_ask(sender, "DYNPREFLIST", probe);
    const bool is_md5 =
        reply != NULL && reply->count >= 2 &&
        reply->items[1].integer == slot_of_tag(PARTITIONER_MD5, probe.data, probe.len);
    return is_md5 ? PARTITIONER_MD5 : PARTITIONER_CRC16;
}

/* Writes a temporary name with that hash tag behind the first `at` bytes, and returns the length of
 * all. `out` has room for NAME_BYTES more. */
static size_t write_name(struct resp_slice key, uint64_t tag, uint8_t *out, size_t at) {
    return at + (size_t)snprintf((char *)out + at, NAME_BYTES, PREFIX "{%" PRIu64 "}%016" PRIx64,
                                 tag, hash_xxh64(key.data, key.len, 0));
}

/* Not every name can be put in braces, so a number is sought that is a hash tag for the key's slot.
 * The slot of a spread key also depends on its head. */
struct resp_slice temporary_key_name(struct sender *sender, struct resp_slice key,
                                     const struct spread_rule *rule, struct arena *arena) {
    const enum partitioner partitioner = ask_partitioner(sender);
    const size_t head_len = rule != NULL ? DATABASE_HEAD_BYTES : 0;
    const size_t kept_len = head_len + (rule != NULL ? rule->len : 0);
    uint8_t *name = arena_alloc(arena, head_len + key.len + NAME_BYTES);
    size_t len = 0;
    if (name == NULL) {
        return (struct resp_slice){0};
    }
    if (rule != NULL) {
        database_spread_head(rule->database, name);
    }
    memcpy(name + head_len, key.data, key.len);
    const uint16_t slot = slot_of_tag(partitioner, name, head_len + key.len);
    for (uint64_t tag = 0; len == 0 || slot_of_tag(partitioner, name, len) != slot; tag++) {
        len = write_name(key, tag, name, kept_len);
    }
    return (struct resp_slice){name + head_len, len - head_len};
}

bool temporary_key_is(struct resp_slice name) {
    static const char mark[] = PREFIX "{";
    return name.len >= strlen(mark) && memmem(name.data, name.len, mark, strlen(mark)) != NULL;
}
