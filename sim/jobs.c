/* sim/jobs: see jobs.h.
 *
 * Each child takes the next seed that nobody has, until there is none, and writes one fuzz_result
 * per seed to its pipe; the counter lies in memory that all share. So all are busy to the end,
 * however long some seeds take. Results that come early wait for those before them. A child that
 * dies is replaced, and the seed it died of is a result, too. Signals that end the parent are read
 * like the pipes, and the children ignore them: a terminal sends them to all. */
#include "sim/jobs.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sim/world/parts/mem.h"

struct shared {     /* by all processes */
    uint64_t taken; /* seeds, from the first on */
    uint64_t at[];  /* by job: the seed that it is busy with */
};

struct job {
    pid_t child; /* 0: it has ended */
    int from;    /* the pipe's end for reading */
};

struct run {
    const struct fuzz_order *order; /* borrowed */
    uint64_t last;
    unsigned jobs;
    struct job *job;       /* owned */
    struct shared *shared; /* owned */
    size_t shared_bytes;
    sigset_t mask;               /* as it was before */
    struct fuzz_result *waiting; /* owned; in order of seeds */
    size_t waiting_count, waiting_cap;
    uint64_t next; /* the seed whose result is said next */
    jobs_done *done;
    void *arg;
    bool over; /* it wants to hear no more */
};

/* ---- the children
 * -------------------------------------------------------------------------------- */

static void work(const struct run *run, unsigned number, int to) {
    struct fuzz_order order = *run->order;
    for (;;) {
        struct fuzz_result result;
        uint64_t taken = __atomic_fetch_add(&run->shared->taken, 1, __ATOMIC_RELAXED);
        if (taken > run->last - run->order->seed) {
            _exit(0);
        }
        order.seed = run->shared->at[number] = run->order->seed + taken;
        fuzz_run(&order, &result);
        const char *at = (const char *)&result;
        for (size_t left = sizeof result; left > 0;) {
            ssize_t written = write(to, at, left);
            if (written <= 0) {
                _exit(1);
            }
            at += written;
            left -= (size_t)written;
        }
    }
}

static void start(struct run *run, unsigned number) {
    struct job *job = &run->job[number];
    int ends[2];
    fflush(NULL);
    if (pipe(ends) != 0 || (job->child = fork()) < 0) {
        perror("simulator");
        exit(2);
    }
    if (job->child == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        signal(SIGINT, SIG_IGN);
        signal(SIGTERM, SIG_IGN);
        sigprocmask(SIG_SETMASK, &run->mask, NULL);
        close(ends[0]);
        work(run, number, ends[1]);
    }
    close(ends[1]);
    job->from = ends[0];
}

static int finish(struct job *job) {
    int status = 0;
    close(job->from);
    while (waitpid(job->child, &status, 0) < 0 && errno == EINTR) {
    }
    job->child = 0;
    return status;
}

/* ---- results
 * ------------------------------------------------------------------------------------- */

static bool receive(struct job *job, struct fuzz_result *result) {
    char *at = (char *)result;
    for (size_t left = sizeof *result; left > 0;) {
        ssize_t got = read(job->from, at, left);
        if (got < 0 && errno == EINTR) {
            continue;
        }
        if (got <= 0) {
            return false;
        }
        at += got;
        left -= (size_t)got;
    }
    return true;
}

static void keep(struct run *run, const struct fuzz_result *result) {
    run->waiting =
        mem_grow(run->waiting, &run->waiting_cap, run->waiting_count + 1, sizeof *run->waiting);
    size_t at = run->waiting_count++;
    for (; at > 0 && run->waiting[at - 1].seed > result->seed; at--) {
        run->waiting[at] = run->waiting[at - 1];
    }
    run->waiting[at] = *result;
}

/* Says those whose turn has come; `all`: none that is missing will come any more. */
static void say(struct run *run, bool all) {
    size_t said = 0;
    while (!run->over && said < run->waiting_count &&
           (all || run->waiting[said].seed == run->next)) {
        run->over = !run->done(run->arg, &run->waiting[said++]);
        run->next++;
    }
    run->waiting_count -= said;
    if (said > 0) {
        memmove(run->waiting, run->waiting + said, run->waiting_count * sizeof *run->waiting);
    }
}

/* The job's pipe has something, or has ended. */
static void hear(struct run *run, unsigned number) {
    struct fuzz_result result;
    if (receive(&run->job[number], &result)) {
        keep(run, &result);
        return;
    }
    int status = finish(&run->job[number]);
    if (status == 0) {
        return;
    }
    result = (struct fuzz_result){.seed = run->shared->at[number]};
    snprintf(result.violation, sizeof result.violation, "died: the process ended by %s %d",
             WIFSIGNALED(status) ? "signal" : "exit status",
             WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
    keep(run, &result);
    start(run, number);
}

/* ---- the parent
 * ---------------------------------------------------------------------------------- */

/* Waits for results. Returns the signal by which the run is to end, or 0 when it is over. */
static int attend(struct run *run, int signals) {
    struct pollfd *polled = mem_zero((run->jobs + 1) * sizeof *polled);
    struct signalfd_siginfo info = {0};
    unsigned open = run->jobs;
    polled[run->jobs] = (struct pollfd){.fd = signals, .events = POLLIN};
    while (open > 0 && info.ssi_signo == 0 && !run->over) {
        for (unsigned i = 0; i < run->jobs; i++) {
            int from = run->job[i].child != 0 ? run->job[i].from : -1;
            polled[i] = (struct pollfd){.fd = from, .events = POLLIN};
        }
        if (poll(polled, run->jobs + 1, -1) < 0) {
            continue;
        }
        if (polled[run->jobs].revents != 0 && read(signals, &info, sizeof info) < 0) {
            info.ssi_signo = 0;
        }
        open = 0;
        for (unsigned i = 0; i < run->jobs; i++) {
            if (polled[i].revents != 0) {
                hear(run, i);
            }
            open += run->job[i].child != 0;
        }
        say(run, false);
    }
    free(polled);
    return (int)info.ssi_signo;
}

int jobs_run(const struct fuzz_order *order, uint64_t last, unsigned jobs, jobs_done *done,
             void *arg) {
    struct run run = {.order = order,
                      .last = last,
                      .jobs = last - order->seed < jobs ? (unsigned)(last - order->seed) + 1 : jobs,
                      .next = order->seed,
                      .done = done,
                      .arg = arg};
    sigset_t ends;
    run.shared_bytes = sizeof *run.shared + run.jobs * sizeof run.shared->at[0];
    run.shared =
        mmap(NULL, run.shared_bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert(run.shared != MAP_FAILED);
    run.job = mem_zero(run.jobs * sizeof *run.job);
    sigemptyset(&ends);
    sigaddset(&ends, SIGINT);
    sigaddset(&ends, SIGTERM);
    sigprocmask(SIG_BLOCK, &ends, &run.mask);
    int signals = signalfd(-1, &ends, SFD_CLOEXEC | SFD_NONBLOCK);
    assert(signals >= 0);
    for (unsigned i = 0; i < run.jobs; i++) {
        start(&run, i);
    }
    int ended_by = attend(&run, signals);
    for (unsigned i = 0; i < run.jobs; i++) {
        if (run.job[i].child != 0) {
            kill(run.job[i].child, SIGKILL);
            finish(&run.job[i]);
        }
    }
    say(&run, true);
    close(signals);
    sigprocmask(SIG_SETMASK, &run.mask, NULL);
    munmap(run.shared, run.shared_bytes);
    free(run.waiting);
    free(run.job);
    return ended_by;
}
