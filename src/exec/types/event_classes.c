/* Letters and bits of notify-keyspace-events. See event_classes.h. */
#include "exec/types/event_classes.h"

#include <string.h>

#define LETTERS "g$lshzxetdnKEmoc" /* in the order of their bits */
#define SHOWN "g$lshzxetdnocKEm"   /* and as Redis shows them */
#define ALL (EVENTS_NEW - 1)       /* what 'A' stands for */

bool event_classes_parse(struct resp_slice text, int64_t *out) {
    static const char letters[] = LETTERS;
    int64_t classes = 0;
    for (size_t i = 0; i < text.len; i++) {
        const char *letter = memchr(letters, text.data[i], sizeof letters - 1);
        if (letter == NULL && text.data[i] != 'A') {
            return false;
        }
        classes |= letter == NULL ? ALL : 1 << (letter - letters);
    }
    *out = classes;
    return true;
}

enum rd_err event_classes_show(int64_t classes, struct buf *out) {
    char text[sizeof LETTERS];
    size_t len = 0;
    if ((classes & ALL) == ALL) {
        text[len++] = 'A';
        classes &= ~(int64_t)ALL;
    }
    for (const char *letter = SHOWN; *letter != '\0'; letter++) {
        if ((classes >> strcspn(LETTERS, (const char[]){*letter, '\0'}) & 1) != 0) {
            text[len++] = *letter;
        }
    }
    return buf_append(out, text, len);
}
