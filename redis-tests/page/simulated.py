"""A server that shows the real page with the figures of a made-up cluster of any size."""
import random
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, BinaryIO

from nodes import HOST
from watched import OPENER


def decode(stream: BinaryIO) -> Any:
    """Reads one value of the kinds of RESP3 that /status has."""
    line = stream.readline()
    kind, rest = line[:1], line[1:-2]
    if kind == b"%":
        return {decode(stream): decode(stream) for _ in range(int(rest))}
    if kind == b"*":
        return [decode(stream) for _ in range(int(rest))]
    if kind == b"_":
        return None
    return stream.read(int(rest) + 2)[:-2].decode() if kind == b"$" else float(rest)


def encode(value: Any) -> bytes:
    if isinstance(value, dict):
        return b"%%%d\r\n" % len(value) + b"".join(encode(name) + encode(value[name]) for name in value)
    if isinstance(value, list):
        return b"*%d\r\n" % len(value) + b"".join(map(encode, value))
    if isinstance(value, str):
        return b"$%d\r\n%s\r\n" % (len(value.encode()), value.encode())
    return b"_\r\n" if value is None else b",%r\r\n" % value


def enlarge(status: dict[str, Any], count: int) -> None:
    """Makes `count` members after the pattern of a real one. The last but one is down, the last joins."""
    chance = random.Random(count)
    cluster = status["cluster"]
    cluster["ring"] = [chance.sample(range(count - 1), 3) for _ in cluster["ring"]]
    cluster["members"] = members = [
        cluster["members"][1] | {"index": i, "id": f"{chance.getrandbits(160):040x}", "zone": f"rack-{i % 4}",
                                 "address": f"10.0.0.{i + 1}:7001", "state": "up",
                                 "partitions": sum(i in homes for homes in cluster["ring"])}
        for i in range(count)]
    members[-2] |= {"state": "down", "heardMs": 95000, "hints": 12345, "hintBytes": 2345678, "hintAgeMs": 94000}
    members[-1] |= {"status": "joining"}
    status["reports"] = [status["reports"][0] | {"id": member["id"], "address": member["address"]}
                         for member in members if member["state"] == "up"]
    status["reports"][-1] |= {"transfers_in": 3, "transfer_keys": 10000, "transfer_keys_done": 1000}
    status["node"] |= {"members": count, "members_up": count - 1}


class Simulated(ThreadingHTTPServer):
    """Serves inside a `with` block, at `url`. `real` is the URL of a node."""

    def __init__(self, real: str, count: int) -> None:
        OPENER.open(real + "problems").close()  # which has the node ask the members
        with OPENER.open(real) as page, OPENER.open(real + "status") as figures:
            status = decode(figures)
            enlarge(status, count)
            down = {"code": "member_down", "severity": "attention", "text": f"10.0.0.{count - 1}:7001 is down."}
            problems = {"headline": "Needs attention:", "findings": [down]}
            data = [("Content-Type", figures.headers["Content-Type"])]
            answers = {"/": (page.headers.items(), page.read()), "/status": (data, encode(status)),
                       "/problems": (data, encode(problems))}

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                headers, body = answers.get(self.path, ([("Content-Type", "text/html")], b"<h1>Log in</h1>"))
                self.send_response_only(200)
                for header in headers:
                    self.send_header(*header)
                self.end_headers()
                self.wfile.write(body)

        super().__init__((HOST, 0), Handler)
        self.url = f"http://{HOST}:{self.server_port}/"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()
