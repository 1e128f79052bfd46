/* src/server/acl: what rules make of a user, what that user may do, and files of users. */
#include <stdio.h>
#include <stdlib.h>

#include "base/prng.h"
#include "replication/values/lww_map.h"
#include "server/acl/accounts.h"
#include "server/acl/denials.h"
#include "server/acl/describe.h"
#include "server/acl/listing.h"
#include "server/acl/words.h"
#include "server/commands/command_rows.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define HASH_OF_A "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb"

static bool is_psync(struct resp_slice name) {
    return resp_slice_compare(name, resp_slice_text("psync")) == 0;
}

static struct acl_syntax syntax(void) {
    return (struct acl_syntax){.commands = command_rows(), .tolerates = is_psync};
}

static enum rd_err make(struct acl_user *user, const char *rules, struct acl_mistake *mistake) {
    const struct acl_syntax strict = syntax();
    struct resp_slice *words = NULL;
    size_t count = 0;
    enum rd_err err = acl_user_init(user, &strict);
    if (err == RD_OK) {
        err = acl_split(resp_slice_text(rules), &words, &count);
    }
    if (err == RD_OK) {
        err = acl_user_apply(user, &strict, words, count, mistake);
    }
    free(words);
    return err;
}

static const char *text_of(struct buf *buf) {
    ck_assert_int_eq(buf_append(buf, "", 1), RD_OK);
    return (const char *)buf_data(buf);
}

/* ---- rules ----------------------------------------------------------------------------------- */

static const struct {
    const char *rules, *described;
} descriptions[] = {
    {"", "off sanitize-payload resetchannels -@all"},
    {"ON nopass allkeys allchannels allcommands", "on nopass sanitize-payload ~* &* +@all"},
    {"nopass >a >a >b <b", "off sanitize-payload #" HASH_OF_A " resetchannels -@all"},
    {">a !" HASH_OF_A " skip-sanitize-payload", "off skip-sanitize-payload resetchannels -@all"},
    {"%R~a %w~b %W~a ~c) &x &x", "off sanitize-payload ~a %W~b ~c) resetchannels &x -@all"},
    {"~a %R~* %W~*", "off sanitize-payload ~* resetchannels -@all"},
    {"+GET +@hash -get +client|id -client +select|0 -psync",
     "off sanitize-payload resetchannels -@all +@hash -get -client +select|0 -psync"},
    {"+psync|first", "off sanitize-payload resetchannels -@all +psync|first"},
    {"~* &* alldbs +@all (alldbs +get)",
     "off sanitize-payload ~* &* +@all (resetchannels -@all +get)"},
    {"db=7 DB=3,1,3 (db=2 resetdbs) (db=2 alldbs)",
     "off sanitize-payload resetchannels db=1,3 -@all (resetchannels resetdbs -@all) "
     "(resetchannels -@all)"},
    {"db=1 reset", "off sanitize-payload resetchannels -@all"},
    {"+get +@all -set", "off sanitize-payload resetchannels +@all -set"},
    {"(~a +get) ( &* ) ()",
     "off sanitize-payload resetchannels -@all (~a resetchannels -@all +get) "
     "(&* -@all) (resetchannels -@all)"},
    {"on >a ~a &b +get (+set) reset", "off sanitize-payload resetchannels -@all"},
};

/* So many are looked up in a filter, which must know those from before it, too. */
START_TEST(none_of_many_rules_is_kept_twice) {
    enum { NAMES = 600 };
    struct acl_user user;
    struct acl_mistake mistake;
    struct buf rules = {0};
    for (int i = 0; i < 2 * NAMES; i++) {
        (void)buf_printf(&rules, "~k%03d &c%03d +echo|%d +select|%d ", i % NAMES, i % NAMES,
                         i % NAMES, i);
    }
    (void)buf_printf(&rules, "-select");
    ck_assert_int_eq(make(&user, text_of(&rules), &mistake), RD_OK);
    ck_assert_uint_eq(buf_len(&user.selectors->keys), NAMES * sizeof "~k000");
    ck_assert_uint_eq(buf_len(&user.selectors->channels), NAMES * sizeof "c000");
    ck_assert_uint_eq(user.selectors->rule_count, NAMES + 1);
    acl_user_free(&user);
    buf_free(&rules);
}
END_TEST

