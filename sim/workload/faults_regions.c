/* sim/faults: the links between one region and all others fail, and heal. One such fault lasts at a
 * time, beside those of the plan's weights.
 *
 * They are not noted in `times`, so they excuse nothing that happens within a region. */
#include "sim/workload/faults_internal.h"

enum link_fault { LINKS_BROKEN, LINKS_SILENT, LINKS_ONE_WAY, LINKS_HELD, LINKS_SOME, LINK_FAULTS };

static void fail_link(struct faults *faults, enum link_fault kind, uint32_t inside,
                      uint32_t outside) {
    if (kind == LINKS_SOME && prng_chance(&faults->prng, 1, 2)) {
        return;
    }
    faults_set_path(faults, inside, outside, kind == LINKS_HELD ? PATH_HELD : PATH_SILENT);
    if (kind != LINKS_ONE_WAY && kind != LINKS_HELD) {
        faults_set_path(faults, outside, inside, PATH_SILENT);
    }
    if (kind == LINKS_BROKEN) {
        network_break(world_network(faults->world), inside, outside, world_now_us(faults->world));
    }
}

/* Returns a bit for each machine of the region. */
static uint32_t cut_off_a_region(struct faults *faults) {
    const uint32_t region = (uint32_t)prng_below(&faults->prng, plan_region_count(faults->plan));
    const uint32_t side = (uint32_t)plan_region_machines(faults->plan, region);
    const enum link_fault kind = (enum link_fault)prng_below(&faults->prng, LINK_FAULTS);
    for (uint32_t inside = 0; inside < world_nodes(faults->world); inside++) {
        for (uint32_t outside = 0; outside < world_nodes(faults->world); outside++) {
            if ((side >> inside & 1) != 0 && (side >> outside & 1) == 0) {
                fail_link(faults, kind, inside, outside);
            }
        }
    }
    faults->region_cuts++;
    return side;
}

void faults_schedule_regions(struct faults *faults, uint32_t cut_off) {
    const uint64_t mean_us = faults->plan->region_fault_us;
    if (mean_us > 0) {
        const uint64_t after_us = faults_around(faults, cut_off != 0 ? mean_us : 2 * mean_us);
        world_at(faults->world, world_now_us(faults->world) + after_us, FAULTS_REGIONS, cut_off,
                 faults->phase);
    }
}

void faults_step_regions(struct faults *faults, uint32_t cut_off) {
    if (cut_off != 0) {
        faults_split(faults, cut_off, UINT32_MAX, true);
    }
    faults_schedule_regions(faults, cut_off != 0 ? 0 : cut_off_a_region(faults));
}

uint64_t faults_region_cuts(const struct faults *faults) {
    return faults->region_cuts;
}
