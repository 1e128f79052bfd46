/* A connection whose server may die. See connection.h. */
#include "redis-tests/stress/connection.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "redis-tests/lib/proc.h"
#include "redis-tests/lib/show.h"
#include "resp/words.h"

#define MOST_WORDS 64
#define READ_BYTES 16384

static void must(enum rd_err err) {
    if (err != RD_OK) {
        abort(); /* no memory, or a malformed line of the test */
    }
}

bool connection_open(struct connection *connection, int port) {
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons((uint16_t)port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int on = 1;
    if (connect(fd, (const struct sockaddr *)&address, sizeof address) != 0) {
        close(fd);
        return false;
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    *connection = (struct connection){.is_open = true, .fd = fd, .text = ""};
    resp_reader_limits_default(&connection->limits);
    resp_reader_init(&connection->reader, &connection->limits);
    return true;
}

void connection_close(struct connection *connection) {
    if (connection->is_open) {
        close(connection->fd);
    }
    buf_free(&connection->in);
    buf_free(&connection->shown);
    resp_reader_free(&connection->reader);
    *connection = (struct connection){.text = "closed"};
}

static void encode(struct buf *out, const char *line, size_t len) {
    struct resp_words words = {0};
    must(resp_words_split(&words, (const uint8_t *)line, len, MOST_WORDS));
    must(buf_printf(out, "*%zu\r\n", words.count));
    for (size_t i = 0; i < words.count; i++) {
        const struct resp_slice word = words.items[i];
        must(buf_printf(out, "$%zu\r\n%.*s\r\n", word.len, (int)word.len, (const char *)word.data));
    }
    resp_words_free(&words);
}

int connection_send(struct connection *connection, const char *lines) {
    struct buf out = {0};
    int count = 0;
    for (; *lines != '\0'; count++) {
        const size_t len = strcspn(lines, "\n");
        encode(&out, lines, len);
        lines += len + (lines[len] == '\n');
    }
    if (connection->is_open && send(connection->fd, buf_data(&out), buf_len(&out), MSG_NOSIGNAL) !=
                                   (ssize_t)buf_len(&out)) {
        connection_close(connection);
    }
    buf_free(&out);
    return count;
}

static enum outcome read_more(struct connection *connection) {
    struct pollfd ready = {.fd = connection->fd, .events = POLLIN};
    uint8_t *to;
    if (poll(&ready, 1, WAIT_SECONDS * 1000) == 0) {
        connection->text = "nothing: the node stays silent";
        return OUTCOME_WRONG;
    }
    must(buf_reserve(&connection->in, READ_BYTES, &to));
    const ssize_t len = recv(connection->fd, to, READ_BYTES, 0);
    if (len <= 0) {
        connection_close(connection);
        return OUTCOME_UNKNOWN;
    }
    buf_commit(&connection->in, (size_t)len);
    return OUTCOME_DONE;
}

/* Reads a reply or a push. */
static enum outcome read_value(struct connection *connection) {
    enum outcome outcome = connection->is_open ? OUTCOME_DONE : OUTCOME_UNKNOWN;
    buf_consume(&connection->in, connection->reply_bytes);
    connection->reply_bytes = 0;
    while (outcome == OUTCOME_DONE) {
        const enum rd_err err = resp_reader_read(&connection->reader, buf_data(&connection->in),
                                                 buf_len(&connection->in), &connection->reply_bytes,
                                                 &connection->reply);
        if (err == RD_OK) {
            buf_truncate(&connection->shown, 0);
            show_value(&connection->shown, connection->reply);
            connection->text = show_text(&connection->shown);
            return OUTCOME_DONE;
        }
        if (err != RD_EINCOMPLETE) {
            connection->text = resp_reader_error(&connection->reader);
            return OUTCOME_WRONG;
        }
        outcome = read_more(connection);
    }
    return outcome;
}

static enum outcome outcome_of_error(const char *text) {
    static const char *const refusals[] = {"-NOQUORUM *", "-CLUSTERDOWN *", "-LOADING *"};
    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++) {
        if (show_matches(refusals[i], text)) {
            return OUTCOME_REFUSED;
        }
    }
    return show_matches("-UNKNOWN *", text) ? OUTCOME_UNKNOWN : OUTCOME_WRONG;
}

enum outcome connection_receive(struct connection *connection) {
    enum outcome outcome;
    do {
        outcome = read_value(connection);
    } while (outcome == OUTCOME_DONE && connection->reply->type == RESP_PUSH);
    const bool is_error = outcome == OUTCOME_DONE && connection->reply->type == RESP_ERROR;
    return is_error ? outcome_of_error(connection->text) : outcome;
}

enum outcome connection_await_push(struct connection *connection) {
    const enum outcome outcome = read_value(connection);
    return outcome == OUTCOME_DONE && connection->reply->type != RESP_PUSH ? OUTCOME_WRONG
                                                                           : outcome;
}

long connection_number(const struct resp_value *value) {
    const struct resp_value *last = value + value->span - 1;
    char text[32] = "";
    if (last->type == RESP_INT || last->type == RESP_BOOL) {
        return (long)last->integer;
    }
    if (last->text.len > 0 && last->text.len < sizeof text) {
        memcpy(text, last->text.data, last->text.len);
    }
    return strtol(text + (text[0] == '['), NULL, 10);
}
