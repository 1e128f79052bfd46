/* Configuration files as people save them, and the promise of --check-config: what it calls good
 * starts, and what it does not does not.
 *
 * Each case is a file. It is checked, and then a node is started from it: both must say the
 * same. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define SERVER "src/redynamo-server"
#define GOOD "*the configuration is good\n"

/* A folder with a file in it, and the ports that are given behind it. */
struct place {
    char dir[PROC_PATH], file[PROC_PATH], log[PROC_PATH];
    int port, bus_port;
};

static void make_place(struct place *place) {
    char data[PROC_PATH];
    proc_temp_dir(place->dir);
    snprintf(place->file, sizeof place->file, "%.400s/saved.conf", place->dir);
    snprintf(place->log, sizeof place->log, "%.400s/output", place->dir);
    snprintf(data, sizeof data, "%.400s/data", place->dir);
    ck_assert_int_eq(mkdir(data, 0755), 0);
    place->port = proc_port();
    place->bus_port = proc_port();
}

static void write_bytes(const char *path, const char *bytes, size_t len) {
    FILE *file = fopen(path, "w");
    ck_assert_ptr_nonnull(file);
    ck_assert_uint_eq(fwrite(bytes, 1, len, file), len);
    ck_assert_int_eq(fclose(file), 0);
}

/* Root reads and writes everything; so that rights count, it gives that up. */
static const char *as_user(void) {
    return geteuid() == 0 ? "setpriv --bounding-set=-all --inh-caps=-all" : "";
}

/* The file as it is, or below ports of its own (`own_ports`); returns the exit status. */
static int check(const struct place *place, bool own_ports, struct buf *out) {
    char ports[128] = "";
    if (!own_ports) {
        snprintf(ports, sizeof ports, "--port %d --cluster-port %d", place->port, place->bus_port);
    }
    return proc_run(out, "cd '%s/data' && %s '%s' ../saved.conf %s --check-config", place->dir,
                    as_user(), proc_built(SERVER), ports);
}

/* Starts a node and returns whether it serves; else it has ended. It is stopped again. */
static bool starts(const struct place *place, struct buf *out, const char *command,
                   const char *reply) {
    char line[3 * PROC_PATH], data[PROC_PATH];
    struct client client;
    snprintf(data, sizeof data, "%.400s/data", place->dir);
    snprintf(line, sizeof line, "exec %s '%s' ../saved.conf --port %d --cluster-port %d", as_user(),
             proc_built(SERVER), place->port, place->bus_port);
    char *const argv[] = {"sh", "-c", line, NULL};
    pid_t pid = proc_start(argv, data, place->log);
    siginfo_t ended = {0};
    bool up = false;
    while (!up && ended.si_pid == 0) {
        up = client_try_open(&client, place->port);
        proc_sleep_ms(up ? 0 : 5);
        ck_assert_int_eq(waitid(P_PID, (id_t)pid, &ended, WEXITED | WNOHANG | WNOWAIT), 0);
    }
    if (up) {
        expect(&client, reply, "%s", command);
        client_close(&client);
        kill(pid, SIGTERM);
    }
    ck_assert_int_eq(proc_wait(pid), up ? 0 : 1);
    ck_assert(proc_read_file(place->log, out));
    return up;
}

static void expect_same(const struct place *place, const char *said, const char *command,
                        const char *reply) {
    struct buf out = {0};
    int status = check(place, false, &out);
    bool good = show_matches(GOOD, said);
    ck_assert_msg(status == (good ? 0 : 1) && show_matches(said, show_text(&out)), "%d: %s", status,
                  show_text(&out));
    bool up = starts(place, &out, command, reply);
    ck_assert_msg(up == good, "%s", show_text(&out));
    buf_free(&out);
}

/* ---- as people save them --------------------------------------------------------------------- */

#define UTF16(c) c "\0"

