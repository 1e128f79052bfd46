/* A blocking client of the Redis protocol; see connection.h. OpenSSL's chain of BIOs resolves the
 * name, connects, encrypts and buffers what is read. */
#include "tools/connection.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/arena.h"
#include "base/show.h"
#include "base/text.h"
#include "resp/writer.h"

#define SILENCE_S 120
#define LINE_BYTES 4096
#define READ_BUFFER_BYTES 65536
#define KEPT_BYTES ((size_t)1 << 20)
#define MOST_STRING_BYTES ((int64_t)4 << 30)
#define MOST_ITEMS ((int64_t)1 << 26)
#define MOST_DEPTH 16
#define MOST_WORDS 16 /* of connection_call */

struct connection {
    const char *address;
    BIO *out, *in; /* `in` owns the chain: a buffer, then `out` */
    struct buf queued;
    uint64_t sent;      /* commands */
    struct arena arena; /* of the last reply */
    struct reply reply;
    char error[512];
};

/* Remembers the first failure, and returns false. */
static bool fail(struct connection *connection, const char *what, const char *why) {
    char shown[256];
    size_t len = strlen(why);
    len -= len > 0 && why[len - 1] == '.'; /* whoever prints the error ends the sentence */
    show_plainly(shown, sizeof shown, why, len);
    if (connection->error[0] == 0) {
        snprintf(connection->error, sizeof connection->error, "%s %s: %s", what,
                 connection->address, shown);
    }
    return false;
}

/* Why the last call of OpenSSL has failed; errno was 0 before it. */
static const char *last_failure(void) {
    unsigned long error = ERR_get_error();
    if (error != 0) {
        const char *reason = ERR_GET_LIB(error) == ERR_LIB_SYS ? strerror(ERR_GET_REASON(error))
                                                               : ERR_reason_error_string(error);
        return reason == NULL ? "unknown error" : reason;
    }
    return errno == 0        ? "the server has closed the connection"
           : errno == EAGAIN ? "the server does not answer"
                             : strerror(errno);
}

/* A call on a socket with a timeout ends early when the process is suspended and continued. */
static bool was_interrupted(void) {
    return errno == EINTR;
}

/* ---- names in certificates ------------------------------------------------------------------- */

static bool is_ip_address(const char *name) {
    struct in6_addr address;
    return inet_pton(AF_INET, name, &address) == 1 || inet_pton(AF_INET6, name, &address) == 1;
}

/* Both may be NULL. */
static bool is_valid_for(X509 *certificate, const char *name) {
    if (certificate == NULL || name == NULL) {
        return false;
    }
    return is_ip_address(name) ? X509_check_ip_asc(certificate, name, 0) == 1
                               : X509_check_host(certificate, name, 0, 0, NULL) == 1;
}

/* False: it is neither a host name nor an address. */
static bool write_alternative_name(const GENERAL_NAME *name, char out[CONNECTION_NAME_BYTES]) {
    int type = 0;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &type);
    if (type != GEN_DNS && type != GEN_IPADD) {
        return false;
    }
    const int len = ASN1_STRING_length(value);
    const unsigned char *bytes = ASN1_STRING_get0_data(value);
    if (type == GEN_DNS) {
        return snprintf(out, CONNECTION_NAME_BYTES, "%.*s", len, (const char *)bytes) > 0;
    }
    const bool is_ipv4 = len == sizeof(struct in_addr);
    return (is_ipv4 || len == sizeof(struct in6_addr)) &&
           inet_ntop(is_ipv4 ? AF_INET : AF_INET6, bytes, out, CONNECTION_NAME_BYTES) != NULL;
}

bool connection_certified_name(const char *file, char out[CONNECTION_NAME_BYTES]) {
    BIO *in = BIO_new_file(file, "r");
    X509 *certificate = in == NULL ? NULL : PEM_read_bio_X509(in, NULL, NULL, NULL);
    BIO_free(in);
    if (certificate == NULL) {
        return false;
    }
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    bool is_found = false;
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && !is_found; i++) {
        is_found = write_alternative_name(sk_GENERAL_NAME_value(names, i), out);
    }
    if (!is_found) {
        is_found = X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName,
                                             out, CONNECTION_NAME_BYTES) > 0;
    }
    GENERAL_NAMES_free(names);
    X509_free(certificate);
    return is_found;
}

