/* Configuration files: any text is read or refused, and what CONFIG REWRITE makes of a second text (behind a zero byte) for the configuration of the
 * first one gives that configuration. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/config/config.h"
#include "server/config/config_change.h"
#include "server/config/config_file.h"
#include "server/config/config_load.h"
#include "server/config/config_rewrite.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct config *parse(const void *text, size_t len) {
    struct config *config;
    char reason[CONFIG_REASON_BYTES];
    enum rd_err err = config_new(&config);
    assert(err == RD_OK);
    if (config_parse(config, "fuzz", text, len, reason) != RD_OK ||
        config_finish(config, reason) != RD_OK) {
        config_free(&config);
    }
    return config;
}

static void show(void *arg, const char *name, const char *value) {
    enum rd_err err = buf_printf(arg, "%s=%s\n", name, value);
    assert(err == RD_OK);
}

static void show_all(const struct config *config, struct buf *out) {
    const struct resp_slice all = {(const uint8_t *)"*", 1};
    enum rd_err err = config_get(config, &all, 1, show, out);
    assert(err == RD_OK);
}

static void rewrite(const struct config *config, const struct resp_slice *text) {
    struct buf made = {0}, wanted = {0}, got = {0};
    char reason[CONFIG_REASON_BYTES];
    if (config_rewrite_text(config, text, &made, reason) == RD_OK) {
        struct config *again = parse(buf_data(&made), buf_len(&made));
        assert(again != NULL);
        show_all(config, &wanted);
        show_all(again, &got);
        assert(buf_len(&wanted) == buf_len(&got) &&
               memcmp(buf_data(&wanted), buf_data(&got), buf_len(&got)) == 0);
        config_free(&again);
    }
    buf_free(&made);
    buf_free(&wanted);
    buf_free(&got);
}

/* Files of this machine are no part of the input. */
static int names_files(const uint8_t *data, size_t size) {
    for (size_t i = 0; i + 7 <= size; i++) {
        if (strncasecmp((const char *)data + i, "include", 7) == 0) {
            return 1;
        }
    }
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size == 0 || names_files(data, size)) {
        return 0;
    }
    const uint8_t *zero = memchr(data, '\0', size);
    size_t first = zero == NULL ? size : (size_t)(zero - data);
    struct config *config = parse(data, first);
    if (config != NULL) {
        const struct resp_slice text = {data + first + (zero != NULL),
                                        size - first - (zero != NULL)};
        rewrite(config, &text);
    }
    config_free(&config);
    return 0;
}
