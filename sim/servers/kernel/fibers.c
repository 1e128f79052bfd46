/* See fibers.h.
 *
 * A fiber is entered with setcontext once, and with _longjmp afterwards, which needs no system
 * call. _FORTIFY_SOURCE forbids such a jump to another stack, so sim/local.mk turns it off. */
#include "sim/servers/kernel/fibers.h"

#include <assert.h>
#include <errno.h>
#include <setjmp.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>
#include <unistd.h>

#include "sim/world/parts/mem.h"

#if __has_feature(address_sanitizer)
#include <sanitizer/common_interface_defs.h>
#define LEAVE_STACK __sanitizer_start_switch_fiber
#define ENTER_STACK __sanitizer_finish_switch_fiber
#else
#define LEAVE_STACK(saved, bottom, size) ((void)(saved))
#define ENTER_STACK(saved, bottom, size) ((void)(saved))
#endif

enum { STACK_BYTES = 8 << 20, GUARD_BYTES = 64 << 10, MOST_LIVE = 2048 };

struct fiber {
    const void *channel;
    uint64_t wake_us, processor_us;
    int host;
    bool has_begun, has_ended;
    fiber_fn *run;
    void *arg, *result;
    void *stack;         /* owned */
    struct fiber *older; /* the one that was started before it */
    jmp_buf context;
};

struct fibers {
    struct fiber *live[MOST_LIVE];
    size_t live_count;
    struct fiber *newest; /* owns all, as a list */
    struct fiber *current;
    int dir_fd; /* the working directory of the process */
    jmp_buf scheduler;
    const void *scheduler_stack;
    size_t scheduler_stack_bytes;
};

struct fibers *fibers_new(void) {
    return mem_zero(sizeof(struct fibers));
}

void fibers_free(struct fibers *fibers) {
    while (fibers->newest != NULL) {
        struct fiber *fiber = fibers->newest;
        fibers->newest = fiber->older;
        (void)munmap(fiber->stack, STACK_BYTES);
        free(fiber);
    }
    free(fibers);
}

struct fiber *fiber_start(struct kernel *kernel, int host, fiber_fn *run, void *arg) {
    struct fibers *fibers = kernel->fibers;
    void *stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
    mem_must(stack == MAP_FAILED || mprotect(stack, GUARD_BYTES, PROT_NONE) != 0 ? RD_ENOMEM
                                                                                 : RD_OK);
    assert(fibers->live_count < MOST_LIVE);
    struct fiber *fiber = mem_zero(sizeof *fiber);
    *fiber = (struct fiber){
        .host = host, .run = run, .arg = arg, .stack = stack, .older = fibers->newest};
    fibers->newest = fibers->live[fibers->live_count++] = fiber;
    return fiber;
}

/* ---- switching ------------------------------------------------------------------------------- */

/* `saved`: where AddressSanitizer keeps what it knows of the fiber's stack; NULL: it has ended. */
[[noreturn]] static void go_to_scheduler(struct fibers *fibers, void **saved) {
    LEAVE_STACK(saved, fibers->scheduler_stack, fibers->scheduler_stack_bytes);
    _longjmp(fibers->scheduler, 1);
}

static void begin(void) {
    struct kernel *kernel = running_kernel;
    struct fibers *fibers = kernel->fibers;
    struct fiber *fiber = fibers->current;
    ENTER_STACK(NULL, &fibers->scheduler_stack, &fibers->scheduler_stack_bytes);
    fiber->result = fiber->run(fiber->arg);
    fiber->has_ended = true;
    fiber_wake(kernel, fiber);
    go_to_scheduler(fibers, NULL);
}

/* It never returns, so AddressSanitizer's marks around `context` would stay on the stack. */
[[gnu::noinline, gnu::no_sanitize_address]] static void go_to_fiber(struct fiber *fiber,
                                                                    void **saved) {
    if (fiber->has_begun) {
        LEAVE_STACK(saved, fiber->stack, STACK_BYTES);
        _longjmp(fiber->context, 1);
    }
    ucontext_t context;
    (void)getcontext(&context);
    fiber->has_begun = true;
    context.uc_stack = (stack_t){.ss_sp = fiber->stack, .ss_size = STACK_BYTES};
    context.uc_link = NULL;
    makecontext(&context, begin, 0);
    LEAVE_STACK(saved, fiber->stack, STACK_BYTES);
    (void)setcontext(&context);
}