START_TEST(users_are_described) {
    struct acl_user user;
    struct acl_mistake mistake;
    struct buf text = {0};
    ck_assert_int_eq(make(&user, descriptions[_i].rules, &mistake), RD_OK);
    ck_assert_int_eq(acl_describe(&user, &text), RD_OK);
    ck_assert_str_eq(text_of(&text), descriptions[_i].described);
    buf_free(&text);
    acl_user_free(&user);
}
END_TEST

static const struct {
    const char *rules, *shown, *why; /* how it begins; NULL: a bracket is open */
} mistakes[] = {
    {"on maybe", "maybe", "Syntax error"},
    {"+nosuch", "+nosuch", "Unknown command"},
    {"+@nosuch", "+@nosuch", "Unknown command"},
    {"+client|nosuch", "+client|nosuch", "Unknown command"},
    {"-select|0", "-select|0", "Unknown command"},
    {"-psync|first", "-psync|first", "Unknown command"},
    {"+nosuch|first", "+nosuch|first", "Unknown command"},
    {"+config|get|port", "+config|get|port", "Allowing first-arg"},
    {"allkeys ~a", "~a", "Adding a pattern after the * pattern (or the 'allkeys'"},
    {"&* &a", "&a", "Adding a pattern after the * pattern (or the 'allchannels'"},
    {"%~a", "%~a", "Syntax error"},
    {"%R", "%R", "Syntax error"},
    {"<secret", "<(redacted)", "The password you are"},
    {"#secret", "#(redacted)", "The password hash must"},
    {"(+get >secret)", "(+get >(redacted)", "Syntax error"},
    {"(~a))", "(~a))", "Syntax error"},
    {"requirepass", "requirepass", "Syntax error"},
    {"db=", "db=", "Syntax error"},
    {"db=1,", "db=1,", "Syntax error"},
    {"db=1,,2", "db=1,,2", "Syntax error"},
    {"db=-1", "db=-1", "The provided database ID is out of range"},
    {"db=2147483648", "db=2147483648", "The provided database ID is out of range"},
    {"on\u00a0>secret", "on\u00a0>(redacted)", "Syntax error"},
    {"(+get ~a", "(+get", NULL},
};

START_TEST(mistakes_are_named) {
    struct acl_user user;
    struct acl_mistake mistake = {.why = ""};
    ck_assert_int_eq(make(&user, mistakes[_i].rules, &mistake), RD_ECONF);
    ck_assert_str_eq(mistake.rule, mistakes[_i].shown);
    ck_assert(mistakes[_i].why == NULL
                  ? mistake.why == NULL
                  : resp_slice_begins(resp_slice_text(mistake.why), mistakes[_i].why));
    acl_user_free(&user);
}
END_TEST

START_TEST(passwords) {
    struct acl_user user;
    struct acl_mistake mistake;
    ck_assert_int_eq(make(&user, "on >a >b", &mistake), RD_OK);
    ck_assert(acl_user_admits(&user, "c", resp_slice_text("a")));
    ck_assert(acl_user_admits(&user, "c", resp_slice_text("b")));
    ck_assert(!acl_user_admits(&user, "c", resp_slice_text("c")));
    ck_assert(!acl_user_admits(&user, "", resp_slice_text("")));
    user.enabled = false;
    ck_assert(!acl_user_admits(&user, "c", resp_slice_text("a")));
    acl_user_free(&user);
    ck_assert_int_eq(acl_user_unpack(&user, command_rows(), resp_slice_text(ACL_FIRST_DEFAULT)),
                     RD_OK);
    ck_assert_int_eq(acl_user_fill_in(&user, ""), RD_OK); /* what was shown once does not count */
    ck_assert(acl_user_admits(&user, "c", resp_slice_text("c")));
    ck_assert(!acl_user_admits(&user, "c", resp_slice_text("a")));
    ck_assert(acl_user_admits(&user, "", resp_slice_text("a")));
    acl_user_free(&user);
}
END_TEST

