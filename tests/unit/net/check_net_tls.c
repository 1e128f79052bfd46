/* TLS sessions over socket pairs: bytes cut anywhere, a side that does not read, who is let in and who is not, files that are bad. The far
 * side is a session of our own, or libssl itself where it does what ours never would. */
#include <errno.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/prng.h"
#include "net/socket.h"
#include "net/tls.h"
#include "tests/lib/certificates.h"
#include "tests/lib/run.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define READ_BYTES (TLS_READ_ROOM + 64 * 1024)

/* ---- certificates ----------------------------------------------------------------------------------- */

static char folder[] = "/tmp/check_net_tls.XXXXXX";

static void make_certificates(void) {
    ck_assert_ptr_nonnull(mkdtemp(folder));
    certificates_make(folder);
}

static void remove_certificates(void) {
    char line[64];
    snprintf(line, sizeof line, "rm -r %s", folder);
    ck_assert_int_eq(system(line), 0);
}

/* The path of a file of make-certificates; "" stays "". Good for the next four calls. */
static const char *path(const char *name) {
    static char paths[5][128];
    static unsigned next;
    char *to = paths[next++ % 5];
    snprintf(to, sizeof paths[0], "%s%s%s", name[0] == '\0' ? "" : folder,
             name[0] == '\0' ? "" : "/", name);
    return to;
}

static enum rd_err load(const char *cert, const char *key, const char *ca, struct tls_context **out,
                        char reason[TLS_REASON_BYTES]) {
    const struct tls_files files = {.cert = path(cert), .key = path(key), .ca = path(ca)};
    return tls_context_new(&files, out, reason);
}

static struct tls_context *context_of(const char *name) {
    struct tls_context *context = NULL;
    char cert[32], key[32], reason[TLS_REASON_BYTES] = "";
    snprintf(cert, sizeof cert, "%s.crt", name);
    snprintf(key, sizeof key, "%s.key", name);
    ck_assert_msg(load(cert, key, "ca.crt", &context, reason) == RD_OK, "%s", reason);
    return context;
}

/* ---- both ends -------------------------------------------------------------------------------------- */

struct end {
    int fd;
    struct tls *tls;
    uint8_t *memory; /* READ_BYTES */
    ssize_t last;    /* of its reads; 1 if it brought something */
    struct buf in, out;
    ssize_t sent;
};

struct rig {
    struct volley *volley;
    struct tls_context *contexts[2];
    struct end ends[2]; /* the first has dialled */
    int between[2];     /* sockets of who stands between them, if `meddled` */
    bool meddled;
    size_t wrong,
        passed; /* of what the dialler says: the byte that is changed, and how many have gone by */
    struct prng prng;
};

static void make_pair(int *a, int *b) {
    int pair[2];
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    ck_assert(socket_prepare(pair[0]) && socket_prepare(pair[1]));
    *a = pair[0];
    *b = pair[1];
}

/* Without a name for its certificate an end has no session. `rig` is zeroed but for `meddled`. */
static void start(struct rig *rig, const char *dialler, const char *accepter, enum tls_auth auth) {
    int pair[2];
    prng_seed(&rig->prng, 1);
    if (rig->meddled) {
        make_pair(&pair[0], &rig->between[0]);
        make_pair(&pair[1], &rig->between[1]);
    } else {
        make_pair(&pair[0], &pair[1]);
    }
    ck_assert_int_eq(volley_new(&rig->volley), RD_OK);
    const char *const names[2] = {dialler, accepter};
    for (unsigned i = 2; i-- > 0;) {
        struct end *end = &rig->ends[i];
        end->fd = pair[i];
        end->last = -EAGAIN;
        end->memory = malloc(READ_BYTES);
        if (names[i] != NULL) {
            rig->contexts[i] = context_of(names[i]);
            ck_assert_int_eq(tls_new(rig->contexts[i], pair[i], i == 0 ? TLS_DIALLED : TLS_ACCEPTED,
                                     i == 0 ? TLS_AUTH_YES : auth, &end->tls),
                             RD_OK);
        }
    }
}

static void stop(struct rig *rig) {
    for (size_t i = 0; i < 2; i++) {
        struct end *end = &rig->ends[i];
        tls_free(&end->tls);
        ck_assert_ptr_null(end->tls);
        close(end->fd);
        free(end->memory);
        buf_free(&end->in);
        buf_free(&end->out);
        tls_context_free(&rig->contexts[i]);
        if (rig->meddled) {
            close(rig->between[i]);
        }
    }
    volley_free(&rig->volley);
}

