/* The end of a fuzz run, when all faults have healed: replicas are repaired, and the plain strings
 * and the stores are judged. Both steps note a violation in the run. */
#ifndef RD_SIM_ENDING_H
#define RD_SIM_ENDING_H

#include "sim/run.h"

/* Stops tombstone GC, lets anti-entropy finish where it is on, and reads all replicas of each plain
 * string. From then on the replicas of a key change only if it is read or written. */
void ending_repair(struct run *run);

/* Lets tombstone GC finish and stops it again. Then runs the checkers of judge.h. */
void ending_judge(struct run *run);

#endif