/* ---- rights ---------------------------------------------------------------------------------- */

static struct acl_verdict check(const struct acl_user *user, const char *line) {
    const struct command *parent;
    struct resp_slice *argv;
    size_t argc;
    ck_assert_int_eq(acl_split(resp_slice_text(line), &argv, &argc), RD_OK);
    const struct acl_call call = {
        .row = command_resolve(command_rows(), argv, argc, &parent), .argv = argv, .argc = argc};
    const struct acl_verdict verdict = acl_check(user, &call);
    free(argv);
    return verdict;
}

static const struct {
    const char *rules, *call;
    enum acl_reason reason;
    const char *object;
} calls[] = {
    {"", "auth a", ACL_ALLOWED, ""},
    {"~* +@read -@hash", "get k", ACL_ALLOWED, ""},
    {"~* +@read", "eval_ro x 0", ACL_DENIED_COMMAND, "eval_ro"},
    {"+@all -@admin", "role", ACL_DENIED_COMMAND, "role"},
    {"~* +@read -@hash", "hget k f", ACL_DENIED_COMMAND, "hget"},
    {"+client -client|kill", "client id", ACL_ALLOWED, ""},
    {"+client -client|kill", "client kill a", ACL_DENIED_COMMAND, "client|kill"},
    {"+select|1", "select 1", ACL_ALLOWED, ""},
    {"+select|1", "select 2", ACL_DENIED_COMMAND, "select"},
    {"~* +@all -@dynamo", "dynget k", ACL_DENIED_COMMAND, "dynget"},
    {"~* +@all -@dynamo", "dyncluster nodes", ACL_DENIED_COMMAND, "dyncluster|nodes"},
    {"%R~k +@dynamo", "dynget k", ACL_ALLOWED, ""},
    {"%R~k +@dynamo", "dyndel k", ACL_DENIED_KEY, "k"},
    {"+@all ~a*", "mset a1 v b1 v", ACL_DENIED_KEY, "b1"},
    {"+@all %W~k", "set k v", ACL_ALLOWED, ""},
    {"+@all %W~k", "set k v get", ACL_DENIED_KEY, "k"},
    {"+@all %W~k", "exists k", ACL_ALLOWED, ""},
    {"+@all %R~k* %W~*k", "incr k", ACL_DENIED_KEY, "k"},
    {"+@all %R~a %W~b", "copy a b", ACL_ALLOWED, ""},
    {"+@all %R~a %W~b", "copy b a", ACL_DENIED_KEY, "b"},
    {"+@all %R~a %W~b", "sort a store b", ACL_ALLOWED, ""},
    {"+@all %R~a %W~b", "sort a store a", ACL_DENIED_KEY, "a"},
    {"+@all %R~a", "georadiusbymember a store 10 km", ACL_ALLOWED, ""},
    {"+@all %R~a", "georadiusbymember a store 10 km store b", ACL_DENIED_KEY, "b"},
    {"+@all %R~a", "georadius a 1 1 10 km storedist b", ACL_DENIED_KEY, "b"},
    {"+@all ~?", "sort a by nosort get #", ACL_ALLOWED, ""},
    {"+@all ~?", "sort a by w* alpha", ACL_DENIED_KEY, "w*"},
    {"+@all ~? %W~*", "sort_ro a get # get *->f", ACL_DENIED_KEY, "*->f"},
    {"+@all %R~*", "sort a by w* get *", ACL_ALLOWED, ""},
    {"+@all %R~a %W~b", "zunionstore b 2 a c", ACL_DENIED_KEY, "c"},
    {"+@all ~a", "xread count 1 streams a b 0 0", ACL_DENIED_KEY, "b"},
    {"+@all %R~a", "eval x 1 a", ACL_DENIED_KEY, "a"},
    {"+@all %R~a", "fcall_ro x 1 a", ACL_ALLOWED, ""},
    {"+@all &n.*", "publish n.1 text", ACL_ALLOWED, ""},
    {"+@all &n.* ~*", "spublish m text", ACL_DENIED_CHANNEL, "m"},
    {"+@all &n.*", "ssubscribe n.1", ACL_ALLOWED, ""},
    {"+@all &n.*", "subscribe n.1 m", ACL_DENIED_CHANNEL, "m"},
    {"+@all &n.*", "psubscribe n.* n.1*", ACL_DENIED_CHANNEL, "n.1*"},
    {"+@all", "sunsubscribe m", ACL_ALLOWED, ""},
    {"+get ~a (+set ~b)", "set b v", ACL_ALLOWED, ""},
    {"+get ~a (+set ~b)", "set a v", ACL_DENIED_KEY, "a"},
    {"+mget ~a (+mget ~b)", "mget a b", ACL_DENIED_KEY, "b"},
    {"+@all ~* &* db=1", "get k", ACL_DENIED_DATABASE, "get"},
    {"+@all ~* &* db=1", "flushdb", ACL_DENIED_DATABASE, "flushdb"},
    {"+@all ~* &* db=1", "scan 0", ACL_DENIED_DATABASE, "scan"},
    {"+@all ~* &* db=1", "eval text 0", ACL_DENIED_DATABASE, "eval"},
    {"+@all ~* &* db=1", "move k 1", ACL_DENIED_DATABASE, "move"},
    {"+@all ~* &* db=1", "copy k j db 1", ACL_DENIED_DATABASE, "copy"},
    {"+@all ~* &* db=1", "dynget k", ACL_DENIED_DATABASE, "dynget"},
    {"+@all ~* &* db=1", "dyncluster spread a", ACL_DENIED_DATABASE, "dyncluster|spread"},
    {"+@all ~* &* db=1", "cluster getkeysinslot 0 9", ACL_DENIED_DATABASE, "cluster|getkeysinslot"},
    {"+@all ~* &* db=1", "select 1", ACL_ALLOWED, ""},
    {"+@all ~* &* db=1", "select one", ACL_ALLOWED, ""},
    {"+@all ~* &* db=1", "dyncluster strict 1", ACL_ALLOWED, ""},
    {"+@all ~* &* resetdbs", "spublish c m", ACL_ALLOWED, ""},
    {"+@all ~* &* db=0", "select 8193", ACL_DENIED_DATABASE, "8193"},
    {"+@all ~* &* db=0", "move k 2", ACL_DENIED_DATABASE, "2"},
    {"+@all ~* &* db=0", "copy k j db 0 replace DB 2", ACL_DENIED_DATABASE, "2"},
    {"+@all ~* &* db=0", "copy db 2", ACL_ALLOWED, ""},
    {"+@all ~* &* db=0", "swapdb 0 2", ACL_DENIED_DATABASE, "2"},
    {"+@all ~* &* db=0", "dyncluster strict 2", ACL_DENIED_DATABASE, "2"},
    {"+@all ~* &* db=0", "flushall", ACL_DENIED_DATABASE, "flushall"},
    {"+@all ~* &* db=0", "dyncluster backup begin", ACL_DENIED_DATABASE, "dyncluster|backup"},
    {"+@all ~* db=0 (+@all ~* db=2)", "move k 2", ACL_DENIED_DATABASE, "2"},
    {"+@all ~* db=1 (+get ~* db=0)", "get k", ACL_ALLOWED, ""},
    {"+@all ~* db=1 (+get ~* db=0)", "del k", ACL_DENIED_COMMAND, "del"},
};

