/* redynamo-tools setup, and tools without an address. Machine N is the folder N with the address
 * 127.0.0.1N, and all machines use the same ports. */
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "redis-tests/lib/proc.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define MACHINES 4
#define NODES "--nodes 127.0.0.11,127.0.0.12,127.0.0.13 --address 127.0.0.11"

/* `on N ARGUMENT...` runs the tools on a machine. `app N COMMAND...` is a client with the URL that
 * setup has printed into the file `said`. `get N PATH [LOGIN]` asks metrics-port, and `serial N`
 * prints the serial number of the certificate there. */
static const char functions[] =
    "on() { n=$1; shift; REDYNAMO_CONFIG=$PWD/$n/redynamo.conf \"$TOOLS\" \"$@\"; }\n"
    "app() { n=$1; shift; url=$(grep -o 'redis.*://.*' said | sed "
    "\"s/@127.0.0.11/@127.0.0.1$n/\")\n"
    "  redis-cli --no-auth-warning --cacert 1/ca.crt -u \"$url\" \"$@\"; }\n"
    "tls() { openssl s_client -connect 127.0.0.1$1:$METRICS -CAfile 1/ca.crt -x509_strict \\\n"
    "  -verify_ip 127.0.0.1$1 -verify_return_error $2 2>/dev/null; }\n"
    "get() { printf 'GET %s HTTP/1.0\\r\\nAuthorization: Basic %s\\r\\n\\r\\n' $2 \\\n"
    "  \"$(printf %s \"$3\" | base64 -w0)\" | tls $1 -quiet || true; }\n"
    "serial() { tls $1 </dev/null | openssl x509 -noout -serial; }\n";

struct site {
    char dir[PROC_PATH];
    pid_t nodes[MACHINES + 1]; /* by the machine's number; 0: it does not run */
};

static bool gives(const struct site *site, const char *script, int status, const char *pattern,
                  struct buf *out) {
    return proc_run(out, "cd %s; umask 022; . ./functions; { %s\n} 2>&1", site->dir, script) ==
               status &&
           show_matches(pattern, show_text(out));
}

static void expect(const struct site *site, const char *script, int status, const char *pattern) {
    struct buf out = {0};
    ck_assert_msg(gives(site, script, status, pattern, &out), "%s: %.1500s", script,
                  show_text(&out));
    buf_free(&out);
}

static void await(const struct site *site, const char *script, const char *pattern) {
    struct buf out = {0};
    const uint64_t began_ms = proc_now_ms();
    while (!gives(site, script, 0, pattern, &out)) {
        ck_assert_msg(proc_now_ms() - began_ms < (uint64_t)WAIT_SECONDS * 1000, "%s: %.1500s",
                      script, show_text(&out));
        proc_sleep_ms(100);
    }
    buf_free(&out);
}

/* Each machine's file begins as the package's does, but with ports that are free. */
static void site_make(struct site *site) {
    char path[PROC_PATH + 16];
    struct buf text = {0};
    *site = (struct site){0};
    proc_temp_dir(site->dir);
    ck_assert_int_eq(buf_printf(&text, "%sTOOLS=%s PORT=%d PEERS=%d STANDALONE=%d METRICS=%d\n",
                                functions, proc_built("src/redynamo-tools"), proc_port(),
                                proc_port(), proc_port(), proc_port()),
                     RD_OK);
    (void)snprintf(path, sizeof path, "%s/functions", site->dir);
    proc_write_file(path, show_text(&text));
    buf_free(&text);
    expect(
        site,
        "for n in 1 2 3 4; do mkdir -p $n/data\n"
        "  printf 'dir %s\\nstandalone-port %s' $PWD/$n/data $STANDALONE >$n/redynamo.conf; done\n"
        "printf '\\nport %s\\ncluster-port %s\\nmetrics-port %s\\n' $PORT $PEERS $METRICS "
        ">>1/redynamo.conf",
        0, "");
}

static void start(struct site *site, int machine) {
    char conf[PROC_PATH + 32];
    char log[PROC_PATH + 32];
    char server[PROC_PATH];
    (void)snprintf(conf, sizeof conf, "%s/%d/redynamo.conf", site->dir, machine);
    (void)snprintf(log, sizeof log, "%s/%d/log", site->dir, machine);
    (void)snprintf(server, sizeof server, "%s", proc_built("src/redynamo-server"));
    site->nodes[machine] = proc_start((char *const[]){server, conf, NULL}, NULL, log);
    WAIT_FOR(proc_count_lines(log, "is ready") == 1);
}

