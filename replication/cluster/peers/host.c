/* Names and numeric addresses; see host.h. */
#include "replication/cluster/peers/host.h"

#include <ctype.h>
#include <string.h>

bool host_is_name(struct resp_slice host) {
    bool has_letter = false;
    for (size_t i = 0; i < host.len; i++) {
        if (host.data[i] == ':')
            return false;
        has_letter |= isalpha(host.data[i]) != 0;
    }
    return has_letter;
}

bool host_is_ipv6(const char *host) {
    return strchr(host, ':') != NULL;
}

bool host_is_loopback(const char *host) {
    return strcmp(host, "::1") == 0 || strcmp(host, "localhost") == 0 ||
           (strncmp(host, "127.", 4) == 0 && !host_is_name(resp_slice_text(host)));
}
