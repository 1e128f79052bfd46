/* redynamo-tools setup: its options, and its exit status. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "tools/options.h"
#include "tools/setup/setup.h"
#include "tools/tool.h"

/* NULL: the options go together. */
static const char *check_together(const struct setup_order *order) {
    const bool is_first = order->task == SETUP_FIRST;
    const bool has_cert = order->cert != NULL;
    if (!is_first && (order->tls || order->ca != NULL || order->setting_count > 0)) {
        return "--tls, --cacert and --set go with --nodes. The token carries them to other nodes";
    }
    if (order->plain_port != 0 && !(is_first && (order->tls || has_cert))) {
        return "--plain-port goes with --nodes and --tls";
    }
    if (order->task == SETUP_TOKEN && (has_cert || order->address != NULL)) {
        return "--token takes no other option";
    }
    if (has_cert != (order->key != NULL)) {
        return "--cert and --key go together";
    }
    if (order->ca != NULL && !has_cert) {
        return "--cacert goes with --cert and --key";
    }
    if (order->task == SETUP_JOIN) {
        return isatty(STDIN_FILENO) ? "--join reads the token from standard input: add <token"
                                    : NULL;
    }
    return isatty(STDOUT_FILENO)
               ? "the token holds secrets, and goes to standard output: add >token"
               : NULL;
}

static bool parse(struct setup_order *order, int count, char **args) {
    struct option_list settings = {.values = order->settings, .most = SETUP_MOST_SETTINGS};
    const char *nodes = NULL;
    const char *token = NULL;
    const char *plain_port = NULL;
    bool joins = false;
    const struct option_row rows[] = {{"nodes", .text = &nodes},
                                      {"join", .flag = &joins},
                                      {"token", .text = &token},
                                      {"tls", .flag = &order->tls},
                                      {"set", .list = &settings},
                                      {"address", .text = &order->address},
                                      {"cert", .text = &order->cert},
                                      {"key", .text = &order->key},
                                      {"cacert", .text = &order->ca},
                                      {"plain-port", .text = &plain_port},
                                      {0}};
    const int operands = options_read(rows, count, count, args);
    if (operands > 0) {
        fprintf(stderr, "redynamo-tools: setup takes only options. --join reads the token from "
                        "standard input\n");
    }
    if (operands != 0) {
        return false;
    }
    uint64_t port = 0;
    if (plain_port != NULL && (text_u64(plain_port, strlen(plain_port), &port) != RD_OK ||
                               port == 0 || port > UINT16_MAX)) {
        fprintf(stderr,
                "redynamo-tools: --plain-port takes a port from 1 to 65535, such as 7100\n");
        return false;
    }
    order->plain_port = (uint16_t)port;
    order->setting_count = settings.count;
    order->hosts = nodes != NULL ? nodes : token;
    order->task = nodes != NULL ? SETUP_FIRST : joins ? SETUP_JOIN : SETUP_TOKEN;
    const char *wrong = (nodes != NULL) + joins + (token != NULL) == 1
                            ? check_together(order)
                            : "give exactly one of --nodes, --join and --token";
    if (wrong != NULL) {
        fprintf(stderr, "redynamo-tools: %s\n", wrong);
    }
    order->tls |= order->task == SETUP_FIRST && order->cert != NULL;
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
