/* The table `cjson` of scripts: what its files share.
 *
 * It gives the results and errors of Lua CJSON 2.1.0, which Redis has. That library itself cannot
 * serve: a call of it cannot be interrupted, its buffers leak when a script is stopped, and it ends
 * the process when there is no memory for them. Here the only memory besides Lua's is the run's
 * scratch buffer. */
#ifndef RD_EXEC_LUA_JSON_H
#define RD_EXEC_LUA_JSON_H

#include <lua.h>

enum json_invalid_numbers { JSON_INVALID_OFF, JSON_INVALID_ON, JSON_INVALID_NULL };

/* What the functions cjson.encode_max_depth and so on have set. */
struct json_settings {
    int sparse_convert, sparse_ratio, sparse_safe;
    int encode_max_depth, decode_max_depth;
    int encode_invalid_numbers; /* enum json_invalid_numbers */
    int decode_invalid_numbers;
    int precision;
    int keep_buffer; /* has no effect */
};

/* Those with which each run, and each table of cjson.new, begins. */
struct json_settings json_default_settings(void);

/* Pushes the JSON text of the value on top. Raises errors. */
void json_encode(lua_State *lua, const struct json_settings *settings);

/* Pushes the value of a JSON text, which ends at its first zero byte. Raises errors. */
void json_decode(lua_State *lua, const struct json_settings *settings, const char *text);

#endif
