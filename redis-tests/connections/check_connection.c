/* Commands about the connection: PING ECHO QUIT RESET SELECT AUTH HELLO CLIENT COMMAND; passwords and protected mode. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

static struct cluster *cluster;

static void start(void) {
    cluster = cluster_start(1, "requirepass \"\"\n");
}

static void stop(void) {
    cluster_free(&cluster);
}

START_TEST(plain_commands) {
    static const struct exchange table[] = {
        {"PING", "+PONG"},
        {"ping \"with\\x00 zero\"", "\"with\\x00 zero\""},
        {"PING a b", "-ERR wrong number of arguments for 'ping' command"},
        {"ECHO hello", "\"hello\""},
        {"ECHO", "-ERR wrong number of arguments for 'echo' command"},
        {"SELECT 0", "+OK"},
        {"SELECT 1", "+OK"},
        {"SELECT x", "-ERR value is not an integer or out of range"},
        {"NOSUCH a b", "-ERR unknown command 'NOSUCH', with args beginning with: 'a' 'b' "},
        {"CLIENT NOSUCH", "-ERR unknown subcommand 'NOSUCH'. Try CLIENT HELP."},
        {"REPLICAOF NO ONE", "-ERR unknown command 'REPLICAOF', *redynamo-tools import --from*"},
        {"TS.ADD a 1 1",
         "-ERR unknown command 'TS.ADD', *comes closest. All *doc/reference/commands.md."},
        {"cf.add a b", "-ERR unknown command 'cf.add', *a set tells*doc/reference/commands.md."},
        {"JSONSET a", "-ERR unknown command 'JSONSET', with args beginning with: 'a' "},
        {"CLUSTER meet", "-ERR unknown subcommand 'meet'. Try CLUSTER HELP. *`DYNCLUSTER`*"},
        {"CLIENT GETNAME", "nil"},
        {"CLIENT SETNAME me", "+OK"},
        {"CLIENT GETNAME", "\"me\""},
        {"CLIENT SETNAME \"two words\"",
         "-ERR Client names cannot contain spaces, newlines or special characters."},
        {"CLIENT SETINFO LIB-NAME test", "+OK"},
        {"CLIENT SETINFO LIB-VER 1.0", "+OK"},
        {"CLIENT SETINFO COLOUR red", "-ERR Unrecognized option 'COLOUR'"},
        {"CLIENT ID", ":*"},
        {"CLIENT INFO", "\"id=* addr=127.0.0.1:* name=me * resp=2 lib-name=test lib-ver=1.0\\n\""},
        {"CLIENT LIST", "\"*id=* name=me * cmd=client|list *\\n\""},
        {"CLIENT LIST TYPE normal", "\"*name=me *\""},
        {"CLIENT LIST TYPE pubsub", "\"\""},
        {"CLIENT LIST ID x", "-ERR Invalid client ID"},
        {"AUTH secret",
         "-ERR AUTH <password> called without any password configured for the default user. *"},
        {"AUTH default anything", "+OK"},
        {"AUTH nobody anything", "-WRONGPASS invalid username-password pair or user is disabled."},
        {"HELLO 4", "-NOPROTO unsupported protocol version"},
        {"HELLO x", "-ERR Protocol version is not an integer or out of range"},
        {"HELLO 2 SETNAME other",
         "[\"server\", \"redis\", \"version\", *\"proto\", :2, \"id\", :*]"},
        {"CLIENT GETNAME", "\"other\""},
        {"RESET", "+RESET"},
        {"CLIENT GETNAME", "nil"},
        {"TIME", "[\"1*\", \"*\"]"},
        {"QUIT", "+OK"},
        {"PING", "closed"},
    };
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    PLAY(&c, table);
    client_close(&c);
}
END_TEST

START_TEST(command_introspection) {
    static const struct exchange table[] = {
        {"COMMAND COUNT", ":*"},
        {"COMMAND INFO get nosuch", "[[\"get\", :2, [*readonly*], :1, :1, :1, *], nil]"},
        {"COMMAND INFO dynget", "[[\"dynget\", :-2, [*readonly*], :1, :1, :1, *]]"},
        {"COMMAND INFO dynset", "[[\"dynset\", :-3, [*write*], :1, :1, :1, *]]"},
        {"COMMAND INFO mset", "[[\"mset\", :-3, [*write*], :1, :-1, :2, *]]"},
        {"COMMAND DOCS dynset", "[\"dynset\", [*\"summary\", \"*\", *]]"},
        {"COMMAND GETKEYS SET k v", "[\"k\"]"},
        {"COMMAND GETKEYS MSET a 1 b 2", "[\"a\", \"b\"]"},
        {"COMMAND GETKEYS DYNSET k v CONTEXT c", "[\"k\"]"},
        {"COMMAND GETKEYS PING", "-ERR The command has no key arguments"},
        {"COMMAND GETKEYS NOSUCH", "-ERR Invalid command specified"},
        {"COMMAND GETKEYS GET", "-ERR *"},
        {"COMMAND LIST FILTERBY PATTERN dynq*", "[\"dynquorum\"]"},
        {"COMMAND NOSUCH", "-ERR unknown subcommand 'NOSUCH'. Try COMMAND HELP."},
    };
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    PLAY(&c, table);
    redisReply *all = redisCommand(c.redis, "COMMAND");
    redisReply *count = redisCommand(c.redis, "COMMAND COUNT");
    redisReply *list = redisCommand(c.redis, "COMMAND LIST");
    ck_assert_int_eq(all->type, REDIS_REPLY_ARRAY);
    ck_assert_int_eq((long long)all->elements, count->integer);
    ck_assert_int_eq((long long)list->elements, count->integer);
    freeReplyObject(all);
    freeReplyObject(count);
    freeReplyObject(list);
    client_close(&c);
}
END_TEST

/* What a client sets is its own. */
START_TEST(connections_are_apart) {
    struct client a, b;
    client_open(&a, cluster->nodes[0].port);
    client_open(&b, cluster->nodes[0].port);
    expect(&a, "+OK", "CLIENT SETNAME a");
    expect(&a, "[*\"w\", :1, *", "DYNQUORUM W 1");
    expect(&b, "nil", "CLIENT GETNAME");
    expect(&b, "[*\"r\", :*, \"w\", :*", "DYNQUORUM");
    long long id_a = strtoll(ask(&a, "CLIENT ID") + 1, NULL, 10);
    long long id_b = strtoll(ask(&b, "CLIENT ID") + 1, NULL, 10);
    ck_assert_int_ne(id_a, id_b);
    expect(&a, "\"id=* name= *\"", "CLIENT LIST ID %lld", id_b);
    expect(&a, "+OK", "QUIT");
    expect(&a, "closed", "PING");
    expect(&b, "+PONG", "PING");
    client_close(&a);
    client_close(&b);
}
END_TEST

