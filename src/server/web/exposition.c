/* Writes metrics as text. See exposition.h. */
#include "server/web/exposition.h"

#include <inttypes.h>
#include <string.h>

#include "base/show.h"
#include "resp/double_text.h"

#define LABEL_BYTES 1200 /* of a value as it is shown: a host name fits, whatever its bytes */

#define PUT(text, buffer, ...)                                                                     \
    ((text)->err = (text)->err != RD_OK ? (text)->err : buf_printf(buffer, __VA_ARGS__))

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
    PUT(text, text->out, "# HELP %s%s %s\n# TYPE %s%s %s\n", name, suffix, help, name, suffix,
        text->open_metrics ? types[type].open_metrics : types[type].prometheus);
    if (text->open_metrics &&
        (strcmp(last_word, "seconds") == 0 || strcmp(last_word, "bytes") == 0)) {
        PUT(text, text->out, "# UNIT %s %s\n", name, last_word);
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
    PUT(text, &text->labels, "%s%s=\"%s\"", buf_len(&text->labels) > 0 ? "," : "", name, escaped);
}

static const char *labels_of(const struct exposition *text, int *len) {
    *len = (int)buf_len(&text->labels);
    return *len > 0 ? (const char *)buf_data(&text->labels) : "";
}

static void put_line(struct exposition *text, const char *suffix, double value) {
    char number[DOUBLE_TEXT_BYTES];
    int len;
    const char *labels = labels_of(text, &len);
    (void)double_text(value, number);
    PUT(text, text->out, "%s%s%s%.*s%s %s\n", text->name, suffix, len > 0 ? "{" : "", len, labels,
        len > 0 ? "}" : "", number);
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
    int len;
    const char *labels = labels_of(text, &len);
    for (size_t i = 0; i < LATENCY_BUCKETS; i++) {
        count += times->buckets[i];
        PUT(text, text->out, "%s_bucket{%.*s%sle=\"%s\"} %" PRIu64 "\n", text->name, len, labels,
            len > 0 ? "," : "", bounds[i], count);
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