static void enter(struct kernel *kernel, struct fiber *fiber) {
    struct fibers *fibers = kernel->fibers;
    const int dir_fd = kernel->hosts[fiber->host].dir_fd;
    void *saved = NULL;
    if (dir_fd != 0 && dir_fd != fibers->dir_fd && fchdir(fibers->dir_fd = dir_fd) != 0) {
        abort();
    }
    fibers->current = fiber;
    kernel->host = fiber->host;
    running_kernel = kernel;
    if (_setjmp(fibers->scheduler) == 0) {
        go_to_fiber(fiber, &saved);
    }
    ENTER_STACK(saved, NULL, NULL);
    running_kernel = NULL;
}

void fiber_wait(struct kernel *kernel, const void *channel, uint64_t deadline_us) {
    struct fiber *fiber = kernel->fibers->current;
    const int own_errno = errno;
    void *saved = NULL;
    fiber->channel = channel;
    fiber->wake_us = deadline_us;
    if (_setjmp(fiber->context) == 0) {
        go_to_scheduler(kernel->fibers, &saved);
    }
    ENTER_STACK(saved, NULL, NULL);
    fiber->channel = NULL;
    errno = own_errno;
}

/* ---- scheduling ------------------------------------------------------------------------------ */

static void drop_ended(struct fibers *fibers) {
    size_t kept = 0;
    for (size_t i = 0; i < fibers->live_count; i++) {
        if (!fibers->live[i]->has_ended) {
            fibers->live[kept++] = fibers->live[i];
        }
    }
    fibers->live_count = kept;
}

bool fibers_run_one(struct kernel *kernel, uint64_t *next_us) {
    struct fibers *fibers = kernel->fibers;
    struct fiber *ready[MOST_LIVE];
    size_t count = 0;
    for (size_t i = 0; i < fibers->live_count; i++) {
        struct fiber *fiber = fibers->live[i];
        if (fiber->wake_us >= *next_us || kernel->hosts[fiber->host].is_paused) {
            continue;
        }
        if (fiber->wake_us <= kernel->now_us) {
            ready[count++] = fiber;
        } else {
            *next_us = fiber->wake_us;
        }
    }
    if (count == 0) {
        return false;
    }
    struct fiber *chosen = ready[count == 1 ? 0 : kernel_draw(kernel, 0, count - 1)];
    enter(kernel, chosen);
    if (chosen->has_ended) {
        drop_ended(fibers);
    }
    return true;
}

void fibers_kill(struct kernel *kernel, int host) {
    struct fibers *fibers = kernel->fibers;
    for (size_t i = 0; i < fibers->live_count; i++) {
        struct fiber *fiber = fibers->live[i];
        fiber->has_ended |= fiber->host == host && fiber != fibers->current;
    }
    drop_ended(fibers);
}

void fiber_wake(struct kernel *kernel, const void *channel) {
    struct fibers *fibers = kernel->fibers;
    for (size_t i = 0; i < fibers->live_count; i++) {
        if (fibers->live[i]->channel == channel) {
            fibers->live[i]->wake_us = 0;
        }
    }
}

void fiber_sleep(struct kernel *kernel, uint64_t us) {
    fiber_wait(kernel, NULL, kernel->now_us + us);
}

void fiber_rest(struct kernel *kernel, uint64_t least_us, uint64_t most_us) {
    fiber_sleep(kernel, kernel_draw(kernel, least_us, most_us));
}

void *fiber_join(struct kernel *kernel, struct fiber *fiber) {
    while (!fiber->has_ended) {
        fiber_wait(kernel, fiber, KERNEL_NEVER);
    }
    return fiber->result;
}

uint64_t fiber_use_processor(struct kernel *kernel, uint64_t us) {
    return kernel->fibers->current->processor_us += us;
}
