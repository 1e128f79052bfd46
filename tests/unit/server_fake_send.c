/* What the peer of a connection sends to the server of server_fake.h. */
#include <check.h>
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "tests/unit/server_fake.h"

void fake_send(int fd, const void *bytes, size_t len) {
    ck_assert_int_eq(send(fd, bytes, len, MSG_NOSIGNAL), (ssize_t)len);
}

void fake_send_words(int fd, const char *words) {
    struct buf out = {0};
    size_t count = 1;
    for (const char *at = words; *at != '\0'; at++) {
        count += *at == ' ';
    }
    ck_assert_int_eq(buf_printf(&out, "*%zu\r\n", count), RD_OK);
    const char *at = words;
    for (size_t i = 0; i < count; i++) {
        size_t len = strcspn(at, " ");
        ck_assert_int_eq(buf_printf(&out, "$%zu\r\n%.*s\r\n", len, (int)len, at), RD_OK);
        at += len + 1;
    }
    fake_send(fd, buf_data(&out), buf_len(&out));
    buf_free(&out);
}

bool fake_is_closed(int fd) {
    char byte;
    ssize_t got = recv(fd, &byte, 1, MSG_PEEK);
    return got == 0 || (got < 0 && errno == ECONNRESET);
}