static void stop_all(const struct site *site) {
    for (int i = 1; i <= MACHINES; i++) {
        if (site->nodes[i] != 0) {
            ck_assert_int_eq(kill(site->nodes[i], SIGTERM), 0);
            ck_assert_int_eq(proc_wait(site->nodes[i]), 0);
        }
    }
}

static void start_secured(struct site *site) {
    site_make(site);
    expect(site,
           "{ on 1 setup " NODES " --tls --set 'partitions 16' --set 'tls-auto-reload-interval 1' "
           ">token; } 2>&1 | tee said",
           0, "127.0.0.11 is configured in *rediss://app:*@127.0.0.11:*");
    expect(site, "for n in 2 3; do on $n setup --join --address 127.0.0.1$n <token; done", 0,
           "127.0.0.12 is configured*127.0.0.13 is configured*");
    for (int i = 1; i <= 3; i++) {
        start(site, i);
    }
    await(site, "for n in 1 2 3; do app $n info dynamo | grep members_up; done", "*:3*:3*:3*");
    await(site, "app 1 set greeting hello", "OK\n");
}

START_TEST(a_secured_cluster_serves_grows_and_renews) {
    struct site site;
    start_secured(&site);
    await(&site, "app 3 get greeting", "hello\n");
    expect(&site, "app 2 config get requirepass", 0, "NOPERM*");
    expect(&site, "app 2 client list", 0, "id=*user=app*");
    expect(&site, "stat -c %a token 1/ca.key 2/node.pem 2/ca.crt; find 1 2 -name '*.conf' -perm /7",
           0, "600\n600\n600\n644\n");
    expect(&site, "ls 2", 0, "ca.crt\ndata\nlog\nnode.pem\nredynamo.conf\n");
    expect(&site,
           "grep -oE '[0-9a-f]{48}' 1/redynamo.conf >secrets; wc -l <secrets\n"
           "cat ?/log | grep -cFf secrets",
           1, "4\n0\n");

    expect(&site,
           "for p in $PORT $STANDALONE $METRICS; do redis-cli -h 127.0.0.11 -p $p ping 2>&1; done "
           "| grep -c NOAUTH",
           1, "0\n");
    expect(&site,
           "get 2 /metrics prometheus:$(sed -n 's/^user prometheus on >//p' 2/redynamo.conf | cut "
           "-c-48)",
           0, "HTTP/1.0 200*Content-Length: *redynamo_members 3*");
    expect(&site, "get 2 /metrics prometheus:wrong", 0, "HTTP/1.0 401*");

    expect(&site, "on 2 setup --token 127.0.0.14 >more", 1, "*ca.key', is not here*");
    expect(&site, "on 1 setup --token 127.0.0.14 >more && on 4 setup --join <more", 0,
           "127.0.0.14 is configured*");
    start(&site, 4);
    await(&site, "app 4 get greeting", "hello\n");

    /* The old certificate must end earlier, and times have whole seconds. */
    expect(&site, "serial 2 | tee before; cp 2/redynamo.conf kept; sleep 1.1", 0, "serial=*");
    expect(&site, "on 1 setup --token 127.0.0.12 | on 2 setup --join && cmp kept 2/redynamo.conf",
           0, "The certificate of 127.0.0.12 is renewed*");
    await(&site, "serial 2 | grep -vFf before", "serial=*");
    expect(&site, "on 2 setup --join <token", 0, "*no newer certificate*");
    stop_all(&site);
}
END_TEST