/* CLIENT REPLY: what is silenced is carried out. */
START_TEST(replies_can_be_silenced) {
    struct raw raw;
    raw_open(&raw, cluster->nodes[0].port);
    raw_command(&raw, "CLIENT REPLY OFF");
    raw_command(&raw, "CLIENT SETNAME silent");
    raw_command(&raw, "CLIENT REPLY ON");
    raw_expect(&raw, "+OK");
    raw_command(&raw, "CLIENT REPLY SKIP");
    raw_command(&raw, "PING");
    raw_command(&raw, "CLIENT GETNAME");
    raw_expect(&raw, "\"silent\"");
    raw_close(&raw);
}
END_TEST

START_TEST(password) {
    struct cluster *locked = cluster_start(1, "");
    struct client c, other;
    client_open(&c, locked->nodes[0].port);
    client_open(&other, locked->nodes[0].port);
    expect(&c, "+OK", "CONFIG SET requirepass \"open sesame\"");
    expect(&c, "+PONG", "PING"); /* who was in stays in */
    client_close(&c);
    client_open(&c, locked->nodes[0].port);
    static const struct exchange table[] = {
        {"GET a", "-NOAUTH Authentication required."},
        {"DYNGET a", "-NOAUTH Authentication required."},
        {"INFO", "-NOAUTH Authentication required."},
        {"CLUSTER SLOTS", "-NOAUTH Authentication required."},
        {"HELLO 3", "-NOAUTH HELLO must be called with the client already authenticated, *"},
        {"AUTH wrong", "-WRONGPASS invalid username-password pair or user is disabled."},
        {"AUTH default wrong", "-WRONGPASS *"},
        {"GET a", "-NOAUTH Authentication required."},
        {"AUTH \"open sesame\"", "+OK"},
        {"SET a b", "+OK"},
        {"GET a", "\"b\""},
        {"RESET", "+RESET"},
        {"GET a", "-NOAUTH Authentication required."},
        {"HELLO 2 AUTH default wrong", "-WRONGPASS *"},
        {"HELLO 2 AUTH default \"open sesame\"", "[\"server\", *"},
        {"GET a", "\"b\""},
    };
    PLAY(&c, table);
    client_close(&c);
    client_close(&other);
    cluster_free(&locked);
}
END_TEST