START_TEST(calls_are_checked) {
    struct acl_user user;
    struct acl_mistake mistake;
    ck_assert_int_eq(make(&user, calls[_i].rules, &mistake), RD_OK);
    const struct acl_verdict verdict = check(&user, calls[_i].call);
    ck_assert_int_eq(verdict.reason, calls[_i].reason);
    ck_assert_int_eq(resp_slice_compare(verdict.object, resp_slice_text(calls[_i].object)), 0);
    ck_assert(!acl_allows_all(&user));
    acl_user_free(&user);
}
END_TEST

/* The rights of a script's user are read each time that it runs. If each pattern were compared with
 * all before it, this test would take many minutes. */
START_TEST(many_patterns_are_read_in_linear_time) {
    struct acl_user user;
    struct buf packed = {0};
    bool fine = buf_printf(&packed, "+@all") == RD_OK;
    for (int i = 0; i < 200000 && fine; i++) {
        fine = buf_printf(&packed, " ~k%d &c%d", i, i) == RD_OK;
    }
    ck_assert(fine);
    ck_assert_int_eq(acl_user_unpack(&user, command_rows(), resp_slice_of(&packed)), RD_OK);
    ck_assert_int_eq(check(&user, "get k199999").reason, ACL_ALLOWED);
    ck_assert_int_eq(check(&user, "get k200000").reason, ACL_DENIED_KEY);
    ck_assert_int_eq(check(&user, "publish c199999 text").reason, ACL_ALLOWED);
    acl_user_free(&user);
    buf_free(&packed);
}
END_TEST

