/* See bulk_frame.h. */
#include "replication/core/bulk_frame.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define HEAD "*4\r\n$6\r\nOWNERS\r\n"

enum rd_err bulk_frame_encode(struct blob *messages, uint64_t time_ms, struct blob **out) {
    char before[48];
    char behind[48];
    const int before_len = snprintf(before, sizeof before, HEAD "$%" PRIu32 "\r\n", messages->len);
    const int behind_len = snprintf(behind, sizeof behind, "\r\n$%d\r\n%" PRIu64 "\r\n$1\r\n1\r\n",
                                    snprintf(NULL, 0, "%" PRIu64, time_ms), time_ms);
    return blob_wrap(messages, before, (size_t)before_len, behind, (size_t)behind_len, out);
}

bool bulk_frame_is(const struct blob *frame) {
    return frame->len >= sizeof HEAD && memcmp(frame->bytes, HEAD, sizeof HEAD - 1) == 0;
}