/* No tool may go to `port`: here it is closed, while the nodes still announce it. */
START_TEST(tools_need_no_options_and_only_the_standalone_port) {
    struct site site;
    site_make(&site);
    expect(&site,
           "{ on 1 setup --nodes 127.0.0.11,127.0.0.12 --address 127.0.0.11 --tls --set "
           "'partitions 16' "
           "--set 'replication-factor 2' >token; } 2>&1 | cat >said\n"
           "on 2 setup --join --address 127.0.0.12 <token\n"
           "for n in 1 2; do echo \"tls-port 0\ncluster-announce-tls-port $PORT\" "
           ">>$n/redynamo.conf; done",
           0, "*configured*");
    start(&site, 1);
    start(&site, 2);
    await(&site, "app 1 set greeting hello", "OK\n");
    await(&site, "on 2 status --json | grep -c '\"answered\": true'", "2\n");
    expect(&site, "on 2 status | grep -c \"^127.0.0.1[12]:$STANDALONE \"", 0, "2\n");
    expect(&site, "on 1 export | tr -cd a-z", 0, "*greeting*hello*");
    expect(&site, "on 2 backup saved --all && ls -d saved/*/ | wc -l", 0, "*2\n");
    await(&site, "app 1 del greeting; app 1 exists greeting", "*\n0\n");
    expect(&site, "on 1 restore saved --only greeting && app 2 get greeting", 0, "*hello\n");
    expect(&site, "on 1 import --from 127.0.0.12:$STANDALONE --from-tls --from-cacert 1/ca.crt", 1,
           "*cannot log in to 127.0.0.12:*NOAUTH*");
    expect(&site, "on 1 import --from 127.0.0.12:$STANDALONE --follow --switch", 2, "*needs --to*");
    expect(&site, "on 1 status --from 127.0.0.11:$STANDALONE --tls --cacert 1/ca.crt", 1,
           "*NOAUTH*");
    expect(&site, "on 1 status --user app", 1, "*WRONGPASS*");
    expect(&site, "on 9 status", 2, "*9/redynamo.conf*Name a node with --from HOST:PORT*");

    char log[PROC_PATH + 16];
    char shell[] = "sh";
    char option[] = "-c";
    char line[] =
        ". ./functions; REDYNAMO_CONFIG=1/redynamo.conf exec $TOOLS backup history --follow";
    (void)snprintf(log, sizeof log, "%s/log", site.dir);
    const pid_t keeper = proc_start((char *const[]){shell, option, line, NULL}, site.dir, log);
    await(&site, "app 2 set later written >/dev/null; on 1 history history --only later",
          "*written*");
    ck_assert_int_eq(kill(keeper, SIGTERM), 0);
    (void)proc_wait(keeper);
    stop_all(&site);
}
END_TEST

START_TEST(without_tls_there_are_passwords) {
    struct site site;
    site_make(&site);
    expect(&site, "on 1 setup --nodes 127.0.0.11 >token 2>file; cat file; ls 1", 0,
           "*redis://app:PASSWORD@127.0.0.11:*data\nredynamo.conf\n");
    start(&site, 1);
    expect(&site, "redis-cli -h 127.0.0.11 -p $STANDALONE get key", 0, "NOAUTH*");
    await(&site, "on 1 status --json | grep -c '\"answered\": true'", "1\n");
    stop_all(&site);
}
END_TEST

/* No node is started: other programs may have these ports. */
START_TEST(a_new_cluster_leaves_the_port_of_redis) {
    static const char *const cases[][2] = {{"", "port 7001\ncluster-port 16379\n"},
                                           {"--tls", "port 0\ncluster-port 16379\ntls-port 7001\n"},
                                           {"--set 'port 7005'", "port 7005\ncluster-port 17005\n"},
                                           {"--set 'port 6379'", "cluster-port 16379\n"}};
    struct site site;
    char script[PROC_PATH];
    site_make(&site);
    (void)snprintf(script, sizeof script,
                   "on 2 setup --nodes 127.0.0.12 %s >token && on 2 setup --token 127.0.0.13 | "
                   "on 3 setup --join",
                   cases[_i][0]);
    expect(&site, script, 0, "*127.0.0.13 is configured*");
    expect(
        &site,
        "for name in port cluster-port tls-port; do grep \"^$name \" 3/redynamo.conf; done; true",
        0, cases[_i][1]);
}
END_TEST

START_TEST(a_plain_port_is_open_beside_tls) {
    struct site site;
    char script[PROC_PATH];
    site_make(&site);
    (void)snprintf(script, sizeof script,
                   "echo PLAIN=%d >>functions; . ./functions\n"
                   "{ on 1 setup " NODES " --tls --plain-port $PLAIN >token; } 2>&1 | tee said",
                   proc_port());
    expect(&site, script, 0, "*rediss://*speaks plain text*");
    expect(&site, "on 2 setup --join --address 127.0.0.12 <token", 0, "*configured*");
    start(&site, 2);
    expect(&site, "redis-cli -h 127.0.0.12 -p $PLAIN get key; app 2 acl whoami", 0, "NOAUTH*app\n");
    stop_all(&site);
}
END_TEST

