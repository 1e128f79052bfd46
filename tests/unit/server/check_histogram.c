/* server/histogram and server/spikes, against lists of all that was added. */
#include "server/telemetry/histogram.h"

#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "server/telemetry/spikes.h"
#include "tests/lib/run.h"

#define TIMES 5000

static int compare(const void *a, const void *b) {
    const uint64_t *left = a, *right = b;
    return (*left > *right) - (*left < *right);
}

/* Times of all sizes: percentiles are right to an eighth, counts below a power of two exactly. */
START_TEST(agrees_with_a_sorted_list) {
    static const double shares[] = {0, 0.1, 0.5, 0.9, 0.99, 0.999, 1};
    static uint64_t times[TIMES];
    struct histogram histogram = {0};
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (size_t i = 0; i < TIMES; i++) {
        times[i] = prng_below(&prng, (uint64_t)1 << (1 + prng_below(&prng, 30)));
        histogram_add(&histogram, times[i]);
    }
    qsort(times, TIMES, sizeof(times[0]), compare);
    for (size_t i = 0; i < sizeof(shares) / sizeof(shares[0]); i++) {
        size_t rank = (size_t)(shares[i] * TIMES);
        double expected = (double)times[rank == 0 ? 0 : rank - 1];
        double got = histogram_percentile(&histogram, shares[i]);
        ck_assert_double_ge(got, expected - expected / 8 - 1);
        ck_assert_double_le(got, expected + expected / 8 + 1);
    }
    for (unsigned octave = 0; octave <= 31; octave++) {
        uint64_t below = 0;
        while (below < TIMES && times[below] < (uint64_t)1 << octave) {
            below++;
        }
        ck_assert_uint_eq(histogram_below(&histogram, octave), below);
    }
}
END_TEST

START_TEST(extremes) {
    struct histogram histogram = {0};
    ck_assert_double_eq(histogram_percentile(&histogram, 0.5), 0);
    histogram_add(&histogram, UINT64_MAX);
    histogram_add(&histogram, 0);
    ck_assert_uint_eq(histogram.count, 2);
    ck_assert_uint_eq(histogram_below(&histogram, 0), 1);
    ck_assert_uint_eq(histogram_below(&histogram, HISTOGRAM_OCTAVES), 2);
}
END_TEST

/* One spike for each second, the longest; the last SPIKES_KEPT seconds. */
START_TEST(spikes_are_kept_by_the_second) {
    static struct spikes spikes;
    memset(&spikes, 0, sizeof(spikes));
    for (uint64_t s = 1; s <= 2 * SPIKES_KEPT; s++) {
        spikes_add(&spikes, SPIKE_COMMAND, s, 1000 - s);
        spikes_add(&spikes, SPIKE_COMMAND, s, 1);
        ck_assert_uint_eq(spikes_count(&spikes, SPIKE_COMMAND), s < SPIKES_KEPT ? s : SPIKES_KEPT);
    }
    for (size_t i = 0; i < SPIKES_KEPT; i++) {
        struct spike spike = spikes_at(&spikes, SPIKE_COMMAND, i);
        ck_assert_uint_eq(spike.time_s, SPIKES_KEPT + 1 + i);
        ck_assert_uint_eq(spike.ms, 1000 - spike.time_s);
    }
    ck_assert_uint_eq(spikes.kinds[SPIKE_COMMAND].longest_ms, 999);
    ck_assert_uint_eq(spikes_count(&spikes, SPIKE_COMMIT), 0);
    ck_assert_uint_eq(spikes_reset(&spikes, SPIKE_COMMAND), 1);
    ck_assert_uint_eq(spikes_reset(&spikes, SPIKE_COMMAND), 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("histogram");
    TCase *tcase = tcase_create("histogram");
    suite_add_tcase(suite, tcase);
    tcase_add_loop_test(tcase, agrees_with_a_sorted_list, 0, 10);
    tcase_add_test(tcase, extremes);
    tcase_add_test(tcase, spikes_are_kept_by_the_second);
    return test_run(suite);
}