static void on_read(void *arg, ssize_t n) {
    struct end *end = arg;
    end->last = n > 0 ? 1 : n;
    if (n > 0) {
        ck_assert_int_eq(buf_append(&end->in, end->memory, (size_t)n), RD_OK);
    }
}

static void on_written(void *arg, ssize_t n) {
    struct end *end = arg;
    end->sent = n;
    if (n > 0) {
        buf_consume(&end->out, (size_t)n);
    }
}

/* Passes on what has been said, but for one byte. */
static void pass_on(struct rig *rig) {
    uint8_t bytes[4096];
    for (size_t i = 0; i < 2 && rig->meddled; i++) {
        ssize_t n = recv(rig->between[i], bytes, sizeof bytes, MSG_DONTWAIT);
        if (n <= 0) {
            continue;
        }
        if (i == 0 && rig->wrong >= rig->passed && rig->wrong < rig->passed + (size_t)n) {
            bytes[rig->wrong - rig->passed] ^= (uint8_t)(1 + prng_below(&rig->prng, 255));
        }
        rig->passed += i == 0 ? (size_t)n : 0;
        (void)send(rig->between[1 - i], bytes, (size_t)n, MSG_NOSIGNAL | MSG_DONTWAIT);
    }
}

/* One read and one write at each end that is ours, `len` bytes of memory for the read. */
static void turn(struct rig *rig, size_t len) {
    pass_on(rig);
    for (size_t i = 0; i < 2; i++) {
        struct end *end = &rig->ends[i];
        if (end->tls == NULL) {
            continue;
        }
        if (end->last == -EAGAIN || end->last == 1) {
            tls_read(end->tls, rig->volley, end->memory, len, on_read, end);
            volley_fire(rig->volley);
        }
        if (tls_can_write(end->tls, buf_len(&end->out) > 0)) {
            const struct iovec all = {(void *)buf_data(&end->out), buf_len(&end->out)};
            tls_write(end->tls, rig->volley, &all, 1, on_written, end);
            volley_fire(rig->volley);
        }
    }
}

/* As many turns as a handshake may need. */
static void shake_hands(struct rig *rig) {
    for (unsigned i = 0; i < 8; i++) {
        turn(rig, READ_BYTES);
    }
}

/* ---- bytes ------------------------------------------------------------------------------------------ */

static void fill(struct prng *prng, struct buf *to, size_t len) {
    uint8_t *at = NULL;
    ck_assert_int_eq(buf_reserve(to, len, &at), RD_OK);
    prng_fill(prng, at, len);
    buf_commit(to, len);
}

/* Each read takes another number of bytes of ciphertext, down to one, so that records and the handshake are cut anywhere. */
START_TEST(both_ways) {
    struct rig rig = {0};
    struct buf said[2] = {{0}, {0}};
    start(&rig, "client", "node", TLS_AUTH_YES);
    prng_seed(&rig.prng, (uint64_t)_i + 1);
    size_t most = _i % 4 == 0 ? 300 : 1 + prng_below(&rig.prng, 60000);
    for (size_t i = 0; i < 2; i++) {
        fill(&rig.prng, &rig.ends[i].out, prng_below(&rig.prng, _i % 4 == 0 ? 20000 : 600000));
        ck_assert_int_eq(
            buf_append(&said[i], buf_data(&rig.ends[i].out), buf_len(&rig.ends[i].out)), RD_OK);
    }
    for (unsigned turns = 0; buf_len(&rig.ends[0].in) < buf_len(&said[1]) ||
                             buf_len(&rig.ends[1].in) < buf_len(&said[0]);
         turns++) {
        ck_assert_msg(turns < 4000000 / most * 10 + 1000, "no end after %u turns of %zu bytes",
                      turns, most);
        turn(&rig, TLS_READ_ROOM + 1 + prng_below(&rig.prng, most));
    }
    for (size_t i = 0; i < 2; i++) {
        const struct buf *got = &rig.ends[1 - i].in;
        ck_assert_uint_eq(buf_len(got), buf_len(&said[i]));
        ck_assert(buf_len(got) == 0 ||
                  memcmp(buf_data(got), buf_data(&said[i]), buf_len(got)) == 0);
        ck_assert_str_eq(tls_error(rig.ends[i].tls), "");
        buf_free(&said[i]);
    }
    stop(&rig);
}
END_TEST

