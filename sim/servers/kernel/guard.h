/* A system call that is not simulated would make a run depend on its machine, or reach that
 * machine's network. So only those on memory and files are let through. */
#ifndef RD_SIM_SERVERS_KERNEL_GUARD_H
#define RD_SIM_SERVERS_KERNEL_GUARD_H

enum { GUARD_STATUS = 70 };

/* From now on any other call prints its number, and ends the process with GUARD_STATUS. Returns
 * false, with errno, if the system refuses the filter. */
bool guard_begin(void);

#endif