static const struct {
    const char *name, *text;
    size_t len;                /* 0: up to the zero */
    const char *said;          /* by --check-config */
    const char *asked, *reply; /* of the node that runs */
} saved[] = {
    {"byte-order mark", "\xef\xbb\xbftimeout 77\nzone a\n", 0, GOOD, "CONFIG GET timeout",
     "[\"timeout\", \"77\"]"},
    {"marks of files put together", "zone a\n\xef\xbb\xbftimeout 77\n", 0, GOOD,
     "CONFIG GET timeout", "[\"timeout\", \"77\"]"},
    {"a comment behind an address", "bind 127.0.0.1 # only here\n", 0, GOOD, "CONFIG GET bind",
     "[\"bind\", \"127.0.0.1\"]"},
    {"a comment with an apostrophe", "timeout 77 # don't wait\n", 0, GOOD, "CONFIG GET timeout",
     "[\"timeout\", \"77\"]"},
    {"no comment in a password", "requirepass a#b\n", 0, GOOD, "AUTH a#b", "+OK"},
    {"a password that begins so", "requirepass #b # the new one\n", 0, GOOD, "AUTH #b", "+OK"},
    {"a password that is cut in two", "requirepass a #b\n", 0,
     "*saved.conf, line 1: 'requirepass': wrong number of arguments\n", NULL, NULL},
    {"lines of Windows", "timeout 77\r\nzone a\r\n", 0, GOOD, "CONFIG GET timeout",
     "[\"timeout\", \"77\"]"},
    {"lines of old Macs", "# here\rrequirepass a\rtimeout 77\r", 0, GOOD, "AUTH a", "+OK"},
    {"tabs, and no end", "timeout\t77\t#\tyes\nzone\ta", 0, GOOD, "CONFIG GET zone",
     "[\"zone\", \"a\"]"},
    {"an empty file", "", 0, "../saved.conf: the file is empty, *" GOOD, "PING", "+PONG"},
    {"UTF-16",
     "\xff\xfe" UTF16("z") UTF16("o") UTF16("n") UTF16("e") UTF16(" ") UTF16("a") UTF16("\n"), 16,
     "*saved.conf: it is saved as UTF-16 or UTF-32: save it as UTF-8\n", NULL, NULL},
    {"UTF-16 without a mark",
     UTF16("z") UTF16("o") UTF16("n") UTF16("e") UTF16(" ") UTF16("a") UTF16("\n"), 14,
     "*saved.conf: it is saved as UTF-16 or UTF-32: save it as UTF-8\n", NULL, NULL},
    {"curly quotes around an address", "zone a\nbind “127.0.0.1”\n", 0,
     "*saved.conf, line 2: 'bind': * (the line has a curly quote in it)\n", NULL, NULL},
    {"a no-break space", "timeout\u00a077\n", 0,
     "*line 1: * (the line has a no-break space in it)\n", NULL, NULL},
    {"curly quotes in a password", "requirepass “a”\n", 0,
     "*saved.conf, line 1: a curly quote is taken as part of the value of 'requirepass'" GOOD,
     "AUTH “a”", "+OK"},
};

START_TEST(as_saved) {
    struct place place;
    make_place(&place);
    write_bytes(place.file, saved[_i].text,
                saved[_i].len > 0 ? saved[_i].len : strlen(saved[_i].text));
    expect_same(&place, saved[_i].said, saved[_i].asked, saved[_i].reply);
}
END_TEST

/* ---- lists ----------------------------------------------------------------------------------- */

