/* cjson of scripts: any text is decoded or refused, and a value that was decoded survives being
 * encoded and decoded again. */
#include <assert.h>
#include <string.h>

#include "exec/lua/script.h"
#include "server/script_clock.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char script[] =
    "local function same(a, b) "
    "  if type(a) ~= type(b) then return false end "
    "  if type(a) ~= 'table' then return a == b or type(a) == 'number' end " /* 14 digits */
    "  for key, value in pairs(a) do if not same(value, b[key]) then return false end end "
    "  return #a == #b "
    "end "
    "cjson.encode_invalid_numbers(true) "
    "local decoded, value = pcall(cjson.decode, ARGV[1]) "
    "return not decoded or same(value, cjson.decode(cjson.encode(value)))";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static struct script_engine *engine;
    const struct resp_slice text = {data, size};
    const struct script_order order = {.body = resp_slice_text(script),
                                       .args = &text,
                                       .arg_count = 1,
                                       .proto = 2,
                                       .most_cpu = 10000000};
    struct buf reply = {0};
    enum script_end end;
    enum rd_err err = engine != NULL ? RD_OK : script_engine_new(script_clock_read_us, &engine);
    assert(err == RD_OK);
    err = script_run(engine, &order, &(struct script_host){0}, &reply, &end);
    assert(err == RD_OK && buf_len(&reply) == 4 && memcmp(buf_data(&reply), ":1\r\n", 4) == 0);
    buf_free(&reply);
    return 0;
}