START_TEST(own_certificates_make_no_authority) {
    struct site site;
    site_make(&site);
    expect(&site,
           "new='openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'\n"
           "$new -subj /CN=ca -addext keyUsage=keyCertSign -keyout ca.key -out ca.crt\n"
           "for n in 1 2; do openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
           "-subj /CN=$n -addext subjectAltName=IP:127.0.0.1$n -keyout $n.key |\n"
           "  openssl x509 -req -CA ca.crt -CAkey ca.key -copy_extensions copy -out $n.crt; done",
           0, "*");
    expect(&site, "on 1 setup " NODES " --cacert ca.crt --cert 1.crt --key 2.key >token", 1,
           "*the key is not that of*Nothing was changed*");
    expect(&site, "on 1 setup " NODES " --cacert ca.crt --cert 1.crt --key 1.key >token && ls 1", 0,
           "*rediss://*\nca.crt\ndata\nredynamo.conf\n");
    expect(&site, "on 2 setup --join --address 127.0.0.12 <token", 1, "*with --cert and --key*");
    expect(&site, "on 2 setup --join --address 127.0.0.12 --cert 1.crt --key 1.key <token", 1,
           "*would refuse the certificate in 1.crt: IP address mismatch*");
    expect(&site, "on 1 setup --token 127.0.0.12 | on 2 setup --join --cert 2.crt --key 2.key", 0,
           "127.0.0.12 is configured*");
    start(&site, 2);
    await(&site, "get 2 /health", "HTTP/1.0 200*");
    stop_all(&site);
}
END_TEST

/* `issue NAME ISSUER OPTION...` makes NAME.crt and NAME.key. */
#define ISSUERS                                                                                    \
    "new='openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'\n"                       \
    "issue() { n=$1 by=$2; shift 2; $new -subj /CN=$n -keyout $n.key \"$@\" |\n"                   \
    "  openssl x509 -req -CA $by.crt -CAkey $by.key -copy_extensions copy -out $n.crt; }\n"        \
    "usage='-addext keyUsage=critical,keyCertSign'\n"                                              \
    "ca=\"$usage -addext basicConstraints=critical,CA:TRUE\"\n"                                    \
    "$new -x509 -subj /CN=root $usage -keyout root.key -out root.crt\n"

/* The authority vouches for the certificate, which has neither loopback nor the node's address. */
START_TEST(the_tools_check_the_name_in_a_certificate) {
    static const char *const names[][2] = {
        {"-addext subjectAltName=DNS:*.db.example", "a.db.example"},
        {"-addext subjectAltName=IP:127.0.0.19", "127.0.0.19"},
        {"", "nameless"}};
    struct site site;
    char script[LINE_MAX];
    site_make(&site);
    (void)snprintf(script, sizeof script,
                   ISSUERS "issue nameless root %s\n"
                           "printf '%%s\\n' 'bind 127.0.0.11' 'standalone-port 0' "
                           "\"standalone-tls-port $STANDALONE\" 'tls-auth-clients no' "
                           "\"tls-cert-file $PWD/nameless.crt\" \"tls-key-file $PWD/nameless.key\" "
                           "\"tls-ca-cert-file $PWD/root.crt\" >>1/redynamo.conf\n"
                           "echo NAME=%s >>functions",
                   names[_i][0], names[_i][1]);
    expect(&site, script, 0, "*");
    start(&site, 1);
    await(&site, "on 1 export >/dev/null", "Exported 0 keys*");
    expect(&site, "on 1 status --from 127.0.0.11:$STANDALONE --tls --cacert root.crt", 1,
           "*its certificate does not name 127.0.0.11. *--sni*");
    expect(&site, "on 1 status --from 127.0.0.11:$STANDALONE --tls --cacert root.crt --sni other",
           1, "*its certificate does not name 127.0.0.11 or other. *");
    expect(&site,
           "on 1 backup b --all --from 127.0.0.11:$STANDALONE --tls --cacert root.crt --sni $NAME",
           0, "*names these backups*");
    stop_all(&site);
}
END_TEST