/* Many small parts of one write, with the answer at once. */
START_TEST(small_parts) {
    struct rig rig = {0};
    static char digits[] = "0123456789";
    struct iovec parts[VOLLEY_PARTS];
    start(&rig, "client", "node", TLS_AUTH_YES);
    shake_hands(&rig);
    for (size_t i = 0; i < VOLLEY_PARTS; i++) {
        parts[i] = (struct iovec){&digits[i % 10], 1 + (i % 7 == 0 ? 0 : (9 - i % 10))};
        ck_assert_int_eq(buf_append(&rig.ends[0].out, parts[i].iov_base, parts[i].iov_len), RD_OK);
    }
    ck_assert_int_eq(tls_write_now(rig.ends[0].tls, parts, VOLLEY_PARTS),
                     (ssize_t)buf_len(&rig.ends[0].out));
    tls_read(rig.ends[1].tls, rig.volley, rig.ends[1].memory, READ_BYTES, on_read, &rig.ends[1]);
    volley_fire(rig.volley);
    ck_assert_uint_eq(buf_len(&rig.ends[1].in), buf_len(&rig.ends[0].out));
    ck_assert_mem_eq(buf_data(&rig.ends[1].in), buf_data(&rig.ends[0].out),
                     buf_len(&rig.ends[0].out));
    stop(&rig);
}
END_TEST

/* Who does not read is given no more than a piece beyond what the socket holds, and nothing is lost when it goes on. */
START_TEST(a_side_that_does_not_read) {
    struct rig rig = {0};
    const size_t len = 8 << 20;
    start(&rig, "client", "node", TLS_AUTH_YES);
    shake_hands(&rig);
    struct end *writer = &rig.ends[1], *reader = &rig.ends[0];
    fill(&rig.prng, &writer->out, len);
    struct buf all = {0};
    ck_assert_int_eq(buf_append(&all, buf_data(&writer->out), len), RD_OK);
    reader->last = -EIO; /* turn leaves it out */
    for (unsigned i = 0; i < 100; i++) {
        turn(&rig, READ_BYTES);
    }
    ck_assert_int_eq(writer->sent, -EAGAIN);
    ck_assert_uint_gt(buf_len(&writer->out), len / 2);
    ck_assert(tls_can_write(writer->tls, true));
    reader->last = -EAGAIN;
    for (unsigned i = 0; i < 2000 && buf_len(&reader->in) < len; i++) {
        turn(&rig, READ_BYTES);
    }
    ck_assert_uint_eq(buf_len(&reader->in), len);
    ck_assert_mem_eq(buf_data(&reader->in), buf_data(&all), len);
    buf_free(&all);
    stop(&rig);
}
END_TEST

/* What was said before the end is read first, then the end; and the other way is still open. */
START_TEST(goodbye) {
    struct rig rig = {0};
    start(&rig, "client", "node", TLS_AUTH_YES);
    shake_hands(&rig);
    struct end *stays = &rig.ends[1];
    ck_assert_int_eq(tls_write_now(rig.ends[0].tls, &(struct iovec){"last words", 10}, 1), 10);
    tls_free(&rig.ends[0].tls);
    turn(&rig, READ_BYTES);
    ck_assert_int_eq(stays->last, 1);
    ck_assert_uint_eq(buf_len(&stays->in), 10);
    turn(&rig, READ_BYTES);
    ck_assert_int_eq(stays->last, 0);
    ck_assert_int_eq(tls_write_now(stays->tls, &(struct iovec){"answer", 6}, 1), 6);
    ck_assert_str_eq(tls_error(stays->tls), "");
    stop(&rig);
}
END_TEST

/* ---- who is let in ---------------------------------------------------------------------------------- */

