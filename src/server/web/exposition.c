/* Writes metrics as text. See exposition.h. */
#include "server/web/exposition.h"

#include <string.h>

#include "base/digits.h"
#include "base/show.h"
#include "resp/double_text.h"

#define LABEL_BYTES 1200 /* of a value as it is shown: a host name fits, whatever its bytes */

/* Appends texts. printf would take most of the time of a scrape. */
#define PUT(text, buffer, ...) put(text, buffer, (const char *const[]){__VA_ARGS__, NULL})

static void put_bytes(struct exposition *text, struct buf *to, const void *bytes, size_t len) {
    text->err = text->err != RD_OK ? text->err : buf_append(to, bytes, len);
}

static void put(struct exposition *text, struct buf *to, const char *const *parts) {
    for (; *parts != NULL; parts++) {
        put_bytes(text, to, *parts, strlen(*parts));
    }
}

static const struct {
    const char *suffix, *open_metrics, *prometheus;
} types[] = {
    [METRIC_COUNTER] = {"_total", "counter", "counter"},
    [METRIC_GAUGE] = {"", "gauge", "gauge"},
    [METRIC_INFO] = {"_info", "info", "gauge"},
    [METRIC_HISTOGRAM] = {"", "histogram", "histogram"},
};

void exposition_family(struct exposition *text, const char *name, enum metric_type type,
                       const char *help) {
    const char *suffix = text->open_metrics ? "" : types[type].suffix;
    const char *last_word = strrchr(name, '_') + 1;
    text->name = name;
    text->type = type;
    PUT(text, text->out, "# HELP ", name, suffix, " ", help, "\n# TYPE ", name, suffix, " ",
        text->open_metrics ? types[type].open_metrics : types[type].prometheus, "\n");
    if (text->open_metrics &&
        (strcmp(last_word, "seconds") == 0 || strcmp(last_word, "bytes") == 0)) {
        PUT(text, text->out, "# UNIT ", name, " ", last_word, "\n");
    }
}

/* Bytes that are not UTF-8, and line breaks, become \xNN; backslashes and quotes are escaped. */
void exposition_label(struct exposition *text, const char *name, const char *value) {
    char shown[LABEL_BYTES], escaped[2 * LABEL_BYTES];
    size_t len = show_plainly(shown, sizeof shown, value, strlen(value)), used = 0;
    for (size_t i = 0; i <= len; i++) {
        if (shown[i] == '\\' || shown[i] == '"') {
            escaped[used++] = '\\';
        }
        escaped[used++] = shown[i];
    }
    PUT(text, &text->labels, buf_len(&text->labels) > 0 ? "," : "", name, "=\"", escaped, "\"");
}

/* Writes a line up to its last label. True if it has one. */
static bool begin_line(struct exposition *text, const char *suffix) {
    size_t len = buf_len(&text->labels);
    PUT(text, text->out, text->name, suffix, len > 0 ? "{" : "");
    if (len > 0) {
        put_bytes(text, text->out, buf_data(&text->labels), len);
    }
    return len > 0;
}

static void put_line(struct exposition *text, const char *suffix, double value) {
    char number[DOUBLE_TEXT_BYTES];
    bool has_labels = begin_line(text, suffix);
    (void)double_text(value, number);
    PUT(text, text->out, has_labels ? "} " : " ", number, "\n");
}

void exposition_sample(struct exposition *text, double value) {
    put_line(text, types[text->type].suffix, value);
    buf_truncate(&text->labels, 0);
}

void exposition_histogram(struct exposition *text, const struct latency_counts *times) {
    /* 2^LATENCY_FIRST_OCTAVE microseconds and its doublings, spelled as OpenMetrics wants them. */
    static const char *const bounds[] = {"1.6e-05",  "3.2e-05",  "6.4e-05",  "0.000128", "0.000256",
                                         "0.000512", "0.001024", "0.002048", "0.004096", "0.008192",
                                         "0.016384", "0.032768", "0.065536", "0.131072", "0.262144",
                                         "0.524288", "1.048576", "2.097152", "4.194304", "+Inf"};
    static_assert(sizeof bounds / sizeof bounds[0] == LATENCY_BUCKETS && LATENCY_FIRST_OCTAVE == 4,
                  "a bound for each bucket");
    uint64_t count = 0;
    uint8_t number[DIGITS_MAX + 1];
    for (size_t i = 0; i < LATENCY_BUCKETS; i++) {
        count += times->buckets[i];
        *digits_put(number, count) = 0;
        bool has_labels = begin_line(text, "_bucket");
        PUT(text, text->out, has_labels ? ",le=\"" : "{le=\"", bounds[i], "\"} ",
            (const char *)number, "\n");
    }
    put_line(text, "_count", (double)count);
    put_line(text, "_sum", (double)times->sum_us / 1e6);
    buf_truncate(&text->labels, 0);
}

enum rd_err exposition_end(struct exposition *text) {
    if (text->open_metrics) {
        PUT(text, text->out, "# EOF\n");
    }
    buf_free(&text->labels);
    return text->err;
}
