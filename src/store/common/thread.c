/* Threads of the store; see thread.h. */
#include "store/common/thread.h"

#include <signal.h>
#include <sys/resource.h>

#define GIVE_WAY 10 /* of 19 steps of nice; Linux has them for each thread */

enum rd_err thread_start(pthread_t *thread, const char *name, void *(*run)(void *arg), void *arg) {
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int error = pthread_create(thread, NULL, run, arg);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (error == 0) {
        (void)pthread_setname_np(*thread, name);
    }
    return error == 0 ? RD_OK : RD_ENOMEM;
}

void thread_give_way(void) {
    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + GIVE_WAY);
}
