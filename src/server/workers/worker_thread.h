/* Threads that compute beside the server's loop. */
#ifndef RD_SERVER_WORKERS_WORKER_THREAD_H
#define RD_SERVER_WORKERS_WORKER_THREAD_H

#include <pthread.h>
#include <stdbool.h>

/* Starts one that gets no signals, with a stack like the loop's. False: the system has none. */
bool worker_thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg);

#endif