/* An authority may vouch for anybody, as a public one does. */
static bool check_name(struct connection *connection, const SSL *session, const char *host,
                       const char *sni) {
    char why[3 * CONNECTION_NAME_BYTES];
    X509 *certificate = SSL_get_peer_certificate(session);
    const bool is_valid = is_valid_for(certificate, host) || is_valid_for(certificate, sni);
    X509_free(certificate);
    if (is_valid) {
        return true;
    }
    (void)snprintf(why, sizeof why,
                   "its certificate does not name %s%s%s. Connect by a name that it has, or give "
                   "the expected name with --sni (or --from-sni, --sentinel-sni)",
                   host, sni != NULL ? " or " : "", sni != NULL ? sni : "");
    return fail(connection, "cannot use TLS with", why);
}

/* ---- opening --------------------------------------------------------------------------------- */

/* By itself the system waits for minutes for a host that does not answer. */
static bool connect_within(BIO *bio, int wait_s) {
    BIO_set_nbio(bio, 1);
    while (BIO_do_connect(bio) <= 0) {
        struct pollfd socket = {.fd = (int)BIO_get_fd(bio, NULL), .events = POLLOUT};
        if (!BIO_should_retry(bio)) {
            return false;
        }
        if (poll(&socket, 1, wait_s * 1000) == 0) {
            ERR_clear_error();
            errno = ETIMEDOUT;
            return false;
        }
    }
    return BIO_socket_nbio((int)BIO_get_fd(bio, NULL), 0) == 1;
}

static bool dial(struct connection *connection, int silence_s) {
    const struct timeval silence = {.tv_sec = silence_s > 0 ? silence_s : SILENCE_S};
    const int yes = 1;
    const char *login_end = strrchr(connection->address, '@');
    if (login_end != NULL) {
        connection->address = login_end + 1; /* the error must not repeat a password */
        return fail(connection, "cannot connect to",
                    "the address must be HOST:PORT, and the user and password separate options");
    }
    if (strchr(connection->address, ':') == NULL) {
        return fail(connection, "cannot connect to", "the address must be HOST:PORT");
    }
    errno = 0;
    connection->in = BIO_new(BIO_f_buffer());
    connection->out = connection->in == NULL ? NULL : BIO_new_connect(connection->address);
    BIO_push(connection->in, connection->out);
    if (connection->out == NULL || !connect_within(connection->out, (int)silence.tv_sec)) {
        bool is_unknown = ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_BIO;
        return fail(connection, "cannot connect to",
                    is_unknown ? "there is no such host or port" : last_failure());
    }
    int fd = (int)BIO_get_fd(connection->out, NULL);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &silence, sizeof silence);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &silence, sizeof silence);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    (void)BIO_set_read_buffer_size(connection->in, READ_BUFFER_BYTES);
    return true;
}

static bool load_files(SSL_CTX *context, const struct connection_options *options) {
    const char *key = options->key == NULL ? options->cert : options->key;
    /* The file that a user names may have an intermediate authority, and not its root. */
    (void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    int loaded = options->ca == NULL ? SSL_CTX_set_default_verify_paths(context)
                                     : SSL_CTX_load_verify_locations(context, options->ca, NULL);
    return loaded == 1 && (options->cert == NULL ||
                           (SSL_CTX_use_certificate_chain_file(context, options->cert) == 1 &&
                            SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) == 1 &&
                            SSL_CTX_check_private_key(context) == 1));
}

static bool begin_tls(struct connection *connection, const struct connection_options *options) {
    const char *host = BIO_get_conn_hostname(connection->out);
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    BIO *tls = context != NULL && load_files(context, options) ? BIO_new_ssl(context, 1) : NULL;
    SSL *session = NULL;
    SSL_CTX_free(context);
    if (tls == NULL) {
        return fail(connection, "cannot read the certificates or the key for", last_failure());
    }
    BIO_pop(connection->out);
    connection->out = BIO_push(tls, connection->out);
    BIO_push(connection->in, connection->out);
    BIO_get_ssl(tls, &session);
    SSL_set_verify(session, SSL_VERIFY_PEER, NULL);
    errno = 0;
    const char *wanted = options->sni != NULL ? options->sni : host;
    if ((is_ip_address(wanted) || SSL_set_tlsext_host_name(session, wanted) == 1) &&
        BIO_do_handshake(tls) > 0) {
        return check_name(connection, session, host, options->sni);
    }
    long verdict = SSL_get_verify_result(session);
    return fail(connection, "cannot use TLS with",
                verdict == X509_V_OK ? last_failure() : X509_verify_cert_error_string(verdict));
}

static void fail_login(struct connection *connection, const struct reply *reply,
                       const char *password) {
    char why[LINE_BYTES];
    const size_t len = strlen(password);
    const bool blames_newline = resp_slice_begins(reply->text, "WRONGPASS ") && len > 0 &&
                                (password[len - 1] == '\n' || password[len - 1] == '\r');
    (void)snprintf(why, sizeof why, "%s%s", (const char *)reply->text.data,
                   blames_newline ? " The password ends with a newline, as echo writes it. Store "
                                    "it without one, as with printf %s"
                                  : "");
    fail(connection, "cannot log in to", why);
}

