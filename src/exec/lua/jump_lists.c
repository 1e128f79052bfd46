/* Makes Lua compile long chains of `or`, `and`, `elseif` and `break` in linear time.
 *
 * The compiler of Lua 5.1 keeps the jumps whose target it does not know yet in a linked list, and
 * walks to its end to add one. So a chain of n takes time n^2: 15 s for 100,000, during which no
 * limit can stop it. The order of such a list has no effect on the code that comes of it. Here new
 * jumps are put in front.
 *
 * The linker sends the parser's calls here, as for intern.c (configure.ac). This depends on one
 * private struct and two constants of Lua 5.1.5. */

#define NO_JUMP (-1) /* the empty list */
#define OPERATOR_AND 13
#define OPERATOR_OR 14

struct function_state;

/* expdesc. */
struct expression {
    int kind;
    union {
        int operands[2];
        double number;
    } value;
    int jumps_if_true, jumps_if_false;
};

void append_by_lua(struct function_state *function, int *list,
                   int more) __asm__("__real_luaK_concat");
void add_jumps(struct function_state *function, int *list, int more) __asm__("__wrap_luaK_concat");

void infix_by_lua(struct function_state *function, int operation,
                  struct expression *left) __asm__("__real_luaK_infix");
void compile_infix(struct function_state *function, int operation,
                   struct expression *left) __asm__("__wrap_luaK_infix");

void add_jumps(struct function_state *function, int *list, int more) {
    append_by_lua(function, &more, *list);
    *list = more;
}

/* Lua adds the operator's jump by a call within its own file, which the linker cannot redirect. So
 * it gets an empty list to add to. */
void compile_infix(struct function_state *function, int operation, struct expression *left) {
    if (operation != OPERATOR_AND && operation != OPERATOR_OR) {
        infix_by_lua(function, operation, left);
        return;
    }
    int *list = operation == OPERATOR_OR ? &left->jumps_if_true : &left->jumps_if_false;
    const int earlier = *list;
    *list = NO_JUMP;
    infix_by_lua(function, operation, left);
    append_by_lua(function, list, earlier);
}
