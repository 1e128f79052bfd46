/* Text for people; see show.h. Well-formed UTF-8 is RFC 3629's: no long forms, no surrogates,
 * nothing above U+10FFFF. */
#include "base/show.h"

#include <stdint.h>
#include <string.h>

/* Characters that a terminal obeys, or that change how others are shown: controls, line separators,
 * and what turns the direction of writing. */
static bool is_order(uint32_t c) {
    return c < 0x20 || (c >= 0x7f && c < 0xa0) || c == 0x61c || c == 0x200e || c == 0x200f ||
           (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069) || c == 0xfeff;
}

/* The bytes of the character at `at`; 0: it is not to be shown as it is. */
static size_t plain_bytes(const uint8_t *at, size_t len) {
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    size_t count = at[0] < 0x80 ? 1 : at[0] < 0xc0 ? 0 : at[0] < 0xe0 ? 2 : at[0] < 0xf0 ? 3 : 4;
    if (count == 0 || count > len || at[0] >= 0xf8) {
        return 0;
    }
    uint32_t c = count == 1 ? at[0] : at[0] & (0x7fu >> count);
    for (size_t i = 1; i < count; i++) {
        if ((at[i] & 0xc0) != 0x80) {
            return 0;
        }
        c = c << 6 | (at[i] & 0x3fu);
    }
    bool is_good = c >= least[count] && c <= 0x10ffff && (c < 0xd800 || c > 0xdfff);
    return is_good && !is_order(c) ? count : 0;
}

/* True if all eight bytes are from ' ' to '~'. Any other sets a highest bit in one of the terms. */
static bool are_ascii(const uint8_t *at) {
    const uint64_t ones = 0x0101010101010101u;
    uint64_t word;
    memcpy(&word, at, sizeof word);
    return ((word | (word - ' ' * ones) | (word + ones)) & 0x80 * ones) == 0;
}

bool show_is_plain(const void *bytes, size_t len) {
    const uint8_t *from = bytes;
    size_t i = 0;
    while (len - i >= 8 && are_ascii(from + i)) {
        i += 8;
    }
    while (i < len) {
        size_t count = from[i] >= 0x20 && from[i] < 0x7f ? 1 : plain_bytes(from + i, len - i);
        if (count == 0) {
            return false;
        }
        i += count;
    }
    return true;
}

size_t show_plainly(char *out, size_t room, const void *bytes, size_t len) {
    static const char digits[] = "0123456789abcdef";
    const uint8_t *from = bytes;
    size_t used = 0;
    for (size_t i = 0; i < len;) {
        size_t count = plain_bytes(from + i, len - i);
        size_t more = count > 0 ? count : SHOW_MOST_PER_BYTE;
        if (more >= room - used) {
            break;
        }
        if (count > 0) {
            memcpy(out + used, from + i, count);
        } else {
            const char code[] = {'\\', 'x', digits[from[i] >> 4], digits[from[i] & 15]};
            memcpy(out + used, code, sizeof code);
        }
        used += more;
        i += count > 0 ? count : 1;
    }
    out[used] = '\0';
    return used;
}