/* Without a password, PING finds out whether the server wants one. A removed node refuses
 * PING, and so do a node without a quorum, one with a full or failing disk, and a Redis that cannot
 * save, but all can be read. */
static void log_in(struct connection *connection, const struct connection_options *options) {
    const char *password = options->password == NULL ? "" : options->password;
    const struct reply *reply =
        options->user != NULL ? connection_call(connection, "AUTH", options->user, password, NULL)
        : password[0] != 0    ? connection_call(connection, "AUTH", password, NULL)
                              : connection_call(connection, "PING", NULL);
    if (reply != NULL && reply->type == REPLY_ERROR &&
        !resp_slice_begins(reply->text, "REMOVED ") &&
        !resp_slice_begins(reply->text, "LOADING ") &&
        !resp_slice_begins(reply->text, "DISKFULL ") &&
        !resp_slice_begins(reply->text, "ERR the disk of this node ") &&
        !resp_slice_begins(reply->text, "MISCONF ")) {
        fail_login(connection, reply, password);
    }
}

struct connection *connection_open(const struct connection_options *options) {
    struct connection *connection = calloc(1, sizeof *connection);
    if (connection == NULL) {
        return NULL;
    }
    connection->address = options->address;
    ERR_clear_error();
    if (dial(connection, options->silence_s) && (!options->tls || begin_tls(connection, options))) {
        ERR_clear_error(); /* of the addresses that were tried first */
        log_in(connection, options);
    }
    return connection;
}

void connection_close(struct connection **connection) {
    if (*connection != NULL) {
        BIO_free_all((*connection)->in);
        buf_free(&(*connection)->queued);
        arena_free(&(*connection)->arena);
        free(*connection);
        *connection = NULL;
    }
}

const char *connection_error(const struct connection *connection) {
    return connection == NULL          ? rd_err_text(RD_ENOMEM)
           : connection->error[0] == 0 ? NULL
                                       : connection->error;
}

const char *connection_address(const struct connection *connection) {
    return connection->address;
}

/* ---- commands -------------------------------------------------------------------------------- */

enum rd_err connection_encode(struct buf *out, size_t count, const struct resp_slice *words) {
    struct resp_writer writer;
    resp_writer_init(&writer, out, 2);
    resp_write_array(&writer, count);
    for (size_t i = 0; i < count; i++) {
        resp_write_bulk(&writer, words[i].data, words[i].len);
    }
    return resp_writer_end(&writer);
}

void connection_send(struct connection *connection, size_t count, const struct resp_slice *words) {
    connection->sent++;
    if (connection->error[0] == 0 &&
        connection_encode(&connection->queued, count, words) != RD_OK) {
        fail(connection, "cannot write to", rd_err_text(RD_ENOMEM));
    }
}

uint64_t connection_sent(const struct connection *connection) {
    return connection->sent;
}

bool connection_flush(struct connection *connection) {
    struct buf *queued = &connection->queued;
    if (connection->error[0] != 0) {
        return false;
    }
    while (buf_len(queued) > 0) {
        size_t len = buf_len(queued) < KEPT_BYTES ? buf_len(queued) : KEPT_BYTES;
        errno = 0;
        int written = BIO_write(connection->out, buf_data(queued), (int)len);
        if (written <= 0 && !was_interrupted()) {
            return fail(connection, "cannot write to", last_failure());
        }
        buf_consume(queued, written > 0 ? (size_t)written : 0);
    }
    buf_reset(queued, KEPT_BYTES);
    return true;
}

/* ---- replies --------------------------------------------------------------------------------- */

static bool malformed(struct connection *connection) {
    return fail(connection, "cannot read from", "the answer is not in the Redis protocol");
}

static bool out_of_memory(struct connection *connection) {
    return fail(connection, "cannot read from", rd_err_text(RD_ENOMEM));
}

/* Reads a line, without its end. Of a very long one, which can only be an error, the beginning. */
static bool read_line(struct connection *connection, char line[LINE_BYTES]) {
    char rest[LINE_BYTES];
    for (int have = 0;;) {
        bool is_full = have == LINE_BYTES - 1;
        char *to = is_full ? rest : line + have;
        int room = is_full ? LINE_BYTES : LINE_BYTES - have;
        errno = 0;
        int len = BIO_gets(connection->in, to, room);
        if (len > 0 && to[len - 1] == '\n') {
            line[strcspn(line, "\r\n")] = 0;
            return true;
        }
        if (len < room - 1 && !was_interrupted()) {
            return fail(connection, "cannot read from", last_failure());
        }
        have += len > 0 && !is_full ? len : 0;
    }
}

