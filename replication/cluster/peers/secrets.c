/* The secrets that a node knows; see the header. */
#include "replication/cluster/peers/secrets.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"

void secrets_list(const struct secrets *secrets, const struct certificate *birth,
                  struct secret_list *out) {
    out->count = 0;
    out->items[out->count++] = secrets->set.own;
    if (secrets->set.other[0] != 0)
        out->items[out->count++] = secrets->set.other;
    if (!secrets->set.by_birth || birth == NULL)
        return;
    /* With two configured secrets there is room for one more: the offered one can wait. */
    if (secrets->is_agreed || (secrets->of_members[0] != 0 && out->count + 1 < SECRETS_MOST))
        out->items[out->count++] = secrets->of_members;
    if (!secrets->is_agreed) {
        char hex[2 * CONTEXT_KEY_BYTES + 1];
        text_hex(birth->seal_key, CONTEXT_KEY_BYTES, hex);
        snprintf(out->of_birth, sizeof(out->of_birth), "birth/%s", hex);
        out->items[out->count++] = out->of_birth;
    }
}

bool secrets_have(const struct secret_list *list, const char *secret) {
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i], secret) == 0)
            return true;
    return false;
}
