/* Libraries for other servers; see library_fit.h. */
#include "tools/transfer/library_fit.h"

#include <string.h>
#include <strings.h>

#include "exec/lua/script.h"
#include "store/common/timing.h"

#define MOST_LOAD_US 60000000 /* a node has loaded it in half a second */

struct trial {
    struct library_fit *fit;
    size_t earlier_bytes; /* of fit->functions: those of other libraries */
    bool has_known_name;
};

static uint64_t read_clock_us(enum script_clock clock) {
    (void)clock;
    return timing_now_us();
}

static void ignore_log(void *arg, int level, struct resp_slice text) {
    (void)arg, (void)level, (void)text;
}

/* Each name has a zero behind it. Redis ignores their case. */
static enum rd_err note_name(void *arg, const struct library_function *function) {
    struct trial *trial = arg;
    struct buf *names = &trial->fit->functions;
    const enum rd_err err =
        buf_printf(names, "%.*s%c", (int)function->name.len, (const char *)function->name.data, 0);
    const char *all = (const char *)buf_data(names);
    for (size_t at = 0; err == RD_OK && at < trial->earlier_bytes; at += strlen(all + at) + 1) {
        trial->has_known_name |=
            strcasecmp(all + at, all + buf_len(names) - function->name.len - 1) == 0;
    }
    return err;
}

/* Spelling that word differently throughout changes nothing, but that the global is not found. */
static void hide_server_name(struct buf *code) {
    static const char word[] = "server";
    static const char other[] = "sErVeR";
    uint8_t *end = code->base + buf_len(code);
    for (uint8_t *at = code->base; (at = memmem(at, (size_t)(end - at), word, strlen(word)));) {
        memcpy(at, other, sizeof other - 1);
    }
}

static enum rd_err try_library(struct trial *trial, struct resp_slice code, struct buf *error) {
    struct script_engine *engine = NULL;
    struct buf copy = {0};
    enum rd_err err = buf_append(&copy, code.data, code.len);
    err = err == RD_OK ? script_engine_new(read_clock_us, &engine) : err;
    if (err == RD_OK && code.len > 0 && !trial->fit->has_server_name) {
        hide_server_name(&copy);
    }
    if (err == RD_OK) {
        const struct script_order order = {
            .body = resp_slice_of(&copy), .proto = 2, .most_cpu = MOST_LOAD_US};
        const struct script_host host = {.arg = trial, .log = ignore_log};
        err = library_load(engine, &order, &host, note_name, error);
    }
    script_engine_free(engine);
    buf_free(&copy);
    return err;
}

enum rd_err library_fit_add(struct library_fit *fit, struct resp_slice code, const char **flaw) {
    struct trial trial = {.fit = fit, .earlier_bytes = buf_len(&fit->functions)};
    struct buf error = {0};
    const enum rd_err err = try_library(&trial, code, &error);
    *flaw = NULL;
    if (buf_len(&error) > 0 && !fit->has_server_name) {
        *flaw = "only Valkey loads it, since it uses server in place of redis; change that, or "
                "export --for valkey-8 or later";
    } else if (buf_len(&error) > 0) {
        *flaw = "it cannot be loaded";
    } else if (trial.has_known_name) {
        *flaw = "another library has a function with the same name; rename one of them";
    }
    if (*flaw != NULL) {
        buf_truncate(&fit->functions, trial.earlier_bytes);
    }
    buf_free(&error);
    return err;
}

void library_fit_free(struct library_fit *fit) {
    buf_free(&fit->functions);
}