static const struct {
    const char *dialler, *accepter;
    enum tls_auth auth;
    const char *refusal; /* how the accepter's error begins; NULL: there is none */
} meetings[] = {
    {"client", "node", TLS_AUTH_YES, NULL},
    {"client", "node", TLS_AUTH_OPTIONAL, NULL},
    {"client", "node", TLS_AUTH_NO, NULL},
    {"late", "node", TLS_AUTH_YES, "its certificate is refused: certificate has expired"},
    {"late", "node", TLS_AUTH_OPTIONAL, "its certificate is refused: certificate has expired"},
    {"late", "node", TLS_AUTH_NO, NULL},
    {"stranger", "node", TLS_AUTH_YES, "its certificate is refused: unable to get local issuer"},
    {"client", "stranger", TLS_AUTH_YES, "TLS: "}, /* it is told so by the other */
    {"client", "late", TLS_AUTH_NO, "TLS: "},
};

START_TEST(certificates) {
    struct rig rig = {0};
    start(&rig, meetings[_i].dialler, meetings[_i].accepter, meetings[_i].auth);
    shake_hands(&rig);
    const struct tls *accepted = rig.ends[1].tls;
    const char *refusal = meetings[_i].refusal;
    ck_assert_msg(refusal == NULL ? tls_error(accepted)[0] == '\0'
                                  : strncmp(tls_error(accepted), refusal, strlen(refusal)) == 0,
                  "%s", tls_error(accepted));
    ck_assert_int_eq(tls_is_ready(accepted), refusal == NULL);
    ck_assert_int_eq(rig.ends[1].last, refusal == NULL ? -EAGAIN : -EPROTO);
    ck_assert(refusal == NULL || !tls_can_write(accepted, true) ||
              tls_write_now(rig.ends[1].tls, NULL, 0) == -EPROTO);
    ck_assert_int_eq(tls_error(rig.ends[0].tls)[0] != '\0', refusal != NULL);
    stop(&rig);
}
END_TEST

static const char *const noise[] = {
    "PING\r\n",
    "GET / HTTP/1.1\r\n\r\n",
    "\x16",
    "\x16\x03\x01\xff\xff and so on",
    "\x16\x03\x01\x02\x01\x01\x01\x01\xfc\x03\x03 and so on, until there is as much as was promised"
    "........................................................................................."
    "........................................................................................."
    "........................................................................................."
    "........................................................................................."
    "........................................................................................."
    ".................................................................................",
    "\x17\x03\x03\x01\x01 data before anything else",
};

START_TEST(who_speaks_no_tls) {
    struct rig rig = {0};
    start(&rig, NULL, "node", TLS_AUTH_NO);
    struct end *end = &rig.ends[1];
    size_t len = strlen(noise[_i]);
    bool plain = noise[_i][0] != '\x16';
    ck_assert_int_eq(write(rig.ends[0].fd, noise[_i], len), (ssize_t)len);
    shake_hands(&rig);
    ck_assert_int_eq(end->last, len == 1 ? -EAGAIN : -EPROTO);
    ck_assert_int_eq(tls_is_spoken_to_plainly(end->tls), plain);
    ck_assert(!plain || strcmp(tls_error(end->tls), "it speaks no TLS") == 0);
    ck_assert_uint_eq(buf_len(&end->in), 0);
    ck_assert(!tls_is_ready(end->tls));
    stop(&rig);
}
END_TEST

/* A byte on its way, in the handshake or behind it, is another one: nothing comes out but what was said. */
START_TEST(one_wrong_byte) {
    static const char text[] = "something that was said";
    struct rig rig = {.meddled = true};
    start(&rig, "client", "node", TLS_AUTH_YES);
    prng_seed(&rig.prng, (uint64_t)_i);
    rig.wrong = prng_below(&rig.prng, 1500);
    ck_assert_int_eq(buf_append(&rig.ends[0].out, text, sizeof text), RD_OK);
    shake_hands(&rig);
    const struct end *accepter = &rig.ends[1];
    bool failed = accepter->last == -EPROTO || rig.ends[0].last == -EPROTO;
    bool waits = accepter->last == -EAGAIN && buf_len(&accepter->in) == 0; /* for a longer record */
    bool missed = rig.wrong >= rig.passed;
    ck_assert_msg(failed || waits || missed, "byte %zu of %zu", rig.wrong, rig.passed);
    ck_assert_uint_eq(buf_len(&accepter->in), missed ? sizeof text : 0);
    stop(&rig);
}
END_TEST

/* ---- what ours would never do ----------------------------------------------------------------------- */

