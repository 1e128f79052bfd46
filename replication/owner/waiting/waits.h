/* Records why a command waits (wait_reason.h), and says what follows from each reason. */
#ifndef RD_REPLICATION_OWNER_WAITING_WAITS_H
#define RD_REPLICATION_OWNER_WAITING_WAITS_H

#include "replication/owner/common/state.h"

/* When a command makes way for others (parking.h). */
enum wait_parking {
    PARKS_NEVER,   /* the commands behind it would wait for the same */
    PARKS_LATER,   /* after a brief wait */
    PARKS_AT_ONCE, /* if the owner can keep it */
    PARKS_ALWAYS   /* at once; it is returned if the owner cannot keep it */
};

/* How the commands with one reason are treated. The numbers are rules of parking.h. */
struct wait_rule {
    const char *name; /* for the trace */
    enum wait_parking parking;
    bool joins_lines;     /* when it is parked (4 and 5) */
    bool is_for_minority; /* it is also parked by rule 6, and its pipeline with it (7) */
    bool is_brief;        /* the first time that it is parked, its sender asks again at once (2) */
    bool extends_deadlines; /* for as long as it lasts */
};

/* Returns the rule (static) of the reason that the command has stored. */
const struct wait_rule *waits_rule(const struct owner_command *command);

/* Stores the reason, and traces it if it is new. */
void waits_note(struct owners *owners, struct owner_command *command, enum wait_reason reason);

/* The next three only look at the command's keys, so they also suit one that has not been tried. */

/* Returns WAIT_JOB, WAIT_LOCK or WAIT_NONE. */
enum wait_reason waits_find_job(const struct owner_command *command);

/* Returns WAIT_ROW, WAIT_PULL, WAIT_CATCH_UP or WAIT_NONE. */
enum wait_reason waits_find_row(const struct owner_command *command);

/* Returns WAIT_LINE, WAIT_STALLED_LINE or WAIT_NONE. */
enum wait_reason waits_find_line(const struct owner_command *command);

#endif
