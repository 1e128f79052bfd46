/* Tests of sim/servers/kernel/guard.h. Each runs in a process that never returns to Check. */
#include "sim/servers/kernel/guard.h"

#include <fcntl.h>
#include <linux/futex.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/lib/run.h"

/* The arguments are such that nothing would happen without the guard either. */
static const struct call {
    long number, first, second;
    int status;
} calls[] = {
    {SYS_close, -1, 0, EXIT_SUCCESS},
    {SYS_futex, 0, FUTEX_WAKE_PRIVATE, EXIT_SUCCESS},
    {SYS_futex, 0, FUTEX_WAIT_PRIVATE, GUARD_STATUS},
    {SYS_socket, AF_UNSPEC, 0, GUARD_STATUS},
    {SYS_clock_gettime, 0, 0, GUARD_STATUS},
    {SYS_nanosleep, 0, 0, GUARD_STATUS},
    {SYS_getrandom, 0, 0, GUARD_STATUS},
};

START_TEST(lets_only_calls_on_files_and_memory_through) {
    const struct call *call = &calls[_i];
    int status;
    const pid_t child = fork();
    if (child == 0) {
        if (dup2(open("/dev/null", O_WRONLY), STDERR_FILENO) < 0 || !guard_begin()) {
            _exit(EXIT_FAILURE);
        }
        (void)syscall(call->number, call->first, call->second, 0L, 0L);
        _exit(EXIT_SUCCESS);
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert(WIFEXITED(status));
    ck_assert_int_eq(WEXITSTATUS(status), call->status);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sim/guard");
    TCase *tcase = tcase_create("guard");
    tcase_add_loop_test(tcase, lets_only_calls_on_files_and_memory_through, 0,
                        sizeof calls / sizeof *calls);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
