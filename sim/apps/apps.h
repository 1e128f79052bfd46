/* The clients of a fuzz run's applications (app.h). Each sends a command or a pipeline to some
 * node, awaits the replies, and goes on from them or begins something else. They come in rushes, so
 * that commands on one key meet.
 *
 * The commands of a pipeline begin as a server begins them (commands_must_follow). A client that is
 * not answered for plan->patience_us goes on without; its node still runs the rest. */
#ifndef RD_SIM_APPS_APPS_H
#define RD_SIM_APPS_APPS_H

#include "sim/workload/plan.h"
#include "sim/world/world.h"

/* STEP: a is the client, b says of which start. PATIENCE: a is the client, b its pipeline. */
enum { APPS_STEP = WORLD_USER_KIND + 5, APPS_PATIENCE, APPS_PROLONG };

struct app;
struct apps;

/* Clients for a world (borrowed, as is the plan); they send nothing until apps_start. Free with
 * apps_free. */
struct apps *apps_new(struct world *world, const struct plan *plan);

/* Frees and nulls. */
void apps_free(struct apps **handle);

/* From now on they send, until there have been plan->app_calls calls, or until apps_stop. */
void apps_start(struct apps *apps);
void apps_stop(struct apps *apps);

/* For the world's hooks: an op with a command has ended; an event of the kinds above has come; a
 * node stores a row. */
void apps_answer(struct apps *apps, const struct op *op);
void apps_event(struct apps *apps, const struct sim_event *event);
void apps_see(struct apps *apps, uint32_t node, const struct effect *put);

/* All instances so far, oldest first. Borrowed. */
struct app *const *apps_instances(const struct apps *apps, size_t *count);

#endif
