/* metrics-port from outside: what it serves, whom it lets in, and what bad clients can cost.
 * promtool and Prometheus check the formats, in redis-tests/page. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/prng.h"
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "tests/lib/certificates.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define LOOPBACK "127.0.0.1"
#define MOST_CONNECTIONS 64
#define SKEW_SECONDS 30 /* the time in the metrics may differ from ours by this much */
#define DRIP_SECONDS 30 /* by then a client that never ends its request is closed */

#define CHECKS_AT_ONCE 120

/* Headers that log in. */
#define AS_DEFAULT "Authorization: Basic ZGVmYXVsdDo/Pz9+fn46eA==\r\n" /* default:???~~~:x */
#define AS_NO_NAME "Authorization: basic Oj8/P35+fjp4\r\n"             /* :???~~~:x */
#define AS_ANN "Authorization: Basic YW5uOnB3\r\n"                     /* ann:pw */

static struct cluster *cluster;
static struct client client; /* of the first node */
static int port;             /* its metrics-port */
static struct buf answer;    /* the last one, ended by a zero */

static void configure(size_t count, const char *directives) {
    char all[NODE_DIRECTIVES];
    port = proc_port();
    cluster = cluster_make(count, directives);
    snprintf(all, sizeof all, "metrics-port %d\n%s", port, directives);
    node_configure(&cluster->nodes[0], cluster, all);
}

static void start(size_t count, const char *directives) {
    configure(count, directives);
    for (size_t i = 0; i < count; i++) {
        node_start(&cluster->nodes[i]);
    }
    cluster_wait(cluster);
    client_open(&client, cluster->nodes[0].port);
}

static void stop(void) {
    client_close(&client);
    cluster_free(&cluster);
    buf_free(&answer);
}

/* A connection to the metrics-port at one of this machine's addresses; -1: it is refused. */
static int dial(const char *host) {
    const struct timeval patience = {WAIT_SECONDS, 0};
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ck_assert_int_eq(inet_pton(AF_INET, host, &to.sin_addr), 1);
    ck_assert_int_eq(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience), 0);
    if (connect(fd, (struct sockaddr *)&to, sizeof to) != 0) {
        close(fd);
        return -1;
    }
    return fd;
}

static bool say(int fd, const char *text) {
    return send(fd, text, strlen(text), MSG_NOSIGNAL) == (ssize_t)strlen(text);
}

/* Reads until the server closes the connection. Returns the status; 0: there was no answer. */
static int hear(int fd) {
    char piece[4096];
    ssize_t got;
    buf_truncate(&answer, 0);
    while ((got = recv(fd, piece, sizeof piece, 0)) > 0) {
        ck_assert_int_eq(buf_append(&answer, piece, (size_t)got), RD_OK);
    }
    ck_assert_msg(got == 0 || errno == ECONNRESET, "the server left the connection open");
    close(fd);
    ck_assert_int_eq(buf_append(&answer, "", 1), RD_OK);
    return buf_len(&answer) > 12 ? (int)strtol((const char *)buf_data(&answer) + 9, NULL, 10) : 0;
}

static int get_at(const char *host, const char *path, const char *headers) {
    char request[1024];
    int fd = dial(host);
    snprintf(request, sizeof request, "GET %s HTTP/1.1\r\n%s\r\n", path, headers);
    ck_assert(say(fd, request));
    return hear(fd);
}

static int get(const char *path, const char *headers) {
    return get_at(LOOPBACK, path, headers);
}

static const char *find(const char *text) {
    return memmem(buf_data(&answer), buf_len(&answer), text, strlen(text));
}

/* Scrapes, and returns the first sample whose line begins so; -1: there is none. */
static double scrape(const char *begins) {
    char line[256];
    snprintf(line, sizeof line, "\nredynamo_%s", begins);
    ck_assert_int_eq(get("/metrics", ""), 200);
    const char *at = find(line);
    return at != NULL ? strtod(strchr(at, ' '), NULL) : -1;
}

static double scrape_peer(const char *metric, size_t node) {
    char begins[200];
    snprintf(begins, sizeof begins, "%s{peer=\"" LOOPBACK ":%d\"", metric,
             cluster->nodes[node].port);
    return scrape(begins);
}

/* ---- metrics --------------------------------------------------------------------------------- */

