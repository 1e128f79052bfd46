/* Commands on streams. check_collections compares random ones with Redis. */
#include "redis-tests/lib/large_key.h"
#include "redis-tests/lib/run.h"

static struct cluster *cluster;

static void start(void) {
    cluster = large_key_cluster();
}

static void stop(void) {
    cluster_free(&cluster);
}

START_TEST(a_large_stream_with_half_of_its_entries_pending) {
    struct client client;
    const int size = large_key_fill(&client, cluster, "'XADD', KEYS[1], i, 'f', 'v'");
    expect(&client, "+OK", "XGROUP CREATE {t}key g 0");
    for (int read = 0; read < size; read += LARGE_KEY_STEP)
        expect(&client, "*", "XREADGROUP GROUP g c COUNT %d %s STREAMS {t}key >", LARGE_KEY_STEP,
               read < size / 2 ? "NOACK" : "");
    expect(&client, ":1", "COPY {t}key {t}copy");
    large_key_restore(&client);
    expect_number(&client, size / 2, "XGROUP DELCONSUMER {t}new g c");
    expect_number(&client, size - 10, "XTRIM {t}key MAXLEN 10");
    expect(&client, "[*\"lag\", :0]]", "XINFO GROUPS {t}key");
    client_close(&client);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("stream_commands");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_test(tcase, a_large_stream_with_half_of_its_entries_pending);
    return run_tests(suite);
}