/* Who has not given the password goes on without one when there is none any more. */
START_TEST(a_password_may_go) {
    struct cluster *locked = cluster_start(1, "");
    struct client waiting, operator;
    struct raw many;
    client_open(&operator, locked->nodes[0].port);
    expect(&operator, "+OK", "CONFIG SET requirepass sesame");
    client_open(&waiting, locked->nodes[0].port);
    raw_open(&many, locked->nodes[0].port);
    expect(&waiting, "-NOAUTH *", "SET a 1");
    expect(&operator, "+OK", "CONFIG SET requirepass \"\"");
    expect(&waiting, "+OK", "SET a 1");
    raw_command(&many, "MSET a 1 b 2 c 3 d 4 e 5 f 6"); /* more arguments than strangers may have */
    raw_expect(&many, "+OK");
    expect(&operator, "+OK", "CONFIG SET requirepass sesame");
    expect(&waiting, "\"1\"", "GET a"); /* who was in stays in */
    raw_close(&many);
    client_close(&waiting);
    client_close(&operator);
    cluster_free(&locked);
}
END_TEST

/* 1024 bytes are far more than names have. */
START_TEST(names_have_a_limit) {
    static const char *const commands[] = {"CLIENT SETNAME", "CLIENT SETINFO LIB-NAME",
                                           "CLIENT SETINFO LIB-VER", "HELLO 2 SETNAME"};
    struct client c;
    char name[1026];
    memset(name, 'n', sizeof name - 1);
    name[sizeof name - 1] = '\0';
    client_open(&c, cluster->nodes[0].port);
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        expect(&c, "-ERR Client names, library names and versions have at most 1024 bytes.",
               "%s %s", commands[i], name);
        ck_assert_int_ne(ask(&c, "%s %s", commands[i], name + 1)[0], '-');
    }
    ck_assert_uint_eq(strlen(ask(&c, "CLIENT GETNAME")), 1024 + 2);
    ck_assert_uint_lt(strlen(ask(&c, "CLIENT LIST")), 8192);
    client_close(&c);
}
END_TEST

/* What a terminal would obey is text in all that is written for people, and stays what it is in
 * replies that are data. */
START_TEST(escape_codes_stay_text) {
    static const struct exchange table[] = {
        {"SET \"\\x1b[2Jkey\" \"\\x1b]0;mine\\x07\"", "+OK"},
        {"GET \"\\x1b[2Jkey\"", "\"\\x1b]0;mine\\x07\""},
        {"\"\\x1b[2J\" \"a\\x9b\"",
         "-ERR unknown command '\\\\x1b[2J', with args beginning with: 'a\\\\x9b' "},
        {"CLIENT \"\\x1b[2J\"", "-ERR unknown subcommand '\\\\x1b[2J'. Try CLIENT HELP."},
        {"CLIENT SETINFO \"\\x1b[2J\" x", "-ERR Unrecognized option '\\\\x1b[2J'"},
        {"CLIENT LIST TYPE \"\\x1b[2J\"", "-ERR Unknown client type '\\\\x1b[2J'"},
        {"CLIENT SETNAME \"\\x1b[2J\"", "-ERR Client names cannot contain *"},
        {"HELLO 2 \"\\x1b[2J\"", "-ERR Syntax error in HELLO option '\\\\x1b[2J'"},
        {"CONFIG SET \"\\x1b[2J\" 1", "-ERR *'\\\\x1b[2J'*"},
        {"CONFIG SET slowlog-log-slower-than 0", "+OK"},
        {"GET \"\\x1b[2Jkey\"", "\"\\x1b]0;mine\\x07\""},
        {"CONFIG SET slowlog-log-slower-than 10000", "+OK"},
    };
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    PLAY(&c, table);
    redisReply *log = redisCommand(c.redis, "SLOWLOG GET -1");
    size_t found = 0;
    for (size_t i = 0; i < log->elements; i++) {
        const redisReply *arguments = log->element[i]->element[3];
        for (size_t a = 0; a < arguments->elements; a++) {
            ck_assert_ptr_null(
                memchr(arguments->element[a]->str, 0x1b, arguments->element[a]->len));
            found += strcmp(arguments->element[a]->str, "\\x1b[2Jkey") == 0;
        }
    }
    ck_assert_uint_gt(found, 0);
    freeReplyObject(log);
    client_close(&c);
}
END_TEST

