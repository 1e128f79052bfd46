# Floor 3: listeners and peer links. Uses floors 0-2, libevent and OpenSSL.

noinst_LIBRARIES += src/net/libnet.a
src_net_libnet_a_SOURCES = \
	src/net/address.c src/net/address.h \
	src/net/address_list.c src/net/address_list.h \
	src/net/dialer.c src/net/dialer.h \
	src/net/link.c src/net/link.h \
	src/net/listener.c src/net/listener.h \
	src/net/name_cache.c src/net/name_cache.h \
	src/net/pieces.c src/net/pieces.h \
	src/net/resolver.c src/net/resolver.h \
	src/net/socket.c src/net/socket.h \
	src/net/tls.c src/net/tls.h src/net/tls_keyed.c src/net/tls_private.h \
	src/net/volley.c src/net/volley.h

check_PROGRAMS += tests/unit/net/check_net_socket_file
tests_unit_net_check_net_socket_file_LDADD = $(TEST_LIBS) $(UP_TO_NET)

QUICK_TESTS += tests/unit/net/check_net_address
tests_unit_net_check_net_address_LDADD = $(TEST_LIBS) $(UP_TO_NET)

EXTRA_PROGRAMS += tests/fuzz/fuzz_address_list
tests_fuzz_fuzz_address_list_LDADD = $(UP_TO_NET)
tests_fuzz_fuzz_address_list_LDFLAGS = $(FUZZ_LDFLAGS)

check_PROGRAMS += tests/unit/net/check_net_dial
tests_unit_net_check_net_dial_LDADD = $(TEST_LIBS) $(UP_TO_NET)
tests_unit_net_check_net_dial_LDFLAGS = $(OOM_LDFLAGS)

QUICK_TESTS += tests/unit/net/check_net_volley
tests_unit_net_check_net_volley_LDADD = $(TEST_LIBS) $(UP_TO_NET)

check_PROGRAMS += tests/unit/net/check_net_tls
tests_unit_net_check_net_tls_LDADD = $(TEST_LIBS) $(UP_TO_NET)

check_PROGRAMS += tests/unit/net/check_net_keyed
tests_unit_net_check_net_keyed_LDADD = $(TEST_LIBS) $(UP_TO_NET)
tests_unit_net_check_net_keyed_LDFLAGS = $(OOM_LDFLAGS)

QUICK_TESTS += tests/unit/net/check_net_link
tests_unit_net_check_net_link_LDADD = $(TEST_LIBS) $(UP_TO_NET)
tests_unit_net_check_net_link_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/net/check_net_pieces
tests_unit_net_check_net_pieces_LDADD = $(TEST_LIBS) $(UP_TO_NET)
EXTRA_PROGRAMS += tests/fuzz/fuzz_pieces
tests_fuzz_fuzz_pieces_LDADD = $(UP_TO_NET)
tests_fuzz_fuzz_pieces_LDFLAGS = $(FUZZ_LDFLAGS)
