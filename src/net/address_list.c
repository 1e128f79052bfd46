/* The addresses of one name. See address_list.h. */
#include "net/address_list.h"

#include <string.h>

#include "base/bounds.h"
#include "base/text.h"

static bool has_address(const struct address_list *list, const struct net_address *address) {
    for (size_t i = 0; i < list->count; i++) {
        if (net_address_equal(&list->addresses[i], address)) {
            return true;
        }
    }
    return false;
}

bool address_list_set(struct address_list *list, const struct net_address *addresses,
                      size_t count) {
    count = least(count, ADDRESS_LIST_MOST);
    bool has_changed = count != list->count;
    for (size_t i = 0; i < count; i++) {
        has_changed |= !has_address(list, &addresses[i]);
    }
    memcpy(list->addresses, addresses, count * sizeof *addresses);
    list->count = count;
    return has_changed;
}

bool address_list_parse(char *line, struct address_list *out) {
    struct address_list list = {0};
    const bool is_whole = strchr(line, '\n') != NULL;
    char *rest = NULL;
    const char *host = strtok_r(line, " \n", &rest);
    const char *word = host != NULL ? strtok_r(NULL, " \n", &rest) : NULL;
    uint64_t port = 0;
    if (!is_whole || word == NULL || strlen(host) >= sizeof list.host ||
        text_u64(word, strlen(word), &port) != RD_OK || port > UINT16_MAX) {
        return false;
    }
    memcpy(list.host, host, strlen(host) + 1);
    list.port = (uint16_t)port;
    while ((word = strtok_r(NULL, " \n", &rest)) != NULL) {
        if (list.count == ADDRESS_LIST_MOST ||
            !net_address_parse(word, list.port, &list.addresses[list.count++])) {
            return false;
        }
    }
    *out = list;
    return true;
}

void address_list_print(const struct address_list *list, FILE *file) {
    fprintf(file, "%s %u", list->host, (unsigned)list->port);
    for (size_t i = 0; i < list->count; i++) {
        char host[NET_ADDRESS_TEXT];
        net_address_host(&list->addresses[i], host);
        fprintf(file, " %s", host);
    }
    fputc('\n', file);
}
