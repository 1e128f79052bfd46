# Floor 3: executing commands, without sockets, clocks or the server. The server and the simulator link it.

# A library for each folder. It uses only those below it in this list.
EXEC_LIBS = \
	src/exec/commands/librows.a \
	src/exec/table/libtable.a \
	src/exec/lua/liblua.a \
	src/exec/types/libtypes.a $(UTF8PROC_LIBS)
src/exec/types/json/json_unicode.o: AM_CPPFLAGS += $(UTF8PROC_CFLAGS)

# The rows of commands that belong to no type.
noinst_LIBRARIES += src/exec/commands/librows.a
src_exec_commands_librows_a_SOURCES = \
	src/exec/commands/eval_rows.c src/exec/commands/eval_rows.h \
	src/exec/commands/exec_rows.c src/exec/commands/exec_rows.h

# How a command is found and computed.
noinst_LIBRARIES += src/exec/table/libtable.a
src_exec_table_libtable_a_SOURCES = \
	src/exec/table/transactions/call_trace.c src/exec/table/transactions/call_trace.h \
	src/exec/table/command_access.c src/exec/table/command_access.h \
	src/exec/table/command_syntax.c src/exec/table/command_syntax.h \
	src/exec/table/command_table.c src/exec/table/command_table.h \
	src/exec/table/transactions/found_places.c src/exec/table/transactions/found_places.h \
	src/exec/table/transactions/function_call.c src/exec/table/transactions/function_call.h \
	src/exec/table/key_events.c src/exec/table/key_events.h \
	src/exec/table/transactions/key_listing.c src/exec/table/transactions/key_listing.h \
	src/exec/table/transactions/cross_key.c src/exec/table/transactions/cross_key.h \
	src/exec/table/transactions/cross_slot.c src/exec/table/transactions/cross_slot.h \
	src/exec/table/spread/key_move.c src/exec/table/spread/key_move.h \
	src/exec/table/spread/move_lock.c src/exec/table/spread/move_lock.h \
	src/exec/table/spread/move_set.c src/exec/table/spread/move_set.h \
	src/exec/table/spread/mover.c src/exec/table/spread/mover.h \
	src/exec/table/spread/slot_queue.c src/exec/table/spread/slot_queue.h \
	src/exec/table/spread/sweep.c src/exec/table/spread/sweep.h \
	src/exec/table/transactions/spread_names.c src/exec/table/transactions/spread_names.h \
	src/exec/table/transactions/transaction_walk.c src/exec/table/transactions/transaction_walk.h \
	src/exec/table/key_names.c src/exec/table/key_names.h \
	src/exec/table/key_uses.h \
	src/exec/table/transactions/node_facts.c src/exec/table/transactions/node_facts.h \
	src/exec/table/transactions/popped_expiry.c src/exec/table/transactions/popped_expiry.h \
	src/exec/table/transactions/pubsub_facts.c src/exec/table/transactions/pubsub_facts.h \
	src/exec/table/sentinel_channels.c src/exec/table/sentinel_channels.h \
	src/exec/table/database_map.c src/exec/table/database_map.h \
	src/exec/table/renames.c src/exec/table/renames.h \
	src/exec/table/transactions/questions.c src/exec/table/transactions/questions.h \
	src/exec/table/transactions/requests.c src/exec/table/transactions/requests.h \
	src/exec/table/transactions/transaction.c src/exec/table/transactions/transaction.h \
	src/exec/table/transactions/transaction_private.h \
	src/exec/table/transactions/order_name.c src/exec/table/transactions/order_name.h \
	src/exec/table/transactions/transaction_run.c src/exec/table/transactions/transaction_run.h \
	src/exec/table/transactions/transaction_script.c src/exec/table/transactions/transaction_script.h \
	src/exec/table/transactions/value_compute.c src/exec/table/transactions/value_compute.h

# On Arm the compiler would fuse multiplications and additions, and distances and weighted scores would differ from those of x86.
src/exec/types/%.o: AM_CFLAGS += -ffp-contract=off

# Lua.
noinst_LIBRARIES += src/exec/lua/liblua.a
src_exec_lua_liblua_a_SOURCES = \
	src/exec/lua/convert.c \
	src/exec/lua/intern.c \
	src/exec/lua/jump_lists.c \
	src/exec/lua/json_decode.c \
	src/exec/lua/json_encode.c \
	src/exec/lua/json_library.c \
	src/exec/lua/library.c \
	src/exec/lua/limits.c \
	src/exec/lua/msgpack_library.c \
	src/exec/lua/patterns.c \
	src/exec/lua/redis_library.c \
	src/exec/lua/sandbox.c \
	src/exec/lua/script.c src/exec/lua/script.h \
	src/exec/lua/script_header.c \
	src/exec/lua/script_private.h \
	src/exec/lua/script_cache.c src/exec/lua/script_cache.h \
	src/exec/lua/struct_library.c

