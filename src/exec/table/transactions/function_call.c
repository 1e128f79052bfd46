/* The two forms of an FCALL in an order; see function_call.h. */
#include "exec/table/transactions/function_call.h"

#include <string.h>

#define LIBRARY_MARK '#' /* in place of the first hex digit */

enum rd_err function_call_pack(const struct function_call *call, struct buf *out) {
    const int writer = (call->flags & LIBRARY_ALLOW_OOM) != 0 ? 'o' : 'w';
    const int mode = (call->flags & LIBRARY_NO_WRITES) != 0 ? 'r' : writer;
    const enum rd_err err =
        buf_printf(out, "%c%.*s\n", mode, (int)call->name.len, (const char *)call->name.data);
    return err != RD_OK ? err : buf_append(out, call->code.data, call->code.len);
}

bool function_call_unpack(struct resp_slice packed, struct function_call *out) {
    const uint8_t *lf = packed.len > 2 ? memchr(packed.data + 2, '\n', packed.len - 2) : NULL;
    if (lf == NULL) {
        return false;
    }
    out->name = (struct resp_slice){packed.data + 1, (size_t)(lf - packed.data) - 1};
    out->code = (struct resp_slice){lf + 1, packed.len - out->name.len - 2};
    out->flags = (packed.data[0] == 'r' ? LIBRARY_NO_WRITES : 0) |
                 (packed.data[0] == 'o' ? LIBRARY_ALLOW_OOM : 0);
    return true;
}

void function_call_name_library(struct resp_slice code, char out[SCRIPT_SHA_HEX + 1]) {
    script_name(code, out);
    out[0] = LIBRARY_MARK;
}

bool function_call_is_library(struct resp_slice name) {
    return name.len == SCRIPT_SHA_HEX && name.data[0] == LIBRARY_MARK;
}
