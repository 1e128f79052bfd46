/* The replies to an instance of app_commands are those of one server (serial_order.h), also during
 * faults. The model runs each command with the time and the chances that its node had.
 *
 * A write that the guarantees do not put in order may merge with others in ways that no single
 * server shows. So replies are judged only until the first such write was sent. If there is none,
 * what the keys hold in the end is judged too. In a strict database check_strict.h judges all. */
#ifndef RD_SIM_APPS_CHECK_REPLIES_H
#define RD_SIM_APPS_CHECK_REPLIES_H

#include "sim/apps/audit.h"

/* Checks audit->app, and counts a FACT_SERIAL for each reply. Also demands that no two commands
 * have drawn with the same seed. */
void check_replies(struct audit *audit);

#endif