static const struct {
    const char *text, *said, *asked, *reply;
} lists[] = {
    {"seed 127.0.0.1:1,127.0.0.1:2,127.0.0.1:3\n", GOOD, "CONFIG GET seed",
     "[\"seed\", \"127.0.0.1:1 127.0.0.1:2 127.0.0.1:3\"]"},
    {"seed 127.0.0.1:1, 127.0.0.1:2 ,127.0.0.1:3\n", GOOD, "CONFIG GET seed",
     "[\"seed\", \"127.0.0.1:1 127.0.0.1:2 127.0.0.1:3\"]"},
    {"seed redis_1:7001 [::1]:7002 ::1:7003\n", GOOD, "CONFIG GET seed",
     "[\"seed\", \"redis_1:7001 [::1]:7002 [::1]:7003\"]"},
    {"bind 127.0.0.1,127.0.0.2\n", GOOD, "CONFIG GET bind", "[\"bind\", \"127.0.0.1 127.0.0.2\"]"},
    {"client-output-buffer-limit normal,1mb,1mb,5\n", GOOD, "CONFIG GET client-output-buffer-limit",
     "[*\"normal 1048576 1048576 5 *\"]"},
    {"zone a\nseed a:1 b;c:2\n",
     "*saved.conf, line 2: 'seed': argument must be HOST:CLUSTER-PORT, not 'b;c:2'\n", NULL, NULL},
    {"seed 10.0.0.256:17001\n", "*saved.conf, line 1: 'seed': *'10.0.0.256:17001'\n", NULL, NULL},
    {"seed http://a:1\n", "*saved.conf, line 1: 'seed': *'http://a:1'\n", NULL, NULL},
    {"bind 127.0.0.1;127.0.0.2\n",
     "*saved.conf, line 1: 'bind': '127.0.0.1;127.0.0.2' is no address and no name of a host\n",
     NULL, NULL},
    {"cluster-announce-hostname db1:7001\n",
     "*saved.conf, line 1: 'cluster-announce-hostname' is no name of a host\n", NULL, NULL},
    {"cluster-announce-ip 10.0.0.1/24\n",
     "*saved.conf, line 1: 'cluster-announce-ip' is no address and no name of a host\n", NULL,
     NULL},
};

START_TEST(list) {
    struct place place;
    make_place(&place);
    proc_write_file(place.file, lists[_i].text);
    expect_same(&place, lists[_i].said, lists[_i].asked, lists[_i].reply);
}
END_TEST

/* ---- what a start needs ---------------------------------------------------------------------- */

static const struct {
    const char *before; /* a shell command, in the folder of the file; data/ is the node's */
    const char *text, *said;
} needs[] = {
    {"true", "dir /nonexistent\n", "*dir '/nonexistent': No such file or directory\n"},
    {"true", "dir /dev/null\n", "*dir '/dev/null': Not a directory\n"},
    {"chmod 500 data", "", "*cannot make files in dir '*/data': Permission denied\n"},
    {"touch data/data.db && chmod 0 data/data.db", "",
     "*'data.db' in dir '*/data': Permission denied\n"},
    {"true", "logfile /nonexistent/log\n", "*log file '/nonexistent/log': No such file *\n"},
    {"true", "logfile ..\n", "*log file '..': Is a directory\n"},
    {"touch log && chmod 400 log", "logfile ../log\n", "*log file '../log': Permission denied\n"},
    {"true", "bind 192.0.2.77\n", "*'192.0.2.77' port *: Cannot assign requested address\n"},
    {"true", "bind 127.0.0.1 -192.0.2.77\n", GOOD},
    {"true", "bind 127.0.0.1 127.0.0.1 localhost\n", GOOD},
    {"true", "tls-port 1\ntls-cert-file no.crt\ntls-key-file no.key\ntls-auth-clients no\n",
     "*tls-cert-file*no.crt*\n"},
    {"true", "pidfile /nonexistent/pid\n", "*pidfile '/nonexistent/pid' cannot be written*" GOOD},
    {"true", "logfile log\n", GOOD},
};

START_TEST(what_a_start_needs) {
    struct place place;
    make_place(&place);
    proc_write_file(place.file, needs[_i].text);
    ck_assert_int_eq(proc_run(NULL, "cd '%s' && %s", place.dir, needs[_i].before), 0);
    expect_same(&place, needs[_i].said, "PING", "+PONG");
    ck_assert_int_eq(proc_run(NULL, "chmod -R u+rwX '%s'", place.dir), 0);
}
END_TEST