START_TEST(transactions) {
    struct cluster *c = cluster_start(1, "");
    struct client client;
    client_open(&client, c->nodes[0].port);
    static const struct exchange table[] = {
        {"MULTI", "+OK"},
        {"SET counter 1", "+QUEUED"},
        {"MULTI", "-ERR MULTI calls can not be nested"},
        {"INCR counter", "+QUEUED"},
        {"NOSUCH counter x", "-ERR unknown command *"},
        {"EXEC", "-EXECABORT Transaction discarded because of previous errors."},
        {"GET counter", "nil"},
        {"EXEC", "-ERR EXEC without MULTI"},
        {"DISCARD", "-ERR DISCARD without MULTI"},
        {"MULTI", "+OK"},
        {"INCR counter", "+QUEUED"},
        {"DISCARD", "+OK"},
        {"INCR counter", ":1"},
        {"MULTI", "+OK"},
        {"INCR counter", "+QUEUED"},
        {"RESET", "+RESET"},
        {"GET counter", "\"1\""},
        {"MULTI", "+OK"},
        {"ROLE", "-ERR Command not allowed inside a transaction: 'role'"},
        {"EXEC", "-EXECABORT *"},
        {"MULTI", "+OK"},
        {"EXEC", "[]"},
        {"MULTI", "+OK"},
        {"SET {x}1 one", "+QUEUED"},
        {"APPEND {x}2 two", "+QUEUED"},
        {"MGET {x}1 {x}2", "+QUEUED"},
        {"EXEC", "[+OK, :3, [\"one\", \"two\"]]"},
        {"GET {x}2", "\"two\""},
        {"MULTI", "+OK"},
        {"SET a 1", "+QUEUED"},
        {"SET b 1", "+QUEUED"},
        {"EXEC", "-CROSSSLOT *"},
        {"GET a", "nil"},
    };
    PLAY(&client, table);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* Who has not said the password asks for much, and reads nothing: little is kept for it. */
START_TEST(strangers_cost_little) {
    struct cluster *locked = cluster_start(1, "");
    struct client c;
    struct raw stranger;
    static char asked[2000000];
    for (size_t i = 0; i < sizeof asked; i++) {
        asked[i] = "x\n"[i % 2];
    }
    client_open(&c, locked->nodes[0].port);
    expect(&c, "+OK", "CONFIG SET requirepass secret");
    raw_open(&stranger, locked->nodes[0].port);
    ck_assert(raw_send(&stranger, asked, sizeof asked));
    WAIT_FOR(client_info(&c, "total_commands_processed") > 300);
    const char *list = ask(&c, "CLIENT LIST");
    for (const char *at = list; (at = strstr(at, " omem=")) != NULL; at++) {
        ck_assert_msg(strtol(at + 6, NULL, 10) < 200000, "%s", list);
    }
    raw_close(&stranger);
    client_close(&c);
    cluster_free(&locked);
}
END_TEST

START_TEST(protected_mode) {
    char address[64];
    struct buf out = {0};
    if (!proc_outer_address(address)) {
        return; /* this machine has no other address */
    }
    struct cluster *open = cluster_make(1, "bind *\n");
    node_start(&open->nodes[0]);
    cluster_wait(open);
    int port = open->nodes[0].port;
    struct client c;
    client_open(&c, port);
    proc_run(&out, "redis-cli -h %s -p %d PING", address, port);
    ck_assert_msg(strncmp((const char *)buf_data(&out), "DENIED Redis", 6) == 0 ||
                      strstr((const char *)buf_data(&out), "DENIED") != NULL,
                  "%s", (const char *)buf_data(&out));
    expect(&c, "+OK", "CONFIG SET protected-mode no");
    proc_run(&out, "redis-cli -h %s -p %d PING", address, port);
    ck_assert_str_eq((const char *)buf_data(&out), "PONG\n");
    expect(&c, "+OK", "CONFIG SET protected-mode yes requirepass x");
    proc_run(&out, "redis-cli -h %s -p %d -a x --no-auth-warning PING", address, port);
    ck_assert_str_eq((const char *)buf_data(&out), "PONG\n");
    client_close(&c);
    buf_free(&out);
    cluster_free(&open);
}
END_TEST

/* Above maxclients a connection is told so and closed; room comes back. */
START_TEST(too_many_clients) {
    struct cluster *small = cluster_start(1, "");
    int port = small->nodes[0].port;
    struct client c;
    struct raw second, third;
    client_open(&c, port);
    expect(&c, "+OK", "CONFIG SET maxclients 2");
    raw_open(&second, port);
    raw_command(&second, "PING");
    raw_expect(&second, "+PONG");
    raw_open(&third, port);
    raw_expect(&third, "-ERR max number of clients reached");
    raw_expect(&third, "closed");
    raw_close(&third);
    raw_close(&second);
    WAIT_FOR(client_info(&c, "connected_clients") == 1);
    raw_open(&third, port);
    raw_command(&third, "PING");
    raw_expect(&third, "+PONG");
    raw_close(&third);
    client_close(&c);
    cluster_free(&small);
}
END_TEST

/* They wait for replicas that there are not, without an end, and close: that is the end. */
START_TEST(who_waits_and_closes_is_gone) {
    struct cluster *c = cluster_start(1, "");
    struct client client;
    struct raw waiting[10];
    client_open(&client, c->nodes[0].port);
    for (int i = 0; i < 10; i++) {
        raw_open(&waiting[i], c->nodes[0].port);
        raw_command(&waiting[i], "SET key value");
        raw_expect(&waiting[i], "+OK");
        raw_command(&waiting[i], "WAIT 1 0");
    }
    ck_assert_int_eq(client_info(&client, "connected_clients"), 11);
    for (int i = 0; i < 10; i++) {
        raw_close(&waiting[i]);
    }
    WAIT_FOR(client_info(&client, "connected_clients") == 1);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

START_TEST(killed_connections) {
    struct cluster *one = cluster_start(1, "");
    int port = one->nodes[0].port;
    struct client c;
    struct raw victim, other;
    client_open(&c, port);
    raw_open(&victim, port);
    raw_command(&victim, "CLIENT ID");
    long long id = strtoll(raw_reply(&victim) + 1, NULL, 10);
    expect(&c, ":0", "CLIENT KILL ID %lld TYPE pubsub", id);
    expect(&c, ":0", "CLIENT KILL ID %lld ADDR 1.2.3.4:5", id);
    expect(&c, ":1", "CLIENT KILL ID %lld USER default TYPE normal LADDR 127.0.0.1:%d", id, port);
    raw_expect(&victim, "closed");
    raw_close(&victim);
    expect(&c, ":0", "CLIENT KILL ID %lld", id);
    /* By its address; what it waits for goes on without it. */
    raw_open(&victim, port);
    raw_command(&victim, "SET k v");
    raw_expect(&victim, "+OK");
    raw_command(&victim, "CLIENT INFO");
    const char *address = strstr(raw_reply(&victim), " addr=") + 6;
    char *copy = strndup(address, strcspn(address, " "));
    raw_command(&victim, "WAIT 1 0");
    expect(&c, "+OK", "CLIENT KILL %s", copy);
    raw_expect(&victim, "closed");
    raw_close(&victim);
    expect(&c, "-ERR No such client", "CLIENT KILL %s", copy);
    free(copy);
    /* Itself only if it says so, and with a reply. */
    raw_open(&victim, port);
    raw_open(&other, port);
    raw_command(&other, "PING");
    raw_expect(&other, "+PONG");
    raw_command(&victim, "CLIENT KILL SKIPME yes");
    raw_expect(&victim, ":2");
    raw_expect(&other, "closed");
    raw_command(&victim, "CLIENT KILL SKIPME no");
    raw_expect(&victim, ":1");
    raw_expect(&victim, "closed");
    raw_close(&victim);
    raw_close(&other);
    client_close(&c);
    cluster_free(&one);
}
END_TEST

START_TEST(slow_commands) {
    static const struct exchange table[] = {
        {"SLOWLOG LEN", ":0"},
        {"CONFIG SET slowlog-log-slower-than 0 requirepass \"\"", "+OK"},
        {"CLIENT SETNAME joe", "+OK"},
        {"SET k v", "+OK"},
        {"GET k", "\"v\""},
        {"NOSUCH", "-*"},
        {"GET", "-*"},
        {"SLOWLOG GET 3",
         "[[:3, :1*, :*, [\"GET\", \"k\"], \"127.0.0.1:*\", \"joe\"], "
         "[:2, :1*, :*, [\"SET\", \"k\", \"v\"], \"127.0.0.1:*\", \"joe\"], [:1, *]]"},
        {"SLOWLOG GET -1",
         "[[:4, *, [\"SLOWLOG\", \"GET\", \"3\"], *], [:3, *], [:2, *], [:1, *], "
         "[:0, *, [\"CONFIG\", \"SET\", \"slowlog-log-slower-than\", \"0\", \"requirepass\", "
         "\"(redacted)\"], \"127.0.0.1:*\", \"\"]]"},
        {"CONFIG SET slowlog-max-len 2", "+OK"},
        {"SLOWLOG LEN", ":2"},
        {"CONFIG SET slowlog-log-slower-than 400000", "+OK"},
        {"SLOWLOG RESET", "+OK"},
        {"SLOWLOG GET", "[]"},
        {"WAIT 1 500", ":0"}, /* it does nothing but wait */
        {"SLOWLOG GET", "[]"},
        {"CONFIG SET slowlog-log-slower-than -1", "+OK"},
        {"SLOWLOG RESET", "+OK"},
        {"GET k", "\"v\""},
        {"SLOWLOG LEN", ":0"},
    };
    /* On a busy machine the commands that wait for the start may be slow, too. */
    struct cluster *one = cluster_start(1, "slowlog-log-slower-than -1\n");
    struct client c;
    client_open(&c, one->nodes[0].port);
    PLAY(&c, table);
    client_close(&c);
    cluster_free(&one);
}
END_TEST

static size_t resident_bytes(pid_t pid) {
    struct buf out = {0};
    char path[64];
    size_t pages = 0;
    snprintf(path, sizeof path, "/proc/%d/statm", (int)pid);
    ck_assert(proc_read_file(path, &out));
    ck_assert_int_eq(sscanf((const char *)buf_data(&out), "%*u %zu", &pages), 1);
    buf_free(&out);
    return pages * (size_t)sysconf(_SC_PAGESIZE);
}

/* What large replies took goes back to the system though nobody asks the node for anything more. */
START_TEST(an_idle_node_gives_memory_back) {
    setenv("MALLOC_CONF", "dirty_decay_ms:300,muzzy_decay_ms:0", 1); /* not 10 seconds */
    struct cluster *idle = cluster_start(1, "");
    unsetenv("MALLOC_CONF");
    pid_t pid = idle->nodes[0].pid;
    struct client c;
    struct raw reader;
    client_open(&c, idle->nodes[0].port);
    bool jemalloc = strstr(ask(&c, "INFO memory"), "mem_allocator:jemalloc") != NULL;
    expect(&c, ":15000001", "SETRANGE a 15000000 x");
    const size_t before = resident_bytes(pid), much = 80u << 20;
    raw_open(&reader, idle->nodes[0].port);
    raw_command(&reader, "MGET a a a a a a a a a a a a");
    WAIT_FOR(resident_bytes(pid) > before + much);
    raw_close(&reader);
    WAIT_FOR(client_info(&c, "connected_clients") == 1);
    if (jemalloc) {
        WAIT_FOR(resident_bytes(pid) < before + much);
        ck_assert_ptr_nonnull(strstr(ask(&c, "MEMORY MALLOC-STATS"), "Background threads: 1"));
    }
    client_close(&c);
    cluster_free(&idle);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("connection");
    TCase *shared = run_group(suite, start, stop), *own = run_group(suite, NULL, NULL);
    tcase_add_test(shared, plain_commands);
    tcase_add_test(shared, command_introspection);
    tcase_add_test(shared, connections_are_apart);
    tcase_add_test(shared, replies_can_be_silenced);
    tcase_add_test(shared, names_have_a_limit);
    tcase_add_test(shared, escape_codes_stay_text);
    tcase_add_test(own, password);
    tcase_add_test(own, a_password_may_go);
    tcase_add_test(own, transactions);
    tcase_add_test(own, strangers_cost_little);
    tcase_add_test(own, protected_mode);
    tcase_add_test(own, too_many_clients);
    tcase_add_test(own, who_waits_and_closes_is_gone);
    tcase_add_test(own, killed_connections);
    tcase_add_test(own, slow_commands);
    tcase_add_test(own, an_idle_node_gives_memory_back);
    return run_tests(suite);
}
