/* See site_series.h. */
#include "sim/servers/site_series.h"

#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sim/servers/site_run.h"

enum { MOST_PROCESSOR_SECONDS = 300 /* of a run: then it hangs */, LONG_SERIES = 100 };

#define TEXT_OF(name, text) text,
static const char *const event_texts[] = {SITE_EVENTS(TEXT_OF)};
static const char *const fault_texts[] = {SITE_FAULTS(TEXT_OF)};

struct job {
    pid_t pid; /* 0: the place is free */
    struct site_order order;
    char dir[PATH_MAX];
    struct site_result result;
};

struct tally {
    uint64_t passed, failed;
    unsigned running;
    struct site_result sum;
};

[[noreturn]] static void give_up(const char *what) {
    perror(what);
    exit(EXIT_FAILURE);
}

static void start_job(struct job *job, struct site_order order) {
    const char *temporary = getenv("TMPDIR");
    *job = (struct job){.order = order};
    (void)snprintf(job->dir, sizeof job->dir, "%s/redynamo-sim.XXXXXX",
                   temporary != NULL ? temporary : P_tmpdir);
    if (mkdtemp(job->dir) == NULL) {
        give_up(job->dir);
    }
    fflush(stdout);
    const pid_t pid = fork();
    if (pid < 0) {
        give_up("fork");
    }
    if (pid == 0) {
        (void)setrlimit(RLIMIT_CPU,
                        &(struct rlimit){MOST_PROCESSOR_SECONDS, MOST_PROCESSOR_SECONDS});
        if (!order.traces && dup2(open("/dev/null", O_WRONLY), STDOUT_FILENO) < 0) {
            give_up("/dev/null");
        }
        site_run(&order, job->dir, &job->result);
    }
    job->pid = pid;
}

static const char *name_of(const struct site_order *order) {
    return order->scenario != NULL ? order->scenario->name : site_plan_of(order->seed).mode;
}

static int remove_file(const char *path, const struct stat *, int, struct FTW *) {
    return remove(path);
}

static void add_up(struct site_result *sum, const struct site_result *one) {
    sum->simulated_us += one->simulated_us;
    for (size_t i = 0; i < SITE_EVENT_COUNT; i++) {
        sum->events[i] += one->events[i];
    }
    for (size_t i = 0; i < SITE_FAULT_COUNT; i++) {
        sum->faults[i] += one->faults[i];
    }
}

/* Waits until one has ended, and frees its place. */
static void end_job(const struct site_series *series, struct job *job, struct tally *tally) {
    int status;
    const pid_t pid = wait(&status);
    if (pid < 0) {
        give_up("wait");
    }
    while (job->pid != pid) {
        job++;
    }
    job->pid = 0;
    tally->running--;
    struct site_result *result = &job->result;
    const bool has_passed = status == 0 && result->simulated_us > 0;
    if (!has_passed && result->verdict[0] == '\0') {
        (void)snprintf(result->verdict, sizeof result->verdict, "died: %s %d",
                       WIFSIGNALED(status) ? "signal" : "status",
                       WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
    }
    if (!has_passed || (series->order.seed == series->last_seed &&
                        (series->scenarios == NULL || series->only != NULL))) {
        printf("seed %" PRIu64 " (%s, hash %016" PRIx64 "): %s\n", job->order.seed,
               name_of(&job->order), result->hash, has_passed ? "ok" : result->verdict);
    }
    tally->passed += has_passed;
    tally->failed += !has_passed;
    add_up(&tally->sum, result);
    if (nftw(job->dir, remove_file, 8, FTW_DEPTH | FTW_PHYS) != 0) {
        give_up(job->dir);
    }
}

/* Returns how many of them are zero. */
static unsigned print_counts(const uint64_t *counts, const char *const *texts, size_t count) {
    unsigned zeros = 0;
    for (size_t i = 0; i < count; i++) {
        printf("  %10" PRIu64 " %s\n", counts[i], texts[i]);
        zeros += counts[i] == 0;
    }
    return zeros;
}

static void report_counts(const struct site_series *series, struct tally *tally) {
    printf("  %10" PRIu64 " simulated seconds\n", tally->sum.simulated_us / SECOND);
    const unsigned zeros = print_counts(tally->sum.faults, fault_texts, SITE_FAULT_COUNT) +
                           print_counts(tally->sum.events, event_texts, SITE_EVENT_COUNT);
    if (zeros > 0 && series->only == NULL && tally->passed >= LONG_SERIES) {
        printf("FAIL: no run has reached %u of these\n", zeros);
        tally->failed++;
    }
}

/* Starts the run when there is a free place, unless the series leaves it out. */
static void offer(const struct site_series *series, struct site_order order, struct job *jobs,
                  struct tally *tally) {
    if (series->only != NULL && strcmp(name_of(&order), series->only) != 0) {
        return;
    }
    if (tally->running == series->jobs) {
        end_job(series, jobs, tally);
    }
    if (!series->ends_at_failure || tally->failed == 0) {
        while (jobs->pid != 0) {
            jobs++;
        }
        start_job(jobs, order);
        tally->running++;
    }
}

static void offer_scenarios(const struct site_series *series, struct site_order order,
                            struct job *jobs, struct tally *tally) {
    for (const struct site_scenario *const *list = series->scenarios; *list != NULL; list++) {
        for (order.scenario = *list; order.scenario->name != NULL; order.scenario++) {
            offer(series, order, jobs, tally);
        }
    }
}

bool site_series_run(const struct site_series *series) {
    const size_t bytes = series->jobs * sizeof(struct job);
    struct job *jobs = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct tally tally = {0};
    if (jobs == MAP_FAILED) {
        give_up("mmap");
    }
    for (struct site_order order = series->order; order.seed <= series->last_seed; order.seed++) {
        (series->scenarios != NULL ? offer_scenarios : offer)(series, order, jobs, &tally);
    }
    while (tally.running > 0) {
        end_job(series, jobs, &tally);
    }
    (void)munmap(jobs, bytes);
    if (tally.passed + tally.failed == 0) {
        printf("None of these seeds has a mode or scenario called '%s'\n", series->only);
    } else if (series->scenarios == NULL && series->order.seed != series->last_seed) {
        report_counts(series, &tally);
    }
    printf("%" PRIu64 " passed, %" PRIu64 " failed\n", tally.passed, tally.failed);
    return tally.failed == 0 && tally.passed > 0;
}