/* Connects with libssl itself, of at most `version`, as far as that goes. */
static SSL *connect_raw(struct rig *rig, int version) {
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    ck_assert_int_eq(SSL_CTX_set_min_proto_version(context, TLS1_VERSION), 1);
    ck_assert_int_eq(SSL_CTX_set_max_proto_version(context, version), 1);
    ck_assert_int_eq(SSL_CTX_set_cipher_list(context, "DEFAULT@SECLEVEL=0"), 1);
    SSL *ssl = SSL_new(context);
    SSL_CTX_free(context);
    ck_assert_int_eq(SSL_set_fd(ssl, rig->ends[0].fd), 1);
    for (unsigned i = 0; i < 8; i++) {
        (void)SSL_connect(ssl);
        turn(rig, READ_BYTES);
    }
    return ssl;
}

START_TEST(versions) {
    static const int versions[] = {TLS1_VERSION, TLS1_1_VERSION, TLS1_2_VERSION, TLS1_3_VERSION};
    struct rig rig = {0};
    start(&rig, NULL, "node", TLS_AUTH_NO);
    SSL *ssl = connect_raw(&rig, versions[_i]);
    bool old = versions[_i] < TLS1_2_VERSION;
    ck_assert_str_eq(tls_error(rig.ends[1].tls), old ? "TLS: unsupported protocol" : "");
    ck_assert_int_eq(SSL_is_init_finished(ssl), !old);
    ck_assert(old || SSL_version(ssl) == versions[_i]);
    char byte;
    (void)SSL_read(ssl, &byte, 1); /* tickets, if there were any, come behind the handshake */
    ck_assert(old || !SSL_SESSION_is_resumable(SSL_get_session(ssl)));
    SSL_free(ssl);
    stop(&rig);
}
END_TEST

START_TEST(renegotiation) {
    struct rig rig = {0};
    start(&rig, NULL, "node", TLS_AUTH_NO);
    SSL *ssl = connect_raw(&rig, TLS1_2_VERSION);
    ck_assert_int_eq(SSL_renegotiate(ssl), 1);
    int result = SSL_do_handshake(ssl);
    turn(&rig, READ_BYTES);
    result = result == 1 ? 0 : SSL_do_handshake(ssl);
    ck_assert_int_eq(result, -1);
    ck_assert_int_eq(SSL_get_error(ssl, result),
                     SSL_ERROR_SSL); /* it was told that there is none */
    ck_assert(tls_is_ready(rig.ends[1].tls));
    SSL_free(ssl);
    stop(&rig);
}
END_TEST

static time_t fixed_time_s; /* 0: the clock's */

/* libssl calls it in place of the C library's function. */
time_t read_time(time_t *out) __asm__("time");

time_t read_time(time_t *out) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    const time_t now_s = fixed_time_s != 0 ? fixed_time_s : now.tv_sec;
    if (out != NULL) {
        *out = now_s;
    }
    return now_s;
}

static const char *client_cert = "client.crt", *client_key = "client.key";

/* Connects with the client's certificate and `*session`, if any, and replaces that. True: it was
 * resumed. */
static bool resumes(struct tls_context *context, int version, enum tls_side side,
                    enum tls_auth auth, SSL_SESSION **session) {
    struct rig rig = {0};
    char byte;
    start(&rig, NULL, NULL, auth);
    ck_assert_int_eq(tls_new(context, rig.ends[1].fd, side, auth, &rig.ends[1].tls), RD_OK);
    SSL_CTX *own = SSL_CTX_new(TLS_client_method());
    ck_assert(SSL_CTX_set_max_proto_version(own, version) == 1 &&
              SSL_CTX_use_certificate_chain_file(own, path(client_cert)) == 1 &&
              SSL_CTX_use_PrivateKey_file(own, path(client_key), SSL_FILETYPE_PEM) == 1);
    SSL *ssl = SSL_new(own);
    ck_assert(SSL_set_fd(ssl, rig.ends[0].fd) == 1 && SSL_set_session(ssl, *session) == 1);
    SSL_set_connect_state(ssl);
    for (unsigned i = 0; i < 4; i++) {
        (void)SSL_read(ssl, &byte, 1); /* a ticket may come behind the handshake */
        turn(&rig, READ_BYTES);
    }
    const bool is_resumed = SSL_session_reused(ssl) == 1 && tls_is_ready(rig.ends[1].tls);
    SSL_SESSION_free(*session);
    *session = SSL_get1_session(ssl);
    SSL_set_shutdown(ssl, SSL_SENT_SHUTDOWN); /* or the session would count as broken */
    SSL_free(ssl);
    SSL_CTX_free(own);
    stop(&rig);
    return is_resumed;
}

