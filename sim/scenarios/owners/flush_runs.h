/* Random runs in which a database is truncated again and again, beside clients and faults.
 *
 * Each write adds its own number to one key: by APPEND, HSET, RPUSH, a long script or DYNSET. So
 * each read tells which writes it shows, and is judged by two rules:
 *
 * 1. It shows no write that was acknowledged before a flush began which ended before the read.
 * 2. It shows each acknowledged write, unless a flush may have come between the two.
 *
 * And no store has a covered row once its node has swept. */
#ifndef RD_SIM_SCENARIOS_OWNERS_FLUSH_RUNS_H
#define RD_SIM_SCENARIOS_OWNERS_FLUSH_RUNS_H

/* Tells some seeds, from RD_FIRST_SEED on if that is set, and many with RD_LONG or a planted bug.
 * Fails as a scenario does, and names the seed. */
void flush_runs_tell(void);

#endif
