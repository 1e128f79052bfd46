/* Connections of clients that speak TLS, as far as time is concerned: the rest is seen from outside (redis-tests/connections/check_tls). */
#include <errno.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "net/tls.h"
#include "server/clients/connections/client.h"
#include "tests/lib/certificates.h"
#include "tests/lib/run.h"
#include "tests/unit/server_fake.h"

static char folder[] = "/tmp/check_client_tls.XXXXXX";

static struct tls_context *load(void) {
    char cert[64], key[64], ca[64], reason[TLS_REASON_BYTES] = "";
    struct tls_context *context = NULL;
    snprintf(cert, sizeof cert, "%s/node.crt", folder);
    snprintf(key, sizeof key, "%s/node.key", folder);
    snprintf(ca, sizeof ca, "%s/ca.crt", folder);
    const struct tls_files files = {.cert = cert, .key = key, .ca = ca};
    ck_assert_msg(tls_context_new(&files, &context, reason) == RD_OK, "%s", reason);
    return context;
}

static void keep(void *arg, ssize_t result) {
    *(ssize_t *)arg = result;
}

/* The later it gets the fewer are left: who does not end its handshake goes in any case, who is idle only with a timeout. */
START_TEST(silent_clients) {
    static uint8_t memory[TLS_READ_ROOM + 65536];
    struct fake *fake = fake_new(1);
    struct tls_context *context = load();
    struct clients *clients = fake->server.clients;
    struct tls *session = NULL;
    int silent[2], good[2];
    ssize_t result = -1;
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, silent), 0);
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, good), 0);
    clients_accept(clients, silent[0], "127.0.0.1:1", context);
    clients_accept(clients, good[0], "127.0.0.1:2", context);
    ck_assert_int_eq(tls_new(context, good[1], TLS_DIALLED, TLS_AUTH_YES, &session), RD_OK);
    for (unsigned i = 0; i < 4; i++) {
        fake_settle(fake);
        tls_read(session, fake->server.volley, memory, sizeof memory, keep, &result);
        volley_fire(fake->server.volley);
        if (tls_can_write(session, false)) {
            (void)tls_write_now(session, NULL, 0);
        }
    }
    ck_assert(tls_is_ready(session) && clients->last->greeted);
    clients->first->handshake.seconds = 0;
    for (unsigned second = 0; second <= CLIENT_HANDSHAKE_SECONDS; second++) {
        ck_assert_uint_eq(clients->count, 2);
        event_active(clients->tick, EV_TIMEOUT, 0);
        fake_settle(fake);
    }
    ck_assert_uint_eq(clients->count, 1);
    ck_assert(clients->first->greeted);
    fake->server.config->timeout_s = 1;
    clients->first->active_us -= 2000000;
    event_active(clients->tick, EV_TIMEOUT, 0);
    fake_settle(fake);
    ck_assert_uint_eq(clients->count, 0);
    tls_read(session, fake->server.volley, memory, sizeof memory, keep, &result);
    volley_fire(fake->server.volley);
    ck_assert_int_eq(result, 0); /* it was told, by TLS */
    ck_assert_str_eq(tls_error(session), "");
    tls_free(&session);
    close(silent[1]);
    close(good[1]);
    fake_free(fake);
    tls_context_free(&context);
}
END_TEST

static void make(void) {
    ck_assert_ptr_nonnull(mkdtemp(folder));
    certificates_make(folder);
}

static void clean(void) {
    char line[64];
    snprintf(line, sizeof line, "rm -r %s", folder);
    ck_assert_int_eq(system(line), 0);
}

int main(void) {
    Suite *suite = suite_create("client_tls");
    TCase *tests = tcase_create("tls");
    tcase_add_unchecked_fixture(tests, make, clean);
    tcase_add_test(tests, silent_clients);
    suite_add_tcase(suite, tests);
    return test_run(suite);
}