# The commands of each type: pure functions on values, and their rows.
noinst_LIBRARIES += src/exec/types/libtypes.a
src_exec_types_libtypes_a_SOURCES = \
	src/exec/types/collections.c src/exec/types/collections.h \
	src/exec/types/command.h \
	src/exec/types/event_classes.c src/exec/types/event_classes.h \
	src/exec/types/joins.c src/exec/types/joins.h \
	src/exec/types/key_event_rules.h \
	src/exec/types/murmur.c src/exec/types/murmur.h \
	src/exec/types/places.c src/exec/types/places.h \
	src/exec/types/row_words.h \
	src/exec/types/shown_order.c src/exec/types/shown_order.h \
	src/exec/types/value.c src/exec/types/value.h \
	src/exec/types/value_kind.c src/exec/types/value_kind.h \
	src/exec/types/values.h \
	src/exec/types/waiting.c src/exec/types/waiting.h \
	src/exec/types/bitmap/bitmap_commands.c src/exec/types/bitmap/bitmap_commands.h \
	src/exec/types/bitmap/bits.h \
	src/exec/types/bitmap/value_bitfield.c \
	src/exec/types/bitmap/value_bitop.c \
	src/exec/types/bitmap/value_bits.c \
	src/exec/types/bloom/bloom_commands.c src/exec/types/bloom/bloom_commands.h \
	src/exec/types/bloom/bloom_filter.c src/exec/types/bloom/bloom_filter.h \
	src/exec/types/bloom/bloom_settings.h \
	src/exec/types/bloom/bloom_shape.c src/exec/types/bloom/bloom_shape.h \
	src/exec/types/geo/geo.c src/exec/types/geo/geo.h \
	src/exec/types/geo/geo_commands.c src/exec/types/geo/geo_commands.h \
	src/exec/types/geo/geo_value.c src/exec/types/geo/geo_value.h \
	src/exec/types/geo/value_geo_search.c \
	src/exec/types/hash/hash_commands.c src/exec/types/hash/hash_commands.h \
	src/exec/types/hash/value_hash_expiry.c \
	src/exec/types/hll/hll_commands.c src/exec/types/hll/hll_commands.h \
	src/exec/types/hll/hll_count.c src/exec/types/hll/hll_count.h \
	src/exec/types/json/document.c src/exec/types/json/document.h \
	src/exec/types/json/document_sweep.c \
	src/exec/types/json/document_write.c \
	src/exec/types/json/json_call.c src/exec/types/json/json_call.h \
	src/exec/types/json/json_cbor.c src/exec/types/json/json_cbor.h \
	src/exec/types/json/json_commands.c src/exec/types/json/json_commands.h \
	src/exec/types/json/json_path.c src/exec/types/json/json_path.h \
	src/exec/types/json/json_path_match.c \
	src/exec/types/json/json_print.c src/exec/types/json/json_print.h \
	src/exec/types/json/json_regex.c src/exec/types/json/json_regex.h \
	src/exec/types/json/json_text.c src/exec/types/json/json_text.h \
	src/exec/types/json/json_unicode.c src/exec/types/json/json_unicode.h \
	src/exec/types/json/json_values.h \
	src/exec/types/json/value_json_arrays.c \
	src/exec/types/json/value_json_read.c \
	src/exec/types/json/value_json_scalars.c \
	src/exec/types/json/value_json_set.c \
	src/exec/types/keys/element_siblings.c src/exec/types/keys/element_siblings.h \
	src/exec/types/keys/value_expiry.c \
	src/exec/types/keys/value_objects.c \
	src/exec/types/list/list_commands.c src/exec/types/list/list_commands.h \
	src/exec/types/list/list_edit.c src/exec/types/list/list_edit.h \
	src/exec/types/list/value_list_move.c \
	src/exec/types/rdb/rdb_collection.c src/exec/types/rdb/rdb_collection.h \
	src/exec/types/rdb/rdb_module.c src/exec/types/rdb/rdb_module.h \
	src/exec/types/rdb/rdb_packed.c src/exec/types/rdb/rdb_packed.h \
	src/exec/types/rdb/rdb_stream.h \
	src/exec/types/rdb/rdb_stream_read.c \
	src/exec/types/rdb/rdb_stream_write.c \
	src/exec/types/rdb/rdb_string.c src/exec/types/rdb/rdb_string.h \
	src/exec/types/rdb/rdb_types.h \
	src/exec/types/set/set_commands.c src/exec/types/set/set_commands.h \
	src/exec/types/set/value_set_algebra.c \
	src/exec/types/key_prefix.h \
	src/exec/types/sort/sort.h \
	src/exec/types/sort/sort_commands.c src/exec/types/sort/sort_commands.h \
	src/exec/types/stream/stream_commands.c src/exec/types/stream/stream_commands.h \
	src/exec/types/stream/stream_idmp.c src/exec/types/stream/stream_idmp.h \
	src/exec/types/stream/stream_read.h \
	src/exec/types/stream/stream_text.c src/exec/types/stream/stream_text.h \
	src/exec/types/stream/value_stream_group.c \
	src/exec/types/stream/value_stream_info.c \
	src/exec/types/stream/value_stream_pending.c \
	src/exec/types/stream/value_stream_read.c \
	src/exec/types/stream/value_stream_idmp.c \
	src/exec/types/stream/value_stream_release.c \
	src/exec/types/string/condition.c src/exec/types/string/condition.h \
	src/exec/types/string/value_conditions.c \
	src/exec/types/string/lcs.c src/exec/types/string/lcs.h \
	src/exec/types/string/string_commands.c src/exec/types/string/string_commands.h \
	src/exec/types/string/value_increx.c \
	src/exec/types/string/value_lcs.c \
	src/exec/types/string/value_numbers.c \
	src/exec/types/string/value_simple.c \
	src/exec/types/string/value_strings.c \
	src/exec/types/zset/value_zset_algebra.c \
	src/exec/types/zset/value_zset_range.c \
	src/exec/types/zset/zset_commands.c src/exec/types/zset/zset_commands.h \
	src/exec/types/zset/zset_find.c \
	src/exec/types/zset/zset_range.c src/exec/types/zset/zset_range.h
