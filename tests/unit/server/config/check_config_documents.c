/* What is written about the configuration elsewhere: the sample file and the manual. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/config/config.h"
#include "server/config/config_load.h"
#include "server/config/config_table.h"
#include "tests/lib/run.h"

static void read_top(const char *name, struct buf *out) {
    char path[4096];
    const char *top = getenv("TOP_SRCDIR");
    snprintf(path, sizeof path, "%s/%s", top == NULL ? "." : top, name);
    FILE *file = fopen(path, "r");
    ck_assert_msg(file != NULL, "%s", path);
    uint8_t *to;
    size_t n;
    do {
        ck_assert_int_eq(buf_reserve(out, 4096, &to), RD_OK);
        n = fread(to, 1, 4096, file);
        buf_commit(out, n);
    } while (n > 0);
    fclose(file);
    ck_assert_int_eq(buf_append(out, "", 1), RD_OK);
}

/* redynamo.conf is what config_sample says; UPDATE_SAMPLE=1 in the environment rewrites it. */
START_TEST(sample_file_is_up_to_date) {
    struct buf sample = {0};
    struct buf file = {0};
    ck_assert_int_eq(config_sample(&sample), RD_OK);
    ck_assert_int_eq(buf_append(&sample, "", 1), RD_OK);
    if (getenv("UPDATE_SAMPLE") != NULL) {
        char path[4096];
        snprintf(path, sizeof path, "%s/redynamo.conf", getenv("TOP_SRCDIR"));
        FILE *to = fopen(path, "w");
        ck_assert_ptr_nonnull(to);
        ck_assert_int_ge(fputs((const char *)buf_data(&sample), to), 0);
        ck_assert_int_eq(fclose(to), 0);
    }
    read_top("redynamo.conf", &file);
    ck_assert_str_eq((const char *)buf_data(&file), (const char *)buf_data(&sample));
    buf_free(&file);
    buf_free(&sample);
}
END_TEST

START_TEST(manual_names_every_directive) {
    size_t count;
    const struct config_directive *all = config_directives(&count);
    struct buf manual = {0};
    read_top("man/redynamo.conf.5", &manual);
    for (size_t i = 0; i < count; i++) {
        char item[128];
        snprintf(item, sizeof item, "\n.It Ic %s ", all[i].name);
        ck_assert_msg(all[i].doc == NULL || strstr((const char *)buf_data(&manual), item) != NULL,
                      "%s", all[i].name);
        const char *line = strstr((const char *)buf_data(&manual), item);
        const bool is_marked = line != NULL && strncmp(strchr(line + 1, '\n') - 3, " **", 3) == 0;
        ck_assert_msg(is_marked == (all[i].change == CONFIG_SHARED), "** at %s", all[i].name);
    }
    buf_free(&manual);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("config documents");
    TCase *tests = tcase_create("documents");
    tcase_add_test(tests, sample_file_is_up_to_date);
    tcase_add_test(tests, manual_names_every_directive);
    suite_add_tcase(suite, tests);
    return test_run(suite);
}
