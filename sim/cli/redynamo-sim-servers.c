/* redynamo-sim-servers: runs whole servers in one process, under faults. Flags and wiring.
 *
 * It is linked with all of redynamo-server. The linker's --wrap=main has the process begin here,
 * and leaves the server's own `main` to be called once for each node. */
#include <event2/event.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/servers/scenarios/scenarios.h"
#include "sim/servers/site_series.h"

int main_of_server(int argc, char **argv) __asm__("__real_main");
int main_of_simulator(int argc, char **argv) __asm__("__wrap_main");

struct kernel *running_kernel;

enum { USAGE_STATUS = 2 };

static int show_usage(FILE *to, int status) {
    fprintf(to,
            "usage: redynamo-sim-servers --seeds FIRST[:LAST] [--scenarios] [--only NAME]\n"
            "                            [--jobs N] [--trace] [--plant BUG]\n"
            "\n"
            "Runs whole servers with simulated threads, time and TCP, and judges what their\n"
            "clients see. doc/internals/whole-servers.md says more.\n"
            "\n"
            "  --scenarios   each seed runs the scenarios, in place of random faults\n"
            "  --only NAME   only the seeds of this mode, or only this scenario\n"
            "  --plant BUG   wakes a bug of replication/core/planted.h, and stops at a failure\n");
    return status;
}

/* Returns where the number ends, or NULL if there is none. */
static const char *parse_number(const char *text, uint64_t *out) {
    char *end = NULL;
    *out = strtoull(text, &end, 10);
    return text[0] >= '0' && text[0] <= '9' && *out < UINT64_MAX ? end : NULL;
}

static bool parse_seeds(const char *text, struct site_series *series) {
    const char *end = parse_number(text, &series->order.seed);
    series->last_seed = series->order.seed;
    if (end != NULL && *end == ':') {
        end = parse_number(end + 1, &series->last_seed);
    }
    return end != NULL && *end == '\0' && series->order.seed <= series->last_seed;
}

static bool parse_jobs(const char *text, struct site_series *series) {
    uint64_t jobs = 0;
    const char *end = parse_number(text, &jobs);
    series->jobs = jobs < SITE_MOST_JOBS ? (unsigned)jobs : SITE_MOST_JOBS;
    return end != NULL && *end == '\0' && jobs > 0;
}

static bool parse_bug(const char *text, enum planted_bug *out) {
#define BUG_ROW(name, text) {#name, PLANTED_##name},
    static const struct {
        const char *name;
        enum planted_bug bug;
    } bugs[] = {PLANTED_SERVER_BUGS(BUG_ROW)};
    for (size_t i = 0; i < sizeof bugs / sizeof *bugs; i++) {
        if (strcmp(text, bugs[i].name) == 0) {
            *out = bugs[i].bug;
            return true;
        }
    }
    return false;
}

static bool take_option(int option, const char *value, struct site_series *series) {
    static const struct site_scenario *const scenarios[] = {
        scenarios_of_random_changes, scenarios_of_holds,           scenarios_of_moves,
        scenarios_of_counts,         scenarios_of_pipelines,       scenarios_of_blocked_clients,
        scenarios_of_flushes,        scenarios_of_absent_replicas, NULL};
    switch (option) {
    case 's':
        return parse_seeds(value, series);
    case 'j':
        return parse_jobs(value, series);
    case 'c':
        series->scenarios = scenarios;
        return true;
    case 'o':
        series->only = value;
        return true;
    case 't':
        series->order.traces = true;
        return true;
    case 'p':
        series->ends_at_failure = true;
        return parse_bug(value, &series->order.planted);
    default:
        return false;
    }
}

/* libevent warns that only one event loop of a process can have signals. */
static void on_libevent_line(int, const char *line) {
    if (strstr(line, "Added a signal") == NULL) {
        fprintf(stderr, "libevent: %s\n", line);
    }
}

int main_of_simulator(int argc, char **argv) {
    static const struct option options[] = {
        {"seeds", required_argument, NULL, 's'}, {"jobs", required_argument, NULL, 'j'},
        {"scenarios", no_argument, NULL, 'c'},   {"only", required_argument, NULL, 'o'},
        {"trace", no_argument, NULL, 't'},       {"plant", required_argument, NULL, 'p'},
        {"help", no_argument, NULL, 'h'},        {0}};
    struct site_series series = {.order = {.seed = 1, .server_main = main_of_server}, .jobs = 1};
    for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;) {
        if (option == 'h') {
            return show_usage(stdout, EXIT_SUCCESS);
        }
        if (!take_option(option, optarg, &series)) {
            return show_usage(stderr, USAGE_STATUS);
        }
    }
    if (optind < argc || series.last_seed < series.order.seed) {
        return show_usage(stderr, USAGE_STATUS);
    }
    series.jobs = series.order.traces ? 1 : series.jobs;
    /* The environment must not change a run, nor hear of it. */
    (void)setenv("TZ", "UTC0", 1);
    (void)unsetenv("NOTIFY_SOCKET");
    event_set_log_callback(on_libevent_line);
    return site_series_run(&series) ? EXIT_SUCCESS : EXIT_FAILURE;
}