/* Else a user who may only read some keys could change them with it. */
START_TEST(each_command_that_writes_says_which_key) {
    for (size_t i = 0; i < command_total(command_rows()); i++) {
        const struct command *row = command_by_ordinal(command_rows(), i);
        char flags[128];
        bool only_reads = /* as Redis sees them */
            strcmp(row->name, "xreadgroup") == 0 || strcmp(row->name, "pfdebug") == 0;
        if (!command_has_keys(row) || !command_writes(row) || (row->flags & COMMAND_STORES) != 0 ||
            only_reads) {
            continue;
        }
        snprintf(flags, sizeof flags, "%s %s", row->key_flags,
                 row->rest_flags != NULL ? row->rest_flags : "");
        ck_assert_msg(strstr(flags, "update") != NULL || strstr(flags, "insert") != NULL ||
                          strstr(flags, "delete") != NULL,
                      "%s", row->name);
    }
}
END_TEST

/* ---- rules at random ------------------------------------------------------------------------- */

static void make_rule(struct prng *prng, struct buf *out) {
    static const char *const whole[] = {
        "on",        "nopass",    "reset",          ">a",
        "<a",        "+@all",     "-@all",          "+@read",
        "-@fast",    "+get",      "-get",           "+mget",
        "~a",        "%R~*",      "%W~*",           "%W~b",
        "&n.*",      "&*",        "(+set",          "~b)",
        "()",        "+client",   "-psync",         "-client|id",
        "+select|1", "resetkeys", "clearselectors", "(+@all %R~a &m)"};
    static const char signs[] = "()~%&+-@|*RW ab\n#>\\[";
    const char *rule = whole[prng_below(prng, COUNT(whole))];
    bool fine = buf_append(out, rule, strlen(rule)) == RD_OK;
    while (fine && prng_chance(prng, 1, 5)) {
        fine = buf_append(out, &signs[prng_below(prng, sizeof signs)], 1) == RD_OK; /* or a zero */
        if (prng_chance(prng, 1, 3)) {
            out->base[prng_below(prng, buf_len(out))] = out->base[buf_len(out) - 1];
        }
    }
    ck_assert(fine);
}

