/* How the subcommands of redynamo-tools read their options. No server runs. */
#include "redis-tests/lib/proc.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

/* No server listens at $nobody. */
static const struct {
    const char *args;
    int status;
    const char *pattern;
} lines[] = {
    {"backup b --from=$nobody --pass=sesame", 1, "*cannot connect to 127.0.0.1:*"},
    {"backup --from $nobody -- --all", 1, "*cannot connect to*No backup was made*"},
    {"backup b --follow --keep=7weeks --from $nobody", 2, "*--keep takes a duration*"},
    {"backup b --follow --full --keep=7d --from $nobody", 2, "*makes full backups by itself*"},
    {"backup b --from $nobody --from $nobody", 2, "*backup: --from is given twice\nusage:*"},
    {"backup b --fol", 2, "*backup: --fol is not one of its options\nusage:*"},
    {"backup b sesame", 2, "*too many arguments*"},
    {"backup", 2, "usage: redynamo-tools backup *"},
    {"status --from=$nobody --json", 1, "*cannot connect to 127.0.0.1:*"},
    {"status --json=sesame", 2, "*--json takes no value*"},
    {"status --json --json", 2, "*--json is given twice*"},
    {"status -asesame", 2, "*status: -a is not one of its options*"},
    {"status sesame", 2, "*it takes only options*"},
    {"export --from", 2, "*export: --from needs a value*"},
    {"export --password=sesame", 2, "*export: --password is not one of its options*"},
    {"import f.rdb --from-pass sesame --from-pass sesame", 2, "*--from-pass is given twice*"},
    {"import f.rdb --form a:1", 2, "*import: --form is not one of its options*"},
    {"restore b --since=1 --to $nobody", 2, "*restore: --since is not one of its options*"},
    {"restore b --only=a --prefix=b --only c --as=d", 2, "*--as goes with a single*"},
    {"undo h --since=1 --merge", 2, "*undo: --merge is not one of its options*"},
    {"history h --key a", 2, "*history: --key is not one of its options*"},
    {"history --only=a --prefix=b h", 2, "*give only one of --only and --prefix*"},
    {"verify b --all", 2, "*verify: --all is not one of its options*"},
    {"verify", 2, "usage: redynamo-tools verify *"},
    {"convert d --to sqlite", 2, "*convert: --to is not one of its options*"},
    {"convert d", 2, "usage: redynamo-tools convert *"},
    {"setup --join --token=a", 2, "*give exactly one of*"},
    {"setup --nodes a --nodes b", 2, "*setup: --nodes is given twice*"},
};

START_TEST(wrong_options_are_named_and_no_value_is_shown) {
    char folder[PROC_PATH];
    struct buf said = {0};
    const int port = proc_port();
    proc_temp_dir(folder);
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        const int status = proc_run(&said, "cd %s && nobody=127.0.0.1:%d && %s %s", folder, port,
                                    proc_built("src/redynamo-tools"), lines[i].args);
        const char *text = show_text(&said);
        ck_assert_msg(status == lines[i].status && show_matches(lines[i].pattern, text) &&
                          !show_matches("*sesame*", text),
                      "%s: %d: %s", lines[i].args, status, text);
    }
    buf_free(&said);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("options");
    tcase_add_test(run_group(suite, NULL, NULL), wrong_options_are_named_and_no_value_is_shown);
    return run_tests(suite);
}
