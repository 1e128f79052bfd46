/* Categories, and what calls do to their keys; see command_access.h. */
#include "exec/table/command_access.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

/* In the order of Redis's replies. A row is in a category if it has one of these flags, is in that
 * category by name, or is of that group; "slow" is what is not fast. */
static const struct {
    const char *name;
    uint32_t acl, flags;
    const char *group;
} categories[] = {
    {"keyspace", .acl = COMMAND_ACL_KEYSPACE},
    {"read", .flags = COMMAND_READONLY},
    {"write", .flags = COMMAND_WRITE},
    {"set", .acl = COMMAND_ACL_SET},
    {"sortedset", .acl = COMMAND_ACL_SORTED_SET},
    {"list", .acl = COMMAND_ACL_LIST},
    {"hash", .acl = COMMAND_ACL_HASH},
    {"string", .acl = COMMAND_ACL_STRING},
    {"bitmap", .acl = COMMAND_ACL_BITMAP},
    {"hyperloglog", .acl = COMMAND_ACL_HYPERLOGLOG},
    {"geo", .acl = COMMAND_ACL_GEO},
    {"stream", .acl = COMMAND_ACL_STREAM},
    {"pubsub", .flags = COMMAND_PUBSUB},
    {"admin", .acl = COMMAND_ACL_ADMIN, .flags = COMMAND_ADMIN},
    {"fast", .flags = COMMAND_FAST},
    {"slow", .flags = 0},
    {"blocking", .flags = COMMAND_BLOCKING},
    {"dangerous", .acl = COMMAND_ACL_DANGEROUS, .flags = COMMAND_ADMIN},
    {"connection", .acl = COMMAND_ACL_CONNECTION},
    {"transaction", .acl = COMMAND_ACL_TRANSACTION},
    {"scripting", .acl = COMMAND_ACL_SCRIPTING},
    {"json", .acl = COMMAND_ACL_JSON},
    {"bloom", .acl = COMMAND_ACL_BLOOM},
    {"dynamo", .group = "dynamo"},
};

size_t command_category_count(void) {
    return sizeof categories / sizeof categories[0];
}

const char *command_category_name(size_t category) {
    assert(category < command_category_count());
    return categories[category].name;
}

bool command_category_find(struct resp_slice name, size_t *out) {
    for (size_t i = 0; i < command_category_count(); i++) {
        if (name.len == strlen(categories[i].name) &&
            strncasecmp((const char *)name.data, categories[i].name, name.len) == 0) {
            *out = i;
            return true;
        }
    }
    return false;
}

bool command_category_has(size_t category, const struct command *row) {
    uint32_t acl = categories[category].acl, flags = categories[category].flags;
    if (categories[category].group != NULL) {
        return strcmp(row->group, categories[category].group) == 0;
    }
    if (flags == COMMAND_READONLY && (row->acl & COMMAND_ACL_SCRIPTING) != 0) {
        return false; /* as in Redis: "+@read" lets nobody run EVAL_RO */
    }
    if (acl == 0 && flags == 0) {
        return (row->flags & COMMAND_FAST) == 0;
    }
    return (row->acl & acl) != 0 || (row->flags & flags) != 0;
}

/* Whether `word`, in any case, is one of the arguments from number `first` on. */
static bool has_word(const struct resp_slice *argv, size_t argc, size_t first, const char *word) {
    for (size_t i = first; i < argc; i++) {
        if (argv[i].len == strlen(word) &&
            strncasecmp((const char *)argv[i].data, word, argv[i].len) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_condition(const struct resp_slice *argv, size_t argc, size_t first) {
    return has_word(argv, argc, first, "ifeq") || has_word(argv, argc, first, "ifne") ||
           has_word(argv, argc, first, "ifdeq") || has_word(argv, argc, first, "ifdne");
}

/* What SET, DELEX and BITFIELD do to their key is for their options to say. */
static const char *flags_of_call(const struct command *row, const struct resp_slice *argv,
                                 size_t argc) {
    if (strstr(row->key_flags, "variable_flags") == NULL) {
        return row->key_flags;
    }
    if (strcmp(row->name, "set") == 0) {
        return has_word(argv, argc, 3, "get") ? "RW access update"
               : has_condition(argv, argc, 3) ? "RW update"
                                              : "OW update";
    }
    if (strcmp(row->name, "delex") == 0) {
        return has_condition(argv, argc, 2) ? "RW delete" : "RM delete";
    }
    bool writes = has_word(argv, argc, 2, "set") || has_word(argv, argc, 2, "incrby");
    return writes ? "RW access update" : "RO access";
}

const char *command_key_flags(const struct command *row, const struct resp_slice *argv, size_t argc,
                              const struct command_keys *keys, size_t key) {
    assert(row->key_flags != NULL);
    if ((row->flags & COMMAND_STORES) != 0 && key == 0 && keys->count > 1) {
        return "OW update";
    }
    return key > 0 && row->rest_flags != NULL ? row->rest_flags : flags_of_call(row, argv, argc);
}