/* _i: 0, the machine trusts the root, and the second node's chain has another intermediate; 1 and
 * 2, the root is nowhere, and --cacert names one of the issuer's files. */
START_TEST(the_files_of_a_public_issuer_are_taken) {
    static const char *const firsts[][2] = {
        {"SSL_CERT_FILE=root.crt on 1 setup " NODES " --cert 1.pem --key 1.key >token",
         "*rediss://*Give clients a copy*"},
        {"on 1 setup " NODES " --cacert 1.pem --cert 1.pem --key 1.key >token",
         "*rediss://*Clients must trust the root*"},
        {"on 1 setup " NODES " --cacert r1.crt --cert 1.crt --key 1.key >token",
         "*rediss://*Clients must trust the root*"}};
    struct site site;
    site_make(&site);
    expect(&site,
           ISSUERS "for i in 1 2; do issue r$i root $ca\n"
                   "  issue $i r$i -addext subjectAltName=IP:127.0.0.1$i\n"
                   "  cat $i.crt r$i.crt >$i.pem; done",
           0, "*");
    expect(&site, "on 1 setup " NODES " --cert 1.crt --key 1.key >token", 1,
           "*no certificate of an authority*fullchain.pem*");
    expect(&site, "on 1 setup " NODES " --cacert root.crt --cert 1.crt --key 1.key >token", 1,
           "*an intermediate certificate is missing*");
    expect(&site, firsts[_i][0], 0, firsts[_i][1]);
    expect(&site, "on 2 setup --join --address 127.0.0.12 --cert 2.pem --key 2.key <token", _i > 0,
           _i == 0 ? "127.0.0.12 is configured*" : "*its issuer is not the cluster's*");
    start(&site, 1);
    await(&site, "on 1 status || true", "*127.0.0.11:* up *");
    expect(&site, "cp root.crt 1/ca.crt; get 1 /health", 0, "HTTP/1.0 200*");
    stop_all(&site);
}
END_TEST

START_TEST(what_clients_refuse_is_refused) {
    struct site site;
    site_make(&site);
    expect(&site,
           ISSUERS "$new -x509 -subj /CN=old -keyout old.key -out old.crt\n"
                   "issue localhost root\n"
                   "issue 1 root -addext subjectAltName=IP:127.0.0.11\n"
                   "issue 2 old -addext subjectAltName=IP:127.0.0.12; cat root.crt old.crt >both",
           0, "*");
    expect(&site,
           "on 1 setup --nodes localhost --cacert root.crt --cert localhost.crt "
           "--key localhost.key >token",
           1, "*would refuse*no subjectAltName*Nothing was changed*");
    expect(&site, "on 2 setup --nodes 127.0.0.12 --cacert old.crt --cert 2.crt --key 2.key >token",
           1, "*Python*would refuse*its authority has no keyUsage*Nothing was changed*");
    expect(&site, "on 1 setup " NODES " --cacert both --cert 1.crt --key 1.key >token", 0, "*");
    expect(&site, "on 2 setup --join --address 127.0.0.12 --cert 2.crt --key 2.key <token", 0,
           "Warning: *no keyUsage*127.0.0.12 is configured*");
}
END_TEST