START_TEST(sessions_resume_only_where_they_began) {
    const int version = _i == 0 ? TLS1_2_VERSION : TLS1_3_VERSION;
    struct tls_context *context = context_of("node");
    SSL_SESSION *session = NULL;
    char reason[TLS_REASON_BYTES];
    ck_assert(!resumes(context, version, TLS_RESUMABLE, TLS_AUTH_NO, &session));
    ck_assert(resumes(context, version, TLS_RESUMABLE, TLS_AUTH_NO, &session));
    ck_assert(!resumes(context, version, TLS_RESUMABLE, TLS_AUTH_YES, &session));
    ck_assert(resumes(context, version, TLS_RESUMABLE, TLS_AUTH_YES, &session));
    const struct tls_files files = {
        .cert = path("node.crt"), .key = path("node.key"), .ca = path("ca.crt")};
    ck_assert_int_eq(tls_context_load(context, &files, reason), RD_OK);
    ck_assert(!resumes(context, version, TLS_RESUMABLE, TLS_AUTH_YES, &session));
    ck_assert(!resumes(context, version, TLS_ACCEPTED, TLS_AUTH_YES, &session)); /* as a peer */
    SSL_SESSION_free(session);
    tls_context_free(&context);
}
END_TEST

/* The client's certificate, or else its intermediate authority, ends about when the node's does. */
START_TEST(a_ticket_ends_with_its_certificate) {
    const int version = _i % 2 == 0 ? TLS1_2_VERSION : TLS1_3_VERSION;
    client_cert = _i < 2 ? "client.crt" : "indirect.crt";
    client_key = _i < 2 ? "client.key" : "indirect.key";
    struct tls_context *context = context_of("node");
    SSL_SESSION *session = NULL;
    fixed_time_s = tls_context_validity(context).ends_s - 100;
    ck_assert(!resumes(context, version, TLS_RESUMABLE, TLS_AUTH_YES, &session));
    ck_assert(resumes(context, version, TLS_RESUMABLE, TLS_AUTH_YES, &session));
    ck_assert(resumes(context, version, TLS_RESUMABLE, TLS_AUTH_YES, &session)); /* renewed */
    fixed_time_s += 250;
    ck_assert(!resumes(context, version, TLS_RESUMABLE, TLS_AUTH_YES, &session));
    fixed_time_s = 0;
    SSL_SESSION_free(session);
    tls_context_free(&context);
}
END_TEST

/* Each request for new keys must be answered: who reads no answers is closed, before they fill the memory. */
START_TEST(questions_without_end) {
    struct rig rig = {0};
    start(&rig, NULL, "node", TLS_AUTH_NO);
    SSL *ssl = connect_raw(&rig, TLS1_3_VERSION);
    unsigned asked = 0;
    for (; asked < 100000 && rig.ends[1].last == -EAGAIN; asked++) {
        ck_assert_int_eq(SSL_key_update(ssl, SSL_KEY_UPDATE_REQUESTED), 1);
        (void)SSL_do_handshake(ssl);
        turn(&rig, READ_BYTES);
    }
    ck_assert_int_eq(rig.ends[1].last, -EPROTO);
    SSL_free(ssl);
    stop(&rig);
}
END_TEST

/* ---- files ------------------------------------------------------------------------------------------ */

static const struct {
    const char *cert, *key, *ca;
    const char *reason; /* behind the folder's name; NULL: they are good */
} files[] = {
    {"node.crt", "node.key", "ca.crt", NULL},
    {"node.crt", "node.key", "", NULL},
    {"none.crt", "node.key", "ca.crt", "tls-cert-file '%s/none.crt': No such file or directory"},
    {"node.crt", "none.key", "ca.crt", "tls-key-file '%s/none.key': No such file or directory"},
    {"node.crt", "node.key", "none.crt",
     "tls-ca-cert-file '%s/none.crt': No such file or directory"},
    {"node.key", "node.key", "ca.crt",
     "tls-cert-file '%s/node.key': there is no certificate in it (PEM)"},
    {"node.crt", "node.crt", "ca.crt",
     "tls-key-file '%s/node.crt': there is no private key in it (PEM)"},
    {"node.crt", "node.key", "node.key",
     "tls-ca-cert-file '%s/node.key': there is no certificate in it (PEM)"},
    {"node.crt", "client.key", "ca.crt",
     "tls-key-file '%s/client.key': the key is not that of tls-cert-file"},
    {"node.crt", "edwards.key", "ca.crt",
     "tls-key-file '%s/edwards.key': the key is not that of tls-cert-file"},
    {"node.crt", "locked.key", "ca.crt",
     "tls-key-file '%s/locked.key': a key with a passphrase cannot be used"},
    {".", "node.key", "ca.crt", "tls-cert-file '%s/.': there is no certificate in it (PEM)"},
};

