/* Fuzzes net/address_list: a line is refused, or gives addresses with its port. */
#include "net/address_list.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    char line[ADDRESS_LIST_LINE_BYTES] = "";
    struct address_list list = {0};
    memcpy(line, data, size < sizeof line ? size : sizeof line - 1);
    (void)address_list_parse(line, &list);
    for (size_t i = 0; i < list.count; i++) {
        if (net_address_port(&list.addresses[i]) != list.port) {
            abort();
        }
    }
    return 0;
}