static int head(const char *path) {
    char request[128];
    const int fd = dial(LOOPBACK);
    snprintf(request, sizeof request, "HEAD %s HTTP/1.1\r\n\r\n", path);
    ck_assert(say(fd, request));
    const int status = hear(fd);
    ck_assert_str_eq(find("\r\n\r\n"), "\r\n\r\n");
    return status;
}

static bool is_master(void) {
    char port[16];
    (void)snprintf(port, sizeof port, "\"%d\"", cluster->nodes[0].port);
    return strstr(ask(&client, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"), port) != NULL;
}

START_TEST(head_gets_the_answer_without_its_body) {
    start(2, "");
    WAIT_FOR(head("/ready") == 200);
    ck_assert_ptr_nonnull(find("Content-Length: 6\r\n"));
    ck_assert_int_eq(head("/health"), 200);
    ck_assert_int_eq(head("/metrics"), 200);
    ck_assert_int_eq(head("/none"), 404);
    WAIT_FOR(head("/master") == (is_master() ? 200 : 503));
    expect_soon(&client, "+OK", "SET founded 1");
    node_kill(&cluster->nodes[1]);
    WAIT_FOR(head("/ready") == 503);
    stop();
}
END_TEST

START_TEST(metrics_say_what_info_says) {
    start(1, "cache-size 3mb\ncluster-name 'a\"b\\c'\n");
    for (int i = 0; i < 7; i++) {
        expect(&client, "+OK", "SET key%d value", i);
    }
    expect(&client, "-WRONGTYPE*", "LPUSH key0 x");
    expect(&client, "+OK", "SELECT 3");
    expect(&client, "+OK", "SET key value");
    ck_assert_double_eq(scrape("commands_total{cmd=\"set\"}"), 8);
    ck_assert_double_eq(scrape("commands_failed_total{cmd=\"lpush\"}"), 1);
    ck_assert_double_eq(scrape("errors_total{err=\"WRONGTYPE\"}"), 1);
    ck_assert_double_eq(scrape("command_duration_seconds_bucket{cmd=\"set\",le=\"+Inf\"}"), 8);
    ck_assert_double_eq(scrape("db_keys{db=\"db0\"}"), 7);
    ck_assert_double_eq(scrape("db_keys{db=\"db3\"}"), 1);
    ck_assert_double_eq(scrape("cache_size_bytes "), 3 << 20);
    ck_assert_double_eq_tol(scrape("time_seconds "), (double)proc_wall_ms() / 1000, SKEW_SECONDS);
    double processed = scrape("commands_processed_total ");
    ck_assert_double_eq_tol(processed, (double)client_info(&client, "total_commands_processed"),
                            1.5);
    ck_assert(find("cluster_name=\"a\\\"b\\\\c\"") && !find("# EOF"));
    ck_assert(find("\n# TYPE redynamo_turns_total counter\n"));
    ck_assert_int_eq(get("/metrics", "Accept: application/openmetrics-text;version=1.0.0\r\n"),
                     200);
    ck_assert(find("\n# TYPE redynamo_turns counter\n") && find("\n# EOF\n"));
    stop();
}
END_TEST

static bool page_shows(const char *text) {
    return get("/problems", "") == 200 && find(text) != NULL;
}

/* Only the first node has a metrics-port. */
START_TEST(page_and_metrics_show_the_problems_of_other_members) {
    struct client other;
    char labels[128];
    start(3, "partitions 16\nfailure-timeout 1500\nstrict-databases 1\n");
    expect_soon(&client, "+OK", "SET key %010000d", 0);
    WAIT_FOR(page_shows("All is well."));
    client_open(&other, cluster->nodes[2].port);
    expect(&other, "+OK", "CONFIG SET maxmemory 1000");
    client_close(&other);
    snprintf(labels, sizeof labels, LOOPBACK ":%d is above maxmemory", cluster->nodes[2].port);
    WAIT_FOR(page_shows(labels) && find("Needs attention:"));
    snprintf(labels, sizeof labels,
             "{code=\"maxmemory_full\",severity=\"critical\",subject=\"" LOOPBACK ":%d\"",
             cluster->nodes[2].port);
    WAIT_FOR(get("/metrics", "") == 200 && find(labels));
    node_pause(&cluster->nodes[2]);
    ck_assert(page_shows("member_suspect") || find("member_down"));
    node_kill(&cluster->nodes[1]);
    WAIT_FOR(page_shows("no_quorum"));
    WAIT_FOR(get("/metrics", "") == 200 && find("{code=\"no_majority\""));
    node_resume(&cluster->nodes[2]);
    stop();
}
END_TEST

START_TEST(a_member_of_the_last_release_reports_its_health) {
    configure(2, "partitions 16\n");
    node_start(&cluster->nodes[0]);
    cluster->nodes[1].program = node_last_server();
    node_start(&cluster->nodes[1]);
    cluster_wait(cluster);
    client_open(&client, cluster->nodes[0].port);
    expect_soon(&client, "+OK", "SET key value");
    WAIT_FOR(page_shows("All is well."));
    WAIT_FOR(proc_run(NULL, "%s status --from " LOOPBACK ":%d", proc_built("src/redynamo-tools"),
                      cluster->nodes[0].port) == 0);
    stop();
}
END_TEST

/* Whichever node is the owner, this one has waited for it or for a follower. */
START_TEST(peers_are_timed_in_a_whole_database) {
    start(3, "");
    expect(&client, "+OK", "SELECT 1");
    expect_soon(&client, ":*", "INCR n");
    const double before = scrape_peer("peer_response_duration_seconds_count", 1) +
                          scrape_peer("peer_response_duration_seconds_count", 2);
    for (int i = 0; i < 20; i++) {
        expect_soon(&client, ":*", "INCR n");
    }
    WAIT_FOR(scrape_peer("peer_response_duration_seconds_count", 1) +
                 scrape_peer("peer_response_duration_seconds_count", 2) >=
             before + 10);
    stop();
}
END_TEST

START_TEST(the_page_has_the_last_hot_keys) {
    start(1, "slowlog-log-slower-than -1\n");
    ck_assert_double_eq(scrape("master "), 1);
    expect(&client, "+OK", "HOTKEYS START METRICS 1 NET");
    expect(&client, "+OK", "SET favourite 1");
    expect(&client, "+OK", "HOTKEYS STOP");
    expect(&client, "+OK", "ACL SETUSER ann on >pw +info");
    ck_assert(get("/status", "") == 200 && find("favourite") && find("only-this-node"));
    ck_assert(get("/status", AS_ANN) == 200 && !find("favourite"));
    expect(&client, "+OK", "HOTKEYS RESET");
    ck_assert(get("/status", "") == 200 && !find("favourite"));
    stop();
}
END_TEST

START_TEST(an_offline_member_lags_until_it_is_back) {
    start(3, "");
    for (int i = 0; i < 20; i++) {
        expect(&client, "+OK", "SET key%d value", i);
    }
    WAIT_FOR(scrape_peer("peer_response_duration_seconds_count", 2) >= 20);
    ck_assert_double_gt(scrape_peer("peer_response_duration_seconds_sum", 2), 0);
    node_kill(&cluster->nodes[2]);
    WAIT_FOR(scrape_peer("peer_up", 2) == 0);
    expect(&client, "+OK", "SET missed value");
    WAIT_FOR(scrape_peer("peer_replication_lag_seconds", 2) > 0);
    ck_assert_double_ge(scrape_peer("peer_hints_pending", 2), 1);
    ck_assert_double_gt(scrape("replication_lag_seconds "), 0);
    node_start(&cluster->nodes[2]);
    WAIT_FOR(scrape("replication_lag_seconds ") == 0 && scrape_peer("peer_up", 2) == 1);
    stop();
}
END_TEST

/* The stopped node finds two scrapes, and behind them a command. That is served before the first
 * scrape has come to the commands' counters. The second visitor leaves without its answer. */
START_TEST(clients_are_served_during_a_scrape) {
    struct raw other;
    start(1, "");
    raw_open(&other, cluster->nodes[0].port);
    int fd = dial(LOOPBACK), leaving = dial(LOOPBACK);
    ck_assert_int_eq(get("/metrics", ""), 200); /* so all three have been accepted */
    node_pause(&cluster->nodes[0]);
    ck_assert(say(fd, "GET /metrics HTTP/1.1\r\n\r\n"));
    ck_assert(say(leaving, "GET /metrics HTTP/1.1\r\n\r\n"));
    close(leaving);
    raw_command(&other, "ECHO meanwhile");
    node_resume(&cluster->nodes[0]);
    ck_assert_int_eq(hear(fd), 200);
    ck_assert(find("\nredynamo_commands_total{cmd=\"echo\"} 1\n"));
    ck_assert_double_eq(scrape("commands_total{cmd=\"echo\"}"), 1);
    raw_close(&other);
    stop();
}
END_TEST

/* The checks of 30 load balancers wait while the node is busy. Returns the turns that they take. */
static long long count_turns_of_checks(void) {
    int checks[CHECKS_AT_ONCE];
    const long long before = client_info(&client, "turns");
    node_pause(&cluster->nodes[0]);
    for (size_t i = 0; i < CHECKS_AT_ONCE; i++) {
        checks[i] = dial(LOOPBACK);
        ck_assert(say(checks[i], "GET /health HTTP/1.0\r\n\r\n"));
    }
    node_resume(&cluster->nodes[0]);
    for (size_t i = 0; i < CHECKS_AT_ONCE; i++) {
        ck_assert_int_eq(hear(checks[i]), 200);
    }
    return client_info(&client, "turns") - before;
}

/* Timers add turns if the test is held up, so one quick attempt is enough. */
START_TEST(many_checks_share_a_turn) {
    start(1, "");
    WAIT_FOR(count_turns_of_checks() < CHECKS_AT_ONCE / 2);
    stop();
}
END_TEST

/* Replaces what is in `out` by files of the source tree, and ends it with a zero. */
static const char *read_both(const char *first, const char *second, struct buf *out) {
    ck_assert_int_eq(proc_run(out, "cd '%s' && cat %s %s", proc_source(""), first, second), 0);
    ck_assert_ptr_nonnull(buf_data(out));
    return (const char *)buf_data(out);
}

/* Copies the next name of a metric, without what histograms add to it, and moves behind it. */
static bool next_metric(const char **at, char name[128]) {
    static const char *const added[] = {"_bucket", "_count", "_sum"};
    *at = strstr(*at, "redynamo_");
    if (*at == NULL) {
        return false;
    }
    size_t len = strspn(*at, "abcdefghijklmnopqrstuvwxyz0123456789_");
    snprintf(name, 128, "%.*s", (int)len, *at);
    *at += len;
    for (size_t i = 0; i < COUNT(added); i++) {
        char *end = strrchr(name, '_');
        if (strcmp(end, added[i]) == 0) {
            *end = '\0';
        }
    }
    return true;
}

START_TEST(manual_alerts_and_dashboard_name_real_metrics) {
    char name[128], wanted[160], certificates[PROC_PATH], directives[NODE_DIRECTIVES];
    struct buf manual = {0}, contrib = {0};
    size_t count = 0;
    proc_temp_dir(certificates);
    certificates_make(certificates);
    snprintf(directives, sizeof directives,
             "tls-port %d\ntls-auth-clients no\ntls-cert-file %.400s/server.crt\n"
             "tls-key-file %.400s/server.key\n",
             proc_port(), certificates, certificates);
    start(1, directives);
    expect(&client, "+OK", "DYNCLUSTER BACKUP SAVED BACKUP");
    expect(&client, "+OK", "DYNCLUSTER BACKUP SAVED CUT 1 1 1");
    ck_assert_int_eq(get("/metrics", ""), 200);
    const char *texts[] = {read_both("doc/reference/info.md", "doc/operate/monitoring.md", &manual),
                           read_both("contrib/prometheus/*", "contrib/grafana/*", &contrib)};
    for (size_t i = 0; i < COUNT(texts); i++) {
        for (const char *at = texts[i]; next_metric(&at, name); count++) {
            snprintf(wanted, sizeof wanted, "\n# TYPE %s ", name);
            ck_assert_msg(find(wanted) || strcmp(name, "redynamo_version") == 0 ||
                              strcmp(name, "redynamo_commit") == 0,
                          "there is no metric %s", name);
        }
    }
    ck_assert_uint_gt(count, 200);
    for (const char *at = (const char *)buf_data(&answer); next_metric(&at, name);) {
        ck_assert_msg(strstr(texts[0], name), "the manual does not have %s", name);
    }
    buf_free(&manual);
    buf_free(&contrib);
    stop();
}
END_TEST

/* ---- who gets in ----------------------------------------------------------------------------- */

START_TEST(passwords_and_rights_count) {
    start(1, "");
    expect(&client, "+OK", "CONFIG SET requirepass ???~~~:x");
    ck_assert_int_eq(get("/metrics", ""), 401);
    ck_assert(find("WWW-Authenticate: Basic") && !find("redynamo_"));
    ck_assert_int_eq(get("/metrics", AS_DEFAULT), 200);
    ck_assert_int_eq(get("/metrics", AS_NO_NAME "Host: db.example\r\n"), 200);
    ck_assert_int_eq(get("/metrics", AS_ANN), 401);
    expect(&client, "[[*\"auth\"*\"ann\"*metrics-port*]]", "ACL LOG");
    ck_assert_uint_eq(node_log_lines(&cluster->nodes[0], "Wrong password"), 1);
    expect(&client, "+OK", "ACL SETUSER ann on >pw +get");
    ck_assert_int_eq(get("/metrics", AS_ANN), 403);
    expect(&client, "+OK", "ACL SETUSER ann +info");
    ck_assert_int_eq(get("/metrics", AS_ANN), 200);
    ck_assert_int_eq(get("/nothing", AS_ANN), 404);
    expect(&client, "+OK", "ACL SETUSER ann off");
    ck_assert_int_eq(get("/metrics", AS_ANN), 401);
    stop();
}
END_TEST

START_TEST(the_page_shows_only_what_a_user_may_read) {
    static const char *const paths[] = {"/", "/status", "/lookup?key=secret"};
    start(1, "slowlog-log-slower-than 0\n");
    expect(&client, "+OK", "SET secret treasure");
    expect(&client, "+OK", "SET \"ann\\x00&\" hers");
    expect(&client, "+OK", "ACL SETUSER ann on >pw ~ann* %%W~secret +@read");
    expect(&client, "+OK", "CONFIG SET requirepass ???~~~:x");
    for (size_t i = 0; i < COUNT(paths); i++) {
        ck_assert_int_eq(get(paths[i], ""), 401);
        ck_assert_int_eq(get(paths[i], AS_ANN), 200);
        ck_assert(!find("treasure"));
        ck_assert_int_eq(get(paths[i], AS_DEFAULT), 200);
        ck_assert(find(i == 0 ? "Content-Security-Policy: default-src 'none'" : "treasure"));
    }
    ck_assert_int_eq(get("/problems", ""), 401);
    ck_assert_int_eq(get("/problems", AS_ANN), 403);
    expect(&client, "[*\"key\"*\"secret\"*\"ann\"*name=status-page*]", "ACL LOG");
    ck_assert_int_eq(get("/lookup?monkey=1&key=ann%00%26", AS_ANN), 200);
    ck_assert(find("hers"));
    ck_assert_int_eq(get("/lookup", AS_ANN), 400);
    stop();
}
END_TEST

START_TEST(a_lookup_needs_the_right_to_read_the_type) {
    start(1, "");
    expect(&client, "+OK", "SET text treasure");
    expect(&client, ":1", "HSET hash field treasure");
    expect(&client, ":1", "INCR count");
    expect(&client, ":424242", "INCRBY count 424241");
    expect(&client, "+OK", "ACL SETUSER ann on >pw ~* +@read -@hash");
    ck_assert_int_eq(get("/lookup?key=text", AS_ANN), 200);
    ck_assert(find("treasure") && !find("NOPERM"));
    ck_assert_int_eq(get("/lookup?key=hash", AS_ANN), 200);
    ck_assert(!find("treasure") && !find("field") && find("to run the 'hscan' command"));
    expect(&client, "+OK", "ACL SETUSER ann +@hash -@string");
    ck_assert_int_eq(get("/lookup?key=hash", AS_ANN), 200);
    ck_assert(find("treasure") && !find("NOPERM"));
    ck_assert_int_eq(get("/lookup?key=text", AS_ANN), 200);
    ck_assert(!find("treasure") && find("to run the 'getrange' command"));
    ck_assert_int_eq(get("/lookup?key=count", AS_ANN), 200);
    ck_assert(!find("424242") && find("to run the 'getrange' command"));
    ck_assert_int_eq(get("/lookup?key=text&name=other", AS_ANN), 400);
    stop();
}
END_TEST

START_TEST(bind_and_protected_mode_count) {
    char outer[64], directives[128] = "";
    bool has_outer = proc_outer_address(outer);
    if (has_outer) {
        snprintf(directives, sizeof directives, "bind " LOOPBACK " %s\n", outer);
    }
    start(1, directives);
    ck_assert_int_eq(dial("127.0.0.2"), -1);
    ck_assert_int_eq(get("/metrics", "Host: localhost:1\r\n"), 200);
    ck_assert_int_eq(get("/metrics", "Host: [::1]:1\r\n"), 200);
    ck_assert_int_eq(get("/metrics", "Host: 127.0.0.1.example:1\r\n"), 403);
    if (has_outer) {
        ck_assert_int_eq(get_at(outer, "/metrics", ""), 403);
        expect(&client, "+OK", "CONFIG SET requirepass ???~~~:x");
        ck_assert_int_eq(get_at(outer, "/metrics", AS_DEFAULT), 200);
    } else {
        puts("skipped: protected mode on metrics-port, since this machine has only loopback");
    }
    stop();
    ck_assert_int_eq(proc_run(&answer,
                              "'%s' --bind 0.0.0.0 --protected-mode no --metrics-port %d "
                              "--check-config",
                              proc_built("src/redynamo-server"), port),
                     0);
    ck_assert(find("(HTTP) can read all data"));
    buf_free(&answer);
}
END_TEST

/* ---- bad clients ----------------------------------------------------------------------------- */

static long open_files(void) {
    struct buf count = {0};
    ck_assert_int_eq(proc_run(&count, "ls /proc/%d/fd | wc -l", (int)cluster->nodes[0].pid), 0);
    long files = strtol((const char *)buf_data(&count), NULL, 10);
    buf_free(&count);
    return files;
}

START_TEST(half_open_connections_keep_nobody_out) {
    int fds[4 * MOST_CONNECTIONS];
    start(1, "");
    long before = open_files();
    for (size_t i = 0; i < COUNT(fds); i++) {
        fds[i] = dial(LOOPBACK);
        ck_assert(say(fds[i], i % 2 == 0 ? "" : "GET /metrics HTTP/1.1\r\nX: "));
    }
    ck_assert_int_eq(get("/metrics", ""), 200);
    expect(&client, "+PONG", "PING");
    ck_assert_int_le(open_files(), before + MOST_CONNECTIONS);
    for (size_t i = 0; i < COUNT(fds) - MOST_CONNECTIONS; i++) {
        ck_assert_int_eq(hear(fds[i]), 0);
    }
    for (int i = 0; getenv("RD_LONG") != NULL && say(fds[COUNT(fds) - 1], "x"); i++) {
        ck_assert_msg(i < 2 * DRIP_SECONDS, "a client that drips is never closed");
        proc_sleep_ms(500);
    }
    stop(); /* with connections open */
    for (size_t i = COUNT(fds) - MOST_CONNECTIONS; i < COUNT(fds); i++) {
        close(fds[i]);
    }
}
END_TEST

START_TEST(endless_requests_are_cut_off) {
    static const char *const beginnings[] = {
        "GET /",
        "GET /metrics HTTP/1.1\r\nX: ",
        "GET /metrics HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n",
        "GET /metrics HTTP/1.1\r\nContent-Length: 999999999\r\n\r\n",
        "GET /metrics HTTP/1.1\r\n\r\n",
    };
    char zeros[4097] = "";
    memset(zeros, '0', sizeof zeros - 1);
    start(1, "");
    for (size_t i = 0; i < COUNT(beginnings); i++) {
        int fd = dial(LOOPBACK);
        size_t sent = 0;
        for (bool open = say(fd, beginnings[i]); open && sent < 64u << 20; sent += strlen(zeros)) {
            open = say(fd, zeros);
        }
        ck_assert_msg(sent < 64u << 20, "it took 64 MB behind %s", beginnings[i]);
        close(fd);
    }
    int fd = dial(LOOPBACK);
    ck_assert(say(fd, "POST /metrics HTTP/1.1\r\nContent-Length: 0\r\n\r\n"));
    ck_assert_int_eq(hear(fd), 501);
    ck_assert_int_eq(get("/metrics", ""), 200);
    stop();
}
END_TEST

/* As nc -N does. Both answers come later, and that of the lookup takes several writes. */
START_TEST(a_client_that_closes_its_sending_side_gets_the_whole_answer) {
    static const char *const cases[][2] = {
        {"GET /metrics HTTP/1.0\r\nAccept: application/openmetrics-text\r\n\r\n", "# EOF\n"},
        {"GET /lookup?key=k HTTP/1.0\r\n\r\n", "precious"}};
    start(1, "");
    expect(&client, ":50008", "SETRANGE k 50000 precious");
    for (size_t i = 0; i < COUNT(cases); i++) {
        int fd = dial(LOOPBACK);
        expect(&client, "+OK", "CLIENT PAUSE 50");
        ck_assert(say(fd, cases[i][0]));
        ck_assert_int_eq(shutdown(fd, SHUT_WR), 0);
        ck_assert_int_eq(hear(fd), 200);
        ck_assert_msg(find(cases[i][1]) != NULL, "%s", cases[i][0]);
    }
    stop();
}
END_TEST

START_TEST(lookups_are_few_and_small) {
    int fds[8];
    start(1, "");
    expect(&client, ":3000001", "SETRANGE large 3000000 x");
    ck_assert_int_eq(get("/lookup?key=large", ""), 200);
    ck_assert_uint_lt(buf_len(&answer), 1100000);
    WAIT_FOR(client_info(&client, "connected_clients") == 1);
    expect(&client, "+OK", "CONFIG SET maxclients 1");
    ck_assert_int_eq(get("/lookup?key=large", ""), 503);
    expect(&client, "+OK", "CONFIG SET maxclients 100");
    expect(&client, "+OK", "CLIENT PAUSE 60000");
    for (size_t i = 0; i < COUNT(fds); i++) {
        fds[i] = dial(LOOPBACK);
        ck_assert(say(fds[i], "GET /lookup?key=a HTTP/1.1\r\n\r\n"));
    }
    WAIT_FOR(scrape("connected_clients ") == 9);
    ck_assert_int_eq(get("/lookup?key=a", ""), 503);
    for (size_t i = 0; i < COUNT(fds) / 2; i++) {
        close(fds[i]);
    }
    ck_assert_int_eq(get("/status", ""), 200);
    stop(); /* with lookups under way, of visitors who wait and of those who have left */
    for (size_t i = COUNT(fds) / 2; i < COUNT(fds); i++) {
        close(fds[i]);
    }
}
END_TEST

START_TEST(damaged_requests_do_no_harm) {
    static const char sound[] =
        "GET /lookup?db=1&key=a%00b HTTP/1.1\r\nHost: [::1]:1\r\n" AS_DEFAULT "\r\n";
    static const char bytes[] = "%&=:[]/+ \r\n\xff\x01Zz09";
    struct prng prng;
    prng_seed(&prng, 33);
    start(1, "");
    for (int i = 0; i < 300; i++) {
        char request[sizeof sound];
        memcpy(request, sound, sizeof sound);
        for (uint64_t n = 1 + prng_below(&prng, 3); n > 0; n--) {
            request[4 + prng_below(&prng, sizeof sound - 9)] =
                bytes[prng_below(&prng, sizeof bytes - 1)];
        }
        int fd = dial(LOOPBACK);
        ck_assert(say(fd, request));
        if (i % 4 == 0) {
            close(fd); /* before the answer */
        } else {
            ck_assert_int_ge(hear(fd), 200);
        }
    }
    ck_assert_int_eq(get("/metrics", ""), 200);
    stop();
}
END_TEST

/* ---- health checks --------------------------------------------------------------------------- */

static bool is_not_ready(const char *line) {
    return get("/ready", "") == 503 && find(line) != NULL;
}

START_TEST(health_checks_need_no_login) {
    start(1, "");
    expect(&client, "+OK", "CONFIG SET requirepass secret");
    ck_assert_int_eq(get("/metrics", ""), 401);
    ck_assert_int_eq(get("/health", ""), 200);
    ck_assert_int_eq(get("/ready", ""), 200);
    ck_assert_ptr_nonnull(find("\r\n\r\nready\n"));
    expect(&client, "+OK", "CONFIG SET requirepass ''");
    ck_assert_int_eq(get("/ready", "Host: site.example\r\n"), 403); /* protected mode */
    ck_assert_int_eq(get("/health", "Host: site.example\r\n"), 200);
    stop();
}
END_TEST

START_TEST(a_node_that_waits_for_seeds_does_not_name_them) {
    configure(3, "");
    node_start(&cluster->nodes[0]);
    WAIT_FOR(is_not_ready("\r\nCLUSTERDOWN this node has not reached its seeds yet\n"));
    ck_assert_int_eq(get("/health", ""), 200);
    cluster_free(&cluster);
    buf_free(&answer);
}
END_TEST

START_TEST(ready_follows_the_quorums) {
    start(3, "");
    expect(&client, "+OK", "SET key value");
    node_kill(&cluster->nodes[2]);
    cluster_wait(cluster);
    WAIT_FOR(get("/ready", "") == 200);
    expect(&client, "+OK", "CONFIG SET read-quorum 3");
    ck_assert(is_not_ready("\r\nNOQUORUM this node reaches too few replicas for R=3 and W=2"));
    expect(&client, "+OK", "CONFIG SET read-quorum 1");
    node_kill(&cluster->nodes[1]);
    WAIT_FOR(is_not_ready("\r\nNOQUORUM "));
    expect(&client, "-NOQUORUM *", "SET key value");
    expect(&client, "*cluster_state:fail*slots_ok:0*slots_fail:16384*", "CLUSTER INFO");
    ck_assert_int_eq(client_info(&client, "cluster_ready"), 0);
    ck_assert_int_eq(get("/health", ""), 200);
    expect(&client, "+OK", "CONFIG SET write-quorum 1");
    ck_assert_int_eq(get("/ready", ""), 200);
    expect(&client, "+OK", "SET key value");
    expect(&client, "*cluster_state:ok*slots_fail:0*", "CLUSTER INFO");
    ck_assert_int_eq(client_info(&client, "cluster_ready"), 1);
    stop();
}
END_TEST

/* Two of four nodes: some partitions have one home replica left, and need a fallback replica. */
START_TEST(fallback_replicas_count_where_they_do_for_requests) {
    start(4, "");
    expect(&client, "+OK", "SET key value");
    node_kill(&cluster->nodes[2]);
    node_kill(&cluster->nodes[3]);
    cluster_wait(cluster);
    WAIT_FOR(get("/ready", "") == 200);
    for (int i = 0; i < 40; i++) {
        expect_soon(&client, "+OK", "SET key%d value", i);
    }
    expect(&client, "+OK", "CONFIG SET sloppy-quorum no");
    ck_assert(is_not_ready("\r\nNOQUORUM "));
    int refused = 0;
    for (int i = 0; i < 40; i++) {
        refused += strncmp(ask(&client, "GET key%d", i), "-NOQUORUM", 9) == 0;
    }
    ck_assert(refused > 0 && refused < 40);
    ck_assert_int_gt(client_info(&client, "partitions_without_quorum"), 0);
    expect_soon(&client, "*cluster_state:ok*", "CLUSTER INFO");
    ck_assert_ptr_null(strstr(ask(&client, "CLUSTER INFO"), "cluster_slots_fail:0"));
    stop();
}
END_TEST

START_TEST(a_removed_node_fails_every_check) {
    start(2, "partitions 64\nrequest-timeout 500\nfailure-timeout 1500\n");
    expect_soon(&client, "+OK", "SET key value");
    expect(&client, "+OK", "DYNCLUSTER LEAVE");
    WAIT_FOR(is_not_ready("\r\nREMOVED "));
    expect(&client, "-REMOVED *", "PING");
    expect(&client, "*role:removed*", "INFO replication");
    expect(&client, "[\"removed\"*", "ROLE");
    expect(&client, "*\"role\", \"removed\"*", "HELLO");
    expect(&client, "*cluster_state:fail*", "CLUSTER INFO");
    ck_assert_int_eq(get("/health", ""), 200);
    stop();
}
END_TEST

int main(void) {
    Suite *suite = suite_create("web");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, metrics_say_what_info_says);
    tcase_add_test(own, head_gets_the_answer_without_its_body);
    tcase_add_test(own, page_and_metrics_show_the_problems_of_other_members);
    tcase_add_test(own, a_member_of_the_last_release_reports_its_health);
    tcase_add_test(own, an_offline_member_lags_until_it_is_back);
    tcase_add_test(own, peers_are_timed_in_a_whole_database);
    tcase_add_test(own, the_page_has_the_last_hot_keys);
    tcase_add_test(own, clients_are_served_during_a_scrape);
    tcase_add_test(own, many_checks_share_a_turn);
    tcase_add_test(own, manual_alerts_and_dashboard_name_real_metrics);
    tcase_add_test(own, passwords_and_rights_count);
    tcase_add_test(own, the_page_shows_only_what_a_user_may_read);
    tcase_add_test(own, a_lookup_needs_the_right_to_read_the_type);
    tcase_add_test(own, bind_and_protected_mode_count);
    tcase_add_test(own, half_open_connections_keep_nobody_out);
    tcase_add_test(own, endless_requests_are_cut_off);
    tcase_add_test(own, a_client_that_closes_its_sending_side_gets_the_whole_answer);
    tcase_add_test(own, lookups_are_few_and_small);
    tcase_add_test(own, damaged_requests_do_no_harm);
    tcase_add_test(own, health_checks_need_no_login);
    tcase_add_test(own, a_node_that_waits_for_seeds_does_not_name_them);
    tcase_add_test(own, ready_follows_the_quorums);
    tcase_add_test(own, fallback_replicas_count_where_they_do_for_requests);
    tcase_add_test(own, a_removed_node_fails_every_check);
    return run_tests(suite);
}
