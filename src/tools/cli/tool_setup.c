/* redynamo-tools setup: its options, and its exit status. */
#include <getopt.h>
#include <stdio.h>
#include <unistd.h>

#include "tools/setup/setup.h"
#include "tools/tool.h"

static const struct option options[] = {
    {"nodes", required_argument, NULL, 'n'},  {"join", no_argument, NULL, 'j'},
    {"token", required_argument, NULL, 't'},  {"tls", no_argument, NULL, 'T'},
    {"set", required_argument, NULL, 's'},    {"address", required_argument, NULL, 'a'},
    {"cert", required_argument, NULL, 'c'},   {"key", required_argument, NULL, 'k'},
    {"cacert", required_argument, NULL, 'C'}, {0}};

/* These return what is wrong, or NULL. */
static const char *take_task(struct setup_order *order, enum setup_task task) {
    const bool has_task = order->task != 0;
    order->task = task;
    order->hosts = optarg;
    return has_task ? "give only one of --nodes, --join and --token" : NULL;
}

static const char *take_text(const char **text) {
    const bool is_repeated = *text != NULL;
    *text = optarg;
    return is_repeated ? "only --set can be given more than once" : NULL;
}

static const char *take_option(struct setup_order *order, int option) {
    switch (option) {
    case 'n':
        return take_task(order, SETUP_FIRST);
    case 'j':
        return take_task(order, SETUP_JOIN);
    case 't':
        return take_task(order, SETUP_TOKEN);
    case 'a':
        return take_text(&order->address);
    case 'c':
        return take_text(&order->cert);
    case 'k':
        return take_text(&order->key);
    case 'C':
        return take_text(&order->ca);
    case 'T':
        order->tls = true;
        return NULL;
    case 's':
        return order->setting_count == SETUP_MOST_SETTINGS
                   ? "there are too many --set: write the settings into the configuration file"
                   : take_text(&order->settings[order->setting_count++]);
    default:
        return "setup takes no arguments but options. --join reads the token from standard input";
    }
}

static const char *check_together(const struct setup_order *order) {
    const bool is_first = order->task == SETUP_FIRST;
    const bool has_cert = order->cert != NULL;
    if (order->task == 0) {
        return "give one of --nodes, --join and --token";
    }
    if (!is_first && (order->tls || order->ca != NULL || order->setting_count > 0)) {
        return "--tls, --cacert and --set go with --nodes. The token carries them to other nodes";
    }
    if (order->task == SETUP_TOKEN && (has_cert || order->address != NULL)) {
        return "--token takes no other option";
    }
    if (has_cert != (order->key != NULL) || (is_first && has_cert != (order->ca != NULL))) {
        return is_first ? "--cert, --key and --cacert go together" : "--cert and --key go together";
    }
    if (order->task == SETUP_JOIN) {
        return isatty(STDIN_FILENO) ? "--join reads the token from standard input: add <token"
                                    : NULL;
    }
    return isatty(STDOUT_FILENO)
               ? "the token holds secrets, and goes to standard output: add >token"
               : NULL;
}

/* getopt's own messages would repeat a wrong option's value, which may be a secret. */
static bool parse(struct setup_order *order, int count, char **args) {
    char **argv = args - 1; /* the subcommand's name */
    const char *wrong = NULL;
    for (int at = 1, option = 0;
         wrong == NULL && (option = getopt_long(count + 1, argv, "-:", options, NULL)) != -1;
         at = optind) {
        if (option == '?' || option == ':') {
            fprintf(stderr, "redynamo-tools: '%.*s' %s\n", tool_shown_len(argv[at]), argv[at],
                    option == ':' ? "needs a value" : "is not an option of setup");
            return false;
        }
        wrong = take_option(order, option);
    }
    if (wrong == NULL) {
        wrong = optind <= count ? take_option(order, 0) : check_together(order);
    }
    if (wrong != NULL) {
        fprintf(stderr, "redynamo-tools: %s\n", wrong);
    }
    order->tls |= order->ca != NULL;
    return wrong == NULL;
}

enum tool_status tool_setup(int count, char **args) {
    struct setup_order order = {0};
    char reason[REASON_BYTES];
    if (!parse(&order, count, args)) {
        return TOOL_USAGE;
    }
    if (setup_run(&order, reason) != RD_OK) {
        fprintf(stderr, "redynamo-tools: %s. Nothing was changed.\n", reason);
        return TOOL_FAILED;
    }
    return TOOL_DONE;
}
