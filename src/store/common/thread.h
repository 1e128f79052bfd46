/* Threads of the store. */
#ifndef RD_STORE_COMMON_THREAD_H
#define RD_STORE_COMMON_THREAD_H

#include <pthread.h>

#include "base/err.h"

/* Starts `run(arg)` in a thread with all signals blocked: they belong to the loop's thread. `name`, at most 15 bytes, is what top and others call it. To be joined. Error: RD_ENOMEM. */
enum rd_err thread_start(pthread_t *thread, const char *name, void *(*run)(void *arg), void *arg);

/* From now on the calling thread has a processor when others want it less: for work that nobody waits for. */
void thread_give_way(void);

#endif