START_TEST(bad_files) {
    struct tls_context *context = NULL;
    char reason[TLS_REASON_BYTES] = "", expected[TLS_REASON_BYTES] = "";
    enum rd_err err = load(files[_i].cert, files[_i].key, files[_i].ca, &context, reason);
    if (files[_i].reason != NULL) {
        const char *rest = strstr(files[_i].reason, "%s");
        snprintf(expected, sizeof expected, "%.*s%s%s", (int)(rest - files[_i].reason),
                 files[_i].reason, folder, rest + 2);
        ck_assert_str_eq(reason, expected);
        ck_assert_ptr_null(context);
    }
    ck_assert_int_eq(err, files[_i].reason == NULL ? RD_OK : RD_ECONF);
    tls_context_free(&context);
}
END_TEST

/* What nodes show to each other is judged as another node would, when it is loaded. */
static const struct {
    const char *cert, *client; /* names; NULL: no other one for the side that dials */
    const char *ca;
    const char *why; /* part of the reason; NULL: they are good */
} for_peers[] = {
    {"node", NULL, "ca.crt", NULL},
    {"server", "client", "ca.crt", NULL},
    {"late", NULL, "ca.crt",
     "late.crt': other nodes refuse it, since it or its issuer's certificate has expired"},
    {"stranger", NULL, "ca.crt", "does not vouch for it: unable to get local issuer certificate"},
    {"server", NULL, "ca.crt", "since it is not for clients: name one that is"},
    {"node", "server", "ca.crt", "tls-client-cert-file '"},
    {"node", "stranger", "ca.crt", "tls-client-cert-file '"},
};

START_TEST(certificates_that_no_node_would_accept) {
    struct tls_context *context = NULL;
    char names[4][32], reason[TLS_REASON_BYTES] = "";
    const char *client = for_peers[_i].client != NULL ? for_peers[_i].client : "";
    snprintf(names[0], sizeof names[0], "%s.crt", for_peers[_i].cert);
    snprintf(names[1], sizeof names[1], "%s.key", for_peers[_i].cert);
    snprintf(names[2], sizeof names[2], "%s%s", client, client[0] != '\0' ? ".crt" : "");
    snprintf(names[3], sizeof names[3], "%s%s", client, client[0] != '\0' ? ".key" : "");
    struct tls_files files = {.cert = path(names[0]),
                              .key = path(names[1]),
                              .ca = path(for_peers[_i].ca),
                              .client_cert = path(names[2]),
                              .client_key = path(names[3]),
                              .for_peers = true};
    enum rd_err err = tls_context_new(&files, &context, reason);
    ck_assert_msg(err == (for_peers[_i].why == NULL ? RD_OK : RD_ECONF), "%s", reason);
    ck_assert_msg(for_peers[_i].why == NULL || strstr(reason, for_peers[_i].why) != NULL, "%s",
                  reason);
    tls_context_free(&context);
    files.for_peers = false; /* clients may have other authorities, and look at other things */
    ck_assert_int_eq(tls_context_new(&files, &context, reason), RD_OK);
    struct timespec now;
    ck_assert_int_eq(clock_gettime(CLOCK_REALTIME, &now), 0);
    int64_t ends_s = tls_context_validity(context).ends_s, now_s = now.tv_sec;
    bool late = strcmp(for_peers[_i].cert, "late") == 0;
    ck_assert_int_le(ends_s, now_s + (late ? 0 : 86400));
    ck_assert_int_ge(ends_s, now_s - 3600 + (late ? 0 : 86400));
    tls_context_free(&context);
}
END_TEST