static const struct mistake {
    const char *script;
    int status;
    const char *said;
} mistakes[] = {
    {"on 1 setup " NODES, 1, "*already has a cluster secret*--token*"},
    {"on 2 setup --nodes 127.0.0.12,127.0.0.12", 1, "*listed twice*"},
    {"on 2 setup --nodes 127.0.0.12:7101", 1, "*without ports*"},
    {"on 2 setup --nodes 127.0.0.12 --set 'partitions 3' --tls", 1, "*power of two*"},
    {"on 2 setup --nodes 127.0.0.12 --set 'timeout soon'", 1, "*'timeout'*"},
    {"on 2 setup --nodes 127.0.0.12 --set partitions=4", 1, "*is not a setting*"},
    {"on 2 setup --nodes 127.0.0.12 --set 'zone a'", 1, "*each machine's*"},
    {"on 2 setup --nodes 127.0.0.12 --set 'requirepass sesame'", 1, "*makes a random one*"},
    {"on 2 setup --nodes 127.0.0.12 --tls --set 'tls-protocols SSLv3'", 1, "*--check-config*"},
    {"on 2 setup --nodes 127.0.0.12 --tls >/dev/full", 1, "*cannot write the token*"},
    {"on 2 setup --nodes 127.0.0.12 --pass=sesame", 2, "*--pass is not one of its options*"},
    {"on 2 setup --join --tls <token", 2, "*go with --nodes*"},
    {"on 2 setup --nodes 127.0.0.12 --plain-port 7100", 2, "*goes with --nodes and --tls*"},
    {"on 2 setup --nodes 127.0.0.12 --tls --plain-port 70000", 2, "*from 1 to 65535*"},
    {"on 2 setup --nodes 127.0.0.12 --tls --plain-port $STANDALONE", 1, "*standalone-port*"},
    {"on 2 setup --join token", 2, "*standard input*"},
    {"on 2 setup --join </dev/null", 1, "*is empty*"},
    {"on 2 setup --join <2/redynamo.conf", 1, "*not a token*"},
    {"head -c 900 token | on 2 setup --join", 1, "*damaged or incomplete*"},
    {"on 2 setup --join <token", 1, "*Choose one with --address*"},
    {"on 2 setup --join --address 127.0.0.14 <token", 1,
     "*another machine: 127.0.0.11, 127.0.0.12*"},
    {"on 2 setup --token 127.0.0.14", 1, "*no cluster secret*"},
    {"on 3 setup --join --address 127.0.0.13 <token", 1, "*already has a password*"},
    {"on 4 setup --join --address 127.0.0.13 <token", 1, "*has the data of a node*"},
};

START_TEST(mistakes_change_nothing) {
    struct site site;
    site_make(&site);
    expect(&site, "printf '\\nport %s\\ncluster-port %s\\n' $PORT $PEERS >>4/redynamo.conf", 0, "");
    start(&site, 4);
    stop_all(&site);
    expect(&site,
           "on 1 setup " NODES " --tls >token && echo '\nrequirepass old' >>3/redynamo.conf && "
           "find ? -type f | sort | xargs cksum >before",
           0, "*");
    for (size_t i = 0; i < sizeof mistakes / sizeof mistakes[0]; i++) {
        expect(&site, mistakes[i].script, mistakes[i].status, mistakes[i].said);
    }
    expect(&site, "find ? -type f | sort | xargs cksum | diff before -", 0, "");
    expect(&site,
           "echo mine >2/node.pem; on 2 setup --join --address 127.0.0.12 <token; cat 2/node.pem",
           0, "*overwrites nothing*mine\n");
}
END_TEST

START_TEST(settings_of_the_first_file_reach_all_nodes) {
    struct site site;
    site_make(&site);
    expect(&site,
           "printf 'rename-command flushall \"\"\\nzone a\\ncluster-name \"a b\"\\n' "
           ">>1/redynamo.conf\n"
           "on 1 setup " NODES " >token && on 2 setup --join --address 127.0.0.12 <token",
           0, "*");
    expect(&site, "grep -E '^(rename|zone|cluster-name)' 2/redynamo.conf", 0,
           "cluster-name \"a b\"\nrename-command flushall \"\"\n");
}
END_TEST

int main(void) {
    Suite *suite = suite_create("setup");
    TCase *tests = run_group(suite, NULL, NULL);
    tcase_add_test(tests, a_secured_cluster_serves_grows_and_renews);
    tcase_add_test(tests, tools_need_no_options_and_only_the_standalone_port);
    tcase_add_test(tests, without_tls_there_are_passwords);
    tcase_add_loop_test(tests, a_new_cluster_leaves_the_port_of_redis, 0, 4);
    tcase_add_test(tests, a_plain_port_is_open_beside_tls);
    tcase_add_test(tests, own_certificates_make_no_authority);
    tcase_add_loop_test(tests, the_files_of_a_public_issuer_are_taken, 0, 3);
    tcase_add_loop_test(tests, the_tools_check_the_name_in_a_certificate, 0, 3);
    tcase_add_test(tests, what_clients_refuse_is_refused);
    tcase_add_test(tests, settings_of_the_first_file_reach_all_nodes);
    tcase_add_test(tests, mistakes_change_nothing);
    return run_tests(suite);
}
