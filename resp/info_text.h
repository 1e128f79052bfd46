/* The fields in the text of a reply to INFO. `info` ends with a zero. */
#ifndef RD_RESP_INFO_TEXT_H
#define RD_RESP_INFO_TEXT_H

#include "resp/slice.h"

/* The value of a field, borrowed from `info`. Without data if there is no such field. */
struct resp_slice info_text_value(const char *info, const char *name);

/* The same as a number; -1 if there is no such field, or its value is no number. */
int64_t info_text_number(const char *info, const char *name);

/* True if there is such a field, and it has that value. */
bool info_text_is(const char *info, const char *name, const char *value);

#endif