/* A client's certificate alone, or its key, is half of what is needed. */
START_TEST(half_a_pair) {
    struct tls_context *context = NULL;
    char reason[TLS_REASON_BYTES];
    struct tls_files files = {.cert = path("node.crt"),
                              .key = path("node.key"),
                              .ca = path("ca.crt"),
                              .client_cert = path("client.crt"),
                              .client_key = "",
                              .for_peers = true};
    ck_assert_int_eq(tls_context_new(&files, &context, reason), RD_ECONF);
    ck_assert_str_eq(reason, "tls-client-cert-file and tls-client-key-file belong together: one is "
                             "missing");
}
END_TEST

/* Sessions that stand keep what they have; the next ones have the new certificate, unless it is bad. */
START_TEST(new_files) {
    struct rig rig = {0};
    char reason[TLS_REASON_BYTES];
    start(&rig, "client", "late", TLS_AUTH_YES);
    const struct tls_files bad = {
        .cert = path("node.crt"), .key = path("client.key"), .ca = path("ca.crt")};
    ck_assert_int_eq(tls_context_load(rig.contexts[1], &bad, reason), RD_ECONF);
    const struct tls_files good = {
        .cert = path("node.crt"), .key = path("node.key"), .ca = path("ca.crt")};
    ck_assert_int_eq(tls_context_load(rig.contexts[1], &good, reason), RD_OK);
    shake_hands(&rig); /* begun before */
    ck_assert_str_eq(tls_error(rig.ends[0].tls),
                     "its certificate is refused: certificate has expired");
    for (size_t i = 0; i < 2; i++) {
        struct end *end = &rig.ends[i];
        tls_free(&end->tls);
        end->last = -EAGAIN;
    }
    int pair[2];
    make_pair(&pair[0], &pair[1]);
    for (unsigned i = 2; i-- > 0;) {
        struct end *end = &rig.ends[i];
        close(end->fd);
        end->fd = pair[i];
        ck_assert_int_eq(tls_new(rig.contexts[i], pair[i], i == 0 ? TLS_DIALLED : TLS_ACCEPTED,
                                 TLS_AUTH_YES, &end->tls),
                         RD_OK);
    }
    shake_hands(&rig);
    ck_assert(tls_is_ready(rig.ends[0].tls) && tls_is_ready(rig.ends[1].tls));
    stop(&rig);
}
END_TEST

/* Python verifies strictly from 3.13 on. */
START_TEST(certificates_of_the_manual_pass_strict_verification) {
    char script[1024];
    snprintf(script, sizeof script,
             "mkdir %s/manual && grep '^ *openssl ' \"${TOP_SRCDIR:-.}/doc/operate/tls.md\" | "
             "(cd %s/manual && sh -e 2>log && for purpose in sslserver sslclient; do "
             "openssl verify -x509_strict -purpose $purpose -CAfile ca.crt node1.crt >log || exit; "
             "done)",
             folder, folder);
    ck_assert_int_eq(system(script), 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("net/tls");
    TCase *tests = tcase_create("tls");
    tcase_add_unchecked_fixture(tests, make_certificates, remove_certificates);
    tcase_add_loop_test(tests, both_ways, 0, test_share(12));
    tcase_add_test(tests, small_parts);
    tcase_add_test(tests, a_side_that_does_not_read);
    tcase_add_test(tests, goodbye);
    tcase_add_loop_test(tests, certificates, 0, COUNT(meetings));
    tcase_add_loop_test(tests, who_speaks_no_tls, 0, COUNT(noise));
    tcase_add_loop_test(tests, one_wrong_byte, 0, test_share(40));
    tcase_add_loop_test(tests, versions, 0, 4);
    tcase_add_test(tests, renegotiation);
    tcase_add_loop_test(tests, sessions_resume_only_where_they_began, 0, 2);
    tcase_add_loop_test(tests, a_ticket_ends_with_its_certificate, 0, 4);
    tcase_add_test(tests, questions_without_end);
    tcase_add_loop_test(tests, bad_files, 0, COUNT(files));
    tcase_add_loop_test(tests, certificates_that_no_node_would_accept, 0, COUNT(for_peers));
    tcase_add_test(tests, half_a_pair);
    tcase_add_test(tests, new_files);
    tcase_add_test(tests, certificates_of_the_manual_pass_strict_verification);
    suite_add_tcase(suite, tests);
    return test_run(suite);
}