/* A check leaves nothing behind, and what runs is no obstacle to it. */
START_TEST(a_check_changes_nothing) {
    struct place place;
    struct buf out = {0};
    make_place(&place);
    proc_write_file(place.file, "logfile log\npidfile pid\n");
    ck_assert_msg(check(&place, false, &out) == 0, "%s", show_text(&out));
    ck_assert_int_eq(proc_run(&out, "ls -A '%s/data'", place.dir), 0);
    ck_assert_str_eq(show_text(&out), "");
    struct cluster *c = cluster_start(1, "");
    int status = proc_run(&out, "'%s' '%s' --check-config", proc_built(SERVER), c->nodes[0].conf);
    ck_assert_msg(status == 0 && show_matches(GOOD, show_text(&out)), "%s", show_text(&out));
    ck_assert_int_eq(node_info(&c->nodes[0], "cluster_open"), 1);
    cluster_free(&c);
    buf_free(&out);
}
END_TEST

/* What the birth of the cluster has fixed is known while the node runs, and when it does not. */
START_TEST(settings_of_the_birth) {
    struct buf out = {0};
    struct cluster *c = cluster_start(1, "");
    struct node *node = &c->nodes[0];
    struct client client;
    client_open(&client, node->port);
    expect(&client, "+OK", "SET a b"); /* with it the cluster is born */
    client_close(&client);
    for (int i = 0; i < 2; i++) {
        int status = proc_run(&out, "'%s' '%s' --partitions 64 --check-config", proc_built(SERVER),
                              node->conf);
        ck_assert_msg(status == 1 &&
                          strstr(show_text(&out),
                                 "'partitions' cannot be changed: the cluster was founded with") !=
                              NULL,
                      "%d: %s", status, show_text(&out));
        status = proc_run(&out, "'%s' '%s' --check-config", proc_built(SERVER), node->conf);
        ck_assert_msg(status == 0, "%d: %s", status, show_text(&out));
        if (i == 0) {
            node_stop(node);
        }
    }
    node_start(node);
    cluster_free(&c);
    buf_free(&out);
}
END_TEST

/* ---- included files -------------------------------------------------------------------------- */

static const struct {
    const char *before, *text, *said;
} includes[] = {
    {"mkdir secrets && chmod 0 secrets", "include ../secrets/*.conf\n",
     "*saved.conf, line 1: 'include': cannot look into the folder '*/secrets': Permission "
     "denied\n"},
    {"mkdir -p secrets/a && chmod 0 secrets", "include ../secrets/a/*.conf\n",
     "*cannot look into the folder '*/secrets': Permission denied\n"},
    {"mkdir -p secrets && chmod 0 secrets", "include ../secret?/a.conf\n",
     "*cannot look into the folder '*/secrets': Permission denied\n"},
    {"mkdir secrets && chmod 100 secrets", "include ../secrets/*.conf\n",
     "*cannot look into the folder '*/secrets': Permission denied\n"},
    {"mkdir secrets && touch secrets/a.conf && chmod 0 secrets/a.conf", "include ../secrets/*\n",
     "*cannot read '*/secrets/a.conf': Permission denied\n"},
    {"mkdir secrets", "include ../secrets/*.conf\n",
     "*saved.conf, line 1: no file is called '*/secrets/*.conf': nothing is included*" GOOD},
    {"mkdir secrets && echo 'requirepass x' >secrets/a.conf && chmod 500 secrets",
     "include ../secrets/*.conf\n", GOOD},
};

START_TEST(included) {
    struct place place;
    make_place(&place);
    proc_write_file(place.file, includes[_i].text);
    ck_assert_int_eq(proc_run(NULL, "cd '%s' && %s", place.dir, includes[_i].before), 0);
    bool guarded = strstr(includes[_i].before, "requirepass") != NULL;
    expect_same(&place, includes[_i].said, "GET a", guarded ? "-NOAUTH *" : "nil");
    ck_assert_int_eq(proc_run(NULL, "chmod -R u+rwX '%s'", place.dir), 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("saved_config");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, as_saved, 0, (int)COUNT(saved));
    tcase_add_loop_test(own, list, 0, (int)COUNT(lists));
    tcase_add_loop_test(own, what_a_start_needs, 0, (int)COUNT(needs));
    tcase_add_test(own, a_check_changes_nothing);
    tcase_add_test(own, settings_of_the_birth);
    tcase_add_loop_test(own, included, 0, (int)COUNT(includes));
    return run_tests(suite);
}
