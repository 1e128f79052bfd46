/* The checks of a fuzz run's applications, when all faults have ended. */
#ifndef RD_SIM_APPS_CHECK_APPS_H
#define RD_SIM_APPS_CHECK_APPS_H

#include "sim/apps/apps.h"
#include "sim/apps/audit.h"

/* Has each instance check itself, and then compares the home replicas of its keys. audit->app is
 * overwritten. */
void check_apps(struct audit *audit, const struct apps *apps);

/* check_serial.c, for a run without faults: sends the same commands, one after the other, to a
 * cluster of one node, and compares every reply. To be called before check_apps. */
void check_serial(struct audit *audit, const struct apps *apps);

/* For a plan with a strict database: demands that it serves, reads all that the instances have
 * there, and calls check_strict. To be called before check_apps, some of whose replies tell
 * times. */
void check_strict_apps(struct audit *audit, const struct apps *apps);

/* True if the home replicas of `key` have stored the same siblings. */
bool check_copies(struct world *world, const struct blob *key);

#endif
