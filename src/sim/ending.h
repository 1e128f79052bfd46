/* The end of a fuzz run, when all faults have healed: replicas are repaired, and the plain strings
 * and the stores are judged. Both steps note a violation in the run. */
#ifndef RD_SIM_ENDING_H
#define RD_SIM_ENDING_H

#include "sim/run.h"

/* Lets anti-entropy finish, where it is on, and reads all replicas of each plain string. */
void ending_repair(struct run *run);

/* Lets tombstone GC finish and turns it off. Then runs the checkers of judge.h. */
void ending_judge(struct run *run);

#endif