static bool read_string(struct connection *connection, size_t len, struct reply *out) {
    uint8_t *bytes = arena_alloc(&connection->arena, len + 2);
    if (bytes == NULL) {
        return out_of_memory(connection);
    }
    for (size_t have = 0; have < len + 2;) {
        size_t missing = len + 2 - have;
        errno = 0;
        int got = BIO_read(connection->in, bytes + have,
                           (int)(missing < KEPT_BYTES ? missing : KEPT_BYTES));
        if (got <= 0 && !was_interrupted()) {
            return fail(connection, "cannot read from", last_failure());
        }
        have += got > 0 ? (size_t)got : 0;
    }
    bool is_ended = memcmp(bytes + len, "\r\n", 2) == 0;
    bytes[len] = 0;
    *out = (struct reply){.type = REPLY_STRING, .text = {bytes, len}};
    return is_ended || malformed(connection);
}

/* NOLINTNEXTLINE(misc-no-recursion): at most MOST_DEPTH deep */
static bool read_reply(struct connection *connection, int depth, struct reply *out) {
    char line[LINE_BYTES];
    int64_t number = 0;
    if (!read_line(connection, line)) {
        return false;
    }
    size_t len = line[0] == 0 ? 0 : strlen(line + 1);
    bool has_number = text_i64(line + 1, len, &number) == RD_OK;
    *out = (struct reply){.type = REPLY_NIL, .text = resp_slice_text("")};
    if (line[0] == '+' || line[0] == '-' || (line[0] == ':' && has_number)) {
        out->type = line[0] == '+' ? REPLY_STATUS : line[0] == '-' ? REPLY_ERROR : REPLY_INTEGER;
        out->integer = number;
        out->text = (struct resp_slice){arena_copy(&connection->arena, line + 1, len), len};
        return out->text.data != NULL || out_of_memory(connection);
    }
    int64_t most = line[0] == '$' ? MOST_STRING_BYTES : MOST_ITEMS;
    if ((line[0] != '$' && line[0] != '*') || !has_number || number > most || depth > MOST_DEPTH) {
        return malformed(connection);
    }
    if (number < 0 || line[0] == '$') {
        return number < 0 || read_string(connection, (size_t)number, out);
    }
    out->type = REPLY_ARRAY;
    out->count = (size_t)number;
    out->items = arena_calloc(&connection->arena, out->count, sizeof *out->items);
    bool is_read = out->items != NULL || out_of_memory(connection);
    for (size_t i = 0; is_read && i < out->count; i++) {
        is_read = read_reply(connection, depth + 1, &out->items[i]);
    }
    return is_read;
}

const struct reply *connection_receive(struct connection *connection) {
    arena_reset(&connection->arena);
    return connection_flush(connection) && read_reply(connection, 0, &connection->reply)
               ? &connection->reply
               : NULL;
}

bool connection_error_has(const struct reply *reply, const char *text) {
    return reply != NULL && reply->type == REPLY_ERROR &&
           strstr((const char *)reply->text.data, text) != NULL;
}

/* The buffer waits until it has all that is asked for, so it is asked only for what it holds. */
bool connection_read(struct connection *connection, int wait_ms, struct buf *out) {
    uint8_t *to = NULL;
    if (!connection_flush(connection)) {
        return false;
    }
    int held = (int)BIO_pending(connection->in);
    struct pollfd socket = {.fd = (int)BIO_get_fd(connection->out, NULL), .events = POLLIN};
    if (held == 0 && poll(&socket, 1, wait_ms) <= 0) {
        return true;
    }
    int room = held > 0 ? held : READ_BUFFER_BYTES;
    if (buf_reserve(out, (size_t)room, &to) != RD_OK) {
        return out_of_memory(connection);
    }
    errno = 0;
    int got = BIO_read(held > 0 ? connection->in : connection->out, to, room);
    if (got <= 0) {
        return was_interrupted() || fail(connection, "cannot read from", last_failure());
    }
    buf_commit(out, (size_t)got);
    return true;
}

const struct reply *connection_call(struct connection *connection, const char *word, ...) {
    struct resp_slice words[MOST_WORDS];
    size_t count = 0;
    va_list args;
    va_start(args, word);
    for (; word != NULL; word = va_arg(args, const char *)) {
        assert(count < MOST_WORDS);
        words[count++] = resp_slice_text(word);
    }
    va_end(args);
    connection_send(connection, count, words);
    return connection_receive(connection);
}
