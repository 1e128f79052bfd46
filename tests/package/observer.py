"""An application and a capture of all traffic, for secured.py. It runs in the network of the switch.

usage: observer.py CA-FILE

Its input is the application's URL and the other secrets on one line. The capture begins then, and the load at the
next line. At the end of the input it prints what it has seen, as JSON.
"""

import json
import socket
import sys
import threading
import time
from urllib.parse import urlsplit

import redis

KEY, VALUE, CONTROL = b"private-key", b"private-value", b"sent-in-plain-text"
ALL_PROTOCOLS = 3


def capture(tap: socket.socket, words: list[bytes], seen: set[str]) -> None:
    while True:
        packet = tap.recv(1 << 16)
        seen.update(word.decode() for word in words if word in packet)


def main() -> None:
    url, *secrets = input().split()
    address = urlsplit(url)
    words = [KEY, VALUE, CONTROL, *(secret.encode() for secret in secrets)]
    seen: set[str] = set()
    tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ALL_PROTOCOLS))
    threading.Thread(target=capture, args=(tap, words, seen), daemon=True).start()
    print("capturing", flush=True)
    input()
    # This shows that the capture finds what is not encrypted.
    socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(CONTROL, (address.hostname, address.port))
    end = threading.Thread(target=sys.stdin.read, daemon=True)
    end.start()
    client = redis.from_url(url, ssl_ca_certs=sys.argv[1], ssl_check_hostname=True)
    connection = client.client_id()
    writes = 0
    while end.is_alive():
        key = KEY + str(writes).encode()
        client.set(key, VALUE)
        assert client.get(key) == VALUE
        writes += 1
        time.sleep(0.005)
    print(json.dumps({"seen": sorted(seen), "writes": writes, "reconnected": client.client_id() != connection}))


if __name__ == "__main__":
    main()
