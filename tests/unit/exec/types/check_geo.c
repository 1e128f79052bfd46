/* geo_cover: its scores have every place of the area, also at the edges of the map, and not many
 * more. */
#include <math.h>

#include "base/prng.h"
#include "exec/types/geo/geo.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define METRES_PER_DEGREE 111226.0

static double between(struct prng *prng, double from, double to) {
    return from + (to - from) * (double)prng_below(prng, 1000001) / 1000000;
}

static double clamped(double value, double max) {
    return fmax(-max, fmin(value, max));
}

/* A tenth of them are at an edge. */
static struct geo_point any_place(struct prng *prng) {
    return (struct geo_point){clamped(between(prng, -190, 190), GEO_MAX_LONGITUDE),
                              clamped(between(prng, -90, 90), GEO_MAX_LATITUDE)};
}

static uint64_t score_near(struct prng *prng, const struct geo_point *centre, double metres) {
    const double north = metres / METRES_PER_DEGREE;
    const double east = north / cos(centre->latitude * M_PI / 180);
    const struct geo_point point = {
        prng_chance(prng, 1, 20) ? GEO_MAX_LONGITUDE
                                 : remainder(centre->longitude + between(prng, -east, east), 360),
        clamped(centre->latitude + between(prng, -north, north), GEO_MAX_LATITUDE)};
    return (uint64_t)(double)geo_encode(&point, GEO_MAX_LATITUDE);
}

static unsigned count_covers(const struct geo_scores *ranges, size_t count, uint64_t score) {
    unsigned covers = 0;
    for (size_t i = 0; i < count; i++)
        covers += score >= ranges[i].first && score < ranges[i].end;
    return covers;
}

/* Circles, then boxes, from 10 cm to more than the earth. */
START_TEST(each_place_of_the_area_is_covered_once) {
    struct geo_scores ranges[GEO_MOST_RANGES];
    struct prng prng;
    unsigned inside = 0;
    prng_seed(&prng, 1);
    for (int i = 0; i < 3000; i++) {
        const struct geo_point centre = any_place(&prng);
        const double width = pow(10, between(&prng, -1, 8));
        const double height = _i == 0 ? width : width * between(&prng, 0.2, 2);
        const size_t count = geo_cover(&centre, width, height, ranges);
        for (int k = 0; k < 50; k++) {
            const uint64_t score = score_near(&prng, &centre, 0.7 * fmax(width, height));
            const struct geo_point point = geo_decode(score);
            const bool is_in = _i == 0 ? geo_distance(&centre, &point) <= width / 2
                                       : geo_in_box(&centre, &point, width, height);
            const unsigned covers = count_covers(ranges, count, score);
            MUST(covers == 1 || (covers == 0 && !is_in));
            inside += is_in;
        }
    }
    ck_assert_uint_gt(inside, 30000);
}
END_TEST

START_TEST(a_small_area_has_few_scores) {
    const struct geo_point rome = {12.5, 41.9}, beside = {12.6, 41.9};
    struct geo_scores ranges[GEO_MOST_RANGES];
    const uint64_t score = geo_encode(&beside, GEO_MAX_LATITUDE);
    ck_assert_uint_eq(count_covers(ranges, geo_cover(&rome, 2000, 2000, ranges), score), 0);
    ck_assert_uint_eq(count_covers(ranges, geo_cover(&rome, INFINITY, INFINITY, ranges), score), 1);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("geo");
    TCase *tcase = tcase_create("geo");
    tcase_add_loop_test(tcase, each_place_of_the_area_is_covered_once, 0, 2);
    tcase_add_test(tcase, a_small_area_has_few_scores);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
