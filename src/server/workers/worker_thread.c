/* See worker_thread.h. */
#include "server/workers/worker_thread.h"

#include <signal.h>

#define STACK_BYTES (8U << 20) /* scripts may nest as deeply as on the loop */

bool worker_thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg) {
    pthread_attr_t attributes;
    sigset_t all, before;
    if (pthread_attr_init(&attributes) != 0)
        return false;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    const bool is_started = pthread_attr_setstacksize(&attributes, STACK_BYTES) == 0 &&
                            pthread_create(thread, &attributes, run, arg) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    return is_started;
}