/* Whatever rules were accepted: another node that reads the packed user decides alike. */
static void expect_same_when_read(const struct acl_user *user) {
    struct acl_user read;
    struct buf packed = {0}, again = {0};
    unsigned different = 0;
    ck_assert_int_eq(acl_user_pack(user, &packed), RD_OK);
    ck_assert_int_eq(acl_user_unpack(&read, command_rows(), resp_slice_of(&packed)), RD_OK);
    ck_assert_int_eq(acl_user_pack(&read, &again), RD_OK);
    ck_assert_str_eq(text_of(&packed), text_of(&again));
    for (size_t i = 0; i < COUNT(calls); i += 3) {
        different += check(user, calls[i].call).reason != check(&read, calls[i].call).reason;
    }
    ck_assert_uint_eq(different, 0);
    buf_free(&packed);
    buf_free(&again);
    acl_user_free(&read);
}

START_TEST(random_rules) {
    const struct acl_syntax strict = syntax();
    const int rounds = test_long() ? 200000 : test_share(5000);
    int accepted = 0;
    struct prng prng;
    prng_seed(&prng, 7);
    for (int round = 0; round < rounds; round++) {
        struct buf texts[6] = {0};
        struct resp_slice rules[6];
        struct acl_user user;
        struct acl_mistake mistake;
        size_t count = 1 + prng_below(&prng, COUNT(rules));
        for (size_t i = 0; i < count; i++) {
            make_rule(&prng, &texts[i]);
            rules[i] = resp_slice_of(&texts[i]);
        }
        ck_assert_int_eq(acl_user_init(&user, &strict), RD_OK);
        if (acl_user_apply(&user, &strict, rules, count, &mistake) == RD_OK) {
            accepted++;
            expect_same_when_read(&user);
        }
        for (size_t i = 0; i < count; i++) {
            buf_free(&texts[i]);
        }
        acl_user_free(&user);
    }
    ck_assert(accepted > rounds / 10 && accepted < rounds - rounds / 10);
}
END_TEST

/* ---- files and accounts ---------------------------------------------------------------------- */

static enum rd_err read_file(const char *text, struct buf *map, char reason[ACL_REASON_BYTES]) {
    const struct acl_syntax strict = syntax();
    struct acl_listing listing = {0};
    enum rd_err err = acl_listing_read(&listing, &strict, resp_slice_text(text), "f", reason);
    if (err == RD_OK) {
        err = acl_listing_map(&listing, map);
    }
    acl_listing_free(&listing);
    return err;
}

static const struct {
    const char *text, *reason;
} bad_files[] = {
    {"\nusr a on", "f:2 should start with user keyword followed by the username"},
    {"user", "f:1 should start with user keyword followed by the username"},
    {"# users\ruser a\r\nuser a\r", "f:3: Duplicate user 'a' found"},
    {"user a\n\xef\xbb\xbfuser a # again", "f:2: Duplicate user 'a' found"},
    {"user\u00a0a on",
     "f:1 should start with user keyword followed by the username (the line has a "
     "no-break space in it)"},
    {"\xff\xfeu", "f: it is saved as UTF-16 or UTF-32: save it as UTF-8"},
    {"user a\nuser a\nuser b\nuser b",
     "f:2: Duplicate user 'a' found. f:4: Duplicate user 'b' found"},
    {"user b\nuser a\nuser b", "f:3: Duplicate user 'b' found"},
    {"user a on secret", "f:1: Error in applying operation '(rule 2, redacted)': Syntax error"},
    {"user a >open sesame", "f:1: Error in applying operation '(rule 2, redacted)': Syntax error"},
    {"user a +get>secret", "f:1: Error in applying operation '+get>(redacted)': Unknown command or "
                           "category name in ACL"},
    {"user a <secret", "f:1: Error in applying operation '<(redacted)': The password you are "
                       "trying to remove from the user does not exist"},
};

START_TEST(bad_files_are_refused) {
    char reason[ACL_REASON_BYTES];
    struct buf map = {0};
    ck_assert_int_eq(read_file(bad_files[_i].text, &map, reason), RD_ECONF);
    ck_assert_str_eq(reason, bad_files[_i].reason);
}
END_TEST

