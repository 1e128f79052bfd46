/* Counting with a HyperLogLog. See hll_count.h.
 *
 * The hash function is Austin Appleby's MurmurHash64A. The estimator is Otmar Ertl's improved one
 * ("New cardinality estimation algorithms for HyperLogLog sketches"), with his names: m registers,
 * q bits of the hash beside the index, and the series sigma and tau. */
#include "exec/types/hll/hll_count.h"

#include <math.h>

#include "exec/types/murmur.h"

#define SEED UINT64_C(0xadc83b19)
#define Q (64 - HLL_INDEX_BITS)
#define ALPHA 0.721347520444481703680 /* 1 / (2 ln 2) */

uint8_t hll_rank(struct resp_slice element, size_t *index) {
    uint64_t hash = murmur_64a(element, SEED);
    *index = hash % HLL_REGISTERS;
    return (uint8_t)(1 + __builtin_ctzll(hash >> HLL_INDEX_BITS | UINT64_C(1) << Q));
}

bool hll_add(struct hll *hll, struct resp_slice element) {
    size_t index;
    uint8_t rank = hll_rank(element, &index);
    if (rank <= hll->registers[index]) {
        return false;
    }
    hll->registers[index] = rank;
    return true;
}

/* Corrects for registers that are still zero, a share `x` < 1 of all. */
static double sigma(double x) {
    double sum = x, before = -1, weight = 1;
    while (sum > before) {
        before = sum;
        x *= x;
        sum += x * weight;
        weight *= 2;
    }
    return sum;
}

/* Corrects for registers that are full; `x` is the share of the others. */
static double tau(double x) {
    double sum = 1 - x, before = 2, weight = 1;
    while (x > 0 && sum < before) {
        before = sum;
        x = sqrt(x);
        weight /= 2;
        sum -= (1 - x) * (1 - x) * weight;
    }
    return x > 0 ? sum / 3 : 0;
}

int64_t hll_count(const struct hll *hll) {
    const double m = HLL_REGISTERS;
    uint32_t with_value[64] = {0};
    for (size_t i = 0; i < HLL_REGISTERS; i++) {
        with_value[hll->registers[i]]++;
    }
    if (with_value[0] == HLL_REGISTERS) {
        return 0;
    }
    double z = m * tau((m - with_value[Q + 1]) / m);
    for (size_t k = Q; k > 0; k--) {
        z = (z + with_value[k]) / 2;
    }
    z += m * sigma(with_value[0] / m);
    double count = z > 0 ? ALPHA * m * m / z : HUGE_VAL;
    return count < 0x1p63 ? llround(count) : INT64_MAX; /* only made-up registers get that far */
}
