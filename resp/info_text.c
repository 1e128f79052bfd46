/* The fields in the text of a reply to INFO; see info_text.h. */
#include "resp/info_text.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"

struct resp_slice info_text_value(const char *info, const char *name) {
    char start[64];
    const int len = snprintf(start, sizeof start, "\n%s:", name);
    const char *at = strstr(info, start);
    return at == NULL ? (struct resp_slice){0}
                      : (struct resp_slice){(const uint8_t *)at + len, strcspn(at + len, "\r\n")};
}

int64_t info_text_number(const char *info, const char *name) {
    const struct resp_slice value = info_text_value(info, name);
    int64_t number = -1;
    if (value.data == NULL || text_i64((const char *)value.data, value.len, &number) != RD_OK) {
        return -1;
    }
    return number;
}

bool info_text_is(const char *info, const char *name, const char *value) {
    const struct resp_slice found = info_text_value(info, name);
    return found.data != NULL && resp_slice_equal(found, resp_slice_text(value));
}