static enum rd_err load(struct acl_accounts *accounts, struct resp_slice cluster) {
    char reason[ACL_REASON_BYTES];
    enum rd_err err = acl_accounts_init(accounts, command_rows());
    buf_free(&accounts->configured);
    if (err == RD_OK) {
        err = read_file("# all\r\nuser zoe on >a ~a &b +get (+set)\r\n\r\nuser bob on\nuser ann on",
                        &accounts->configured, reason);
    }
    return err != RD_OK ? err : acl_accounts_follow(accounts, cluster);
}

START_TEST(the_cluster_counts_before_the_file) {
    const struct lww_map_entry entries[] = {
        {resp_slice_text("ann"), resp_slice_text("off +later-command"), 1},
        {resp_slice_text("bob"), {0}, 1},
        {resp_slice_text("eve"), resp_slice_text("on nopass +@all -@later-category"), 1}};
    struct buf cluster = {0};
    struct acl_accounts accounts;
    for (size_t i = 0; i < COUNT(entries); i++) {
        ck_assert_int_eq(lww_map_add(&cluster, &entries[i]), RD_OK);
    }
    for (unsigned n = 1;; n++) {
        oom_fail_at(n);
        enum rd_err err = load(&accounts, resp_slice_of(&cluster));
        bool failed = oom_stop();
        ck_assert_int_eq(err, failed ? RD_ENOMEM : RD_OK);
        if (!failed) {
            break;
        }
        acl_accounts_free(&accounts);
    }
    const struct acl_account *ann = acl_accounts_find(&accounts, entries[0].name);
    const struct acl_account *eve = acl_accounts_find(&accounts, entries[2].name);
    ck_assert(!ann->user.enabled && !ann->unreadable && ann->changed &&
              !accounts.standard->changed);
    ck_assert_ptr_null(acl_accounts_find(&accounts, entries[1].name));
    ck_assert(eve->unreadable && !eve->user.enabled);
    ck_assert_int_eq(check(&eve->user, "ping").reason, ACL_DENIED_COMMAND);
    ck_assert_int_eq(check(&eve->user, "auth zoe a").reason, ACL_ALLOWED);
    ck_assert(acl_accounts_find(&accounts, resp_slice_text("zoe"))->user.enabled);
    acl_accounts_free(&accounts);
    buf_free(&cluster);
}
END_TEST

START_TEST(the_same_denial_is_counted) {
    struct acl_denials denials = {0};
    struct acl_denial denial = {.verdict = {ACL_DENIED_KEY, resp_slice_text("k"), NULL},
                                .context = "lua"};
    acl_denials_add(&denials, &denial, 2);
    denial.now_ms = 60000;
    acl_denials_add(&denials, &denial, 2);
    ck_assert_uint_eq(denials.count, 1);
    denial.now_ms = 120001;
    acl_denials_add(&denials, &denial, 2);
    ck_assert_uint_eq(denials.count, 2);
    denial.user = resp_slice_text("ann");
    acl_denials_add(&denials, &denial, 2);
    ck_assert(denials.count == 2 && denials.next_id == 3 && denials.totals[ACL_DENIED_KEY] == 4);
    acl_denials_keep(&denials, 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("acl");
    TCase *tcase = tcase_create("acl");
    tcase_set_timeout(tcase, 600);
    tcase_add_loop_test(tcase, users_are_described, 0, COUNT(descriptions));
    tcase_add_test(tcase, none_of_many_rules_is_kept_twice);
    tcase_add_loop_test(tcase, mistakes_are_named, 0, COUNT(mistakes));
    tcase_add_test(tcase, passwords);
    tcase_add_loop_test(tcase, calls_are_checked, 0, COUNT(calls));
    tcase_add_test(tcase, many_patterns_are_read_in_linear_time);
    tcase_add_test(tcase, each_command_that_writes_says_which_key);
    tcase_add_test(tcase, random_rules);
    tcase_add_loop_test(tcase, bad_files_are_refused, 0, COUNT(bad_files));
    tcase_add_test(tcase, the_cluster_counts_before_the_file);
    tcase_add_test(tcase, the_same_denial_is_counted);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
