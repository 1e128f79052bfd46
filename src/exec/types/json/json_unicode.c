/* Asks the tables of utf8proc, except for ASCII. See json_unicode.h. */
#include "exec/types/json/json_unicode.h"

#include <string.h>
#include <utf8proc.h>

#define CATEGORY(name) (UINT32_C(1) << UTF8PROC_CATEGORY_##name)
#define LAST_ASCII 0x7f

uint32_t json_unicode_categories(struct resp_slice name) {
    /* In the order of utf8proc_category_t. */
    static const char names[] = "CnLuLlLtLmLoMnMcMeNdNlNoPcPdPsPePiPfPoSmScSkSoZsZlZpCcCfCsCo";
    uint32_t categories = 0;
    for (size_t i = 0; (name.len == 1 || name.len == 2) && i < strlen(names) / 2; i++)
        categories |= (uint32_t)(memcmp(&names[2 * i], name.data, name.len) == 0) << i;
    return categories;
}

bool json_unicode_is_in(uint32_t code, uint32_t categories) {
    return code <= JSON_UNICODE_LAST && (categories >> utf8proc_category((int32_t)code) & 1) != 0;
}

static bool is_between(uint32_t code, uint32_t low, uint32_t high) {
    return code >= low && code <= high;
}

/* Unicode counts the letters in circles and squares as alphabetic, though they are symbols. */
static bool is_enclosed_letter(uint32_t code) {
    return is_between(code, 0x24b6, 0x24e9) || is_between(code, 0x1f130, 0x1f149) ||
           is_between(code, 0x1f150, 0x1f169) || is_between(code, 0x1f170, 0x1f189);
}

bool json_unicode_is_word(uint32_t code) {
    const uint32_t letters =
        CATEGORY(LU) | CATEGORY(LL) | CATEGORY(LT) | CATEGORY(LM) | CATEGORY(LO) | CATEGORY(NL);
    const uint32_t marks = CATEGORY(MN) | CATEGORY(MC) | CATEGORY(ME);
    const bool is_joiner = is_between(code, 0x200c, 0x200d);
    if (code <= LAST_ASCII)
        return code == '_' || is_between(code, '0', '9') || is_between(code | ' ', 'a', 'z');
    return json_unicode_is_in(code, letters | marks | CATEGORY(ND) | CATEGORY(PC)) || is_joiner ||
           is_enclosed_letter(code);
}

bool json_unicode_is_space(uint32_t code) {
    const uint32_t next_line = 0x85;
    if (code <= LAST_ASCII)
        return code == ' ' || is_between(code, '\t', '\r');
    return code == next_line ||
           json_unicode_is_in(code, CATEGORY(ZS) | CATEGORY(ZL) | CATEGORY(ZP));
}

/* The Turkish I with a dot and i without one are letters of their own. */
static bool has_mapping(uint32_t code) {
    return code <= JSON_UNICODE_LAST && !is_between(code, 0x130, 0x131);
}

uint32_t json_unicode_upper(uint32_t code) {
    if (code <= LAST_ASCII)
        return is_between(code, 'a', 'z') ? code ^ ' ' : code;
    return has_mapping(code) ? (uint32_t)utf8proc_toupper((int32_t)code) : code;
}

/* By way of the capital, which joins the two small forms of sigma. */
uint32_t json_unicode_fold(uint32_t code) {
    if (code <= LAST_ASCII)
        return is_between(code, 'A', 'Z') ? code ^ ' ' : code;
    return has_mapping(code) ? (uint32_t)utf8proc_tolower(utf8proc_toupper((int32_t)code)) : code;
}
