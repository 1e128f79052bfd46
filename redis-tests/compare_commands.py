#!/usr/bin/python3
"""Compares what Redynamo has, and what it lists as missing, with COMMAND DOCS of other servers.

usage: compare_commands.py

They are the installed redis-server, or those that REDIS_SERVER and VALKEY_SERVER name. Each of their commands and options must
exist here, or stand in the list at the end of doc/reference/commands.md; the error of a missing command must point to that list.
With both variables set, the list must also name nothing that neither server has. Exits 77 (skipped) without redis-py or a server.
"""
import contextlib
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

# redis-py would prefer hiredis, whose older releases cannot read a reply as deep as that of COMMAND DOCS.
sys.modules["hiredis"] = None  # type: ignore[assignment]
try:
    import redis
except ImportError:
    print("skipped: redis-py is not installed (Debian's python3-redis)")
    sys.exit(77)

PAGE = "doc/reference/commands.md"
HEADING = "## Commands of Redis and Valkey that are not here"
START_SECONDS = 60

Options = dict[str, set[str]]  # by the name of a command, such as "CLIENT KILL"


def reserve_port(stack: contextlib.ExitStack) -> str:
    """A server can listen on it, and the system gives it to nobody else until the stack is closed."""
    holder = stack.enter_context(socket.socket())
    holder.bind(("127.0.0.1", 0))
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    return str(holder.getsockname()[1])


@contextlib.contextmanager
def running(program: str, is_redynamo: bool = False) -> Iterator[Any]:
    """A connection to a new server, which gives replies as they come."""
    with contextlib.ExitStack() as stack:
        port = reserve_port(stack)
        words = [program, "--port", port, "--bind", "127.0.0.1", "--dir", stack.enter_context(tempfile.TemporaryDirectory())]
        words += ["--cluster-port", reserve_port(stack)] if is_redynamo else ["--save", ""]
        server = stack.enter_context(subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        stack.callback(server.kill)
        client = redis.Redis(host="127.0.0.1", port=int(port), decode_responses=True)
        client.response_callbacks.clear()
        deadline = time.monotonic() + START_SECONDS
        while True:
            try:
                client.ping()
                break
            except redis.ConnectionError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.02)
        yield client


def as_map(pairs: list[Any]) -> dict[str, Any]:
    return dict(zip(pairs[::2], pairs[1::2], strict=True))


def tokens_of(described: dict[str, Any]) -> set[str]:
    tokens = {described["token"].upper()} if described.get("token") else set()
    for argument in described.get("arguments", []):
        tokens |= tokens_of(as_map(argument))
    return tokens


def options_of(docs: list[Any]) -> Options:
    options: Options = {}
    for name, pairs in as_map(docs).items():
        described = as_map(pairs)
        options[name.upper().replace("|", " ")] = tokens_of(described)
        options.update(options_of(described.get("subcommands", [])))
    return options


def listed_as_missing() -> set[str]:
    """Commands, and options behind the name of their command: the indented lines of the list."""
    with open(os.path.join(os.environ.get("TOP_SRCDIR", "."), PAGE), encoding="utf-8") as file:
        lines = file.read().split(HEADING)[1].splitlines()
    return {name for line in lines if line.startswith("  `") for name in re.findall("`([^`]+)`", line)}


def points_to_list(client: Any, name: str) -> bool:
    try:
        client.execute_command(*name.split())
    except redis.ResponseError as error:
        return PAGE in str(error)
    return False


def missing_here(client: Any, theirs: Options) -> tuple[set[str], set[str]]:
    """Commands, and options of the other commands."""
    ours = options_of(client.execute_command("COMMAND", "DOCS"))
    options = {f"{name} ... {token}" for name in theirs.keys() & ours.keys() for token in theirs[name] - ours[name]}
    return theirs.keys() - ours.keys(), options


def main() -> int:
    named = [os.environ.get("REDIS_SERVER"), os.environ.get("VALKEY_SERVER")]
    programs = [program for program in (named[0] or shutil.which("redis-server"), named[1]) if program]
    if not programs:
        print("skipped: there is no redis-server to compare with")
        return 77
    theirs: Options = {}
    for program in programs:
        with running(program) as client:
            for name, tokens in options_of(client.execute_command("COMMAND", "DOCS")).items():
                theirs.setdefault(name, set()).update(tokens)
    listed = listed_as_missing()
    with running(os.path.join(os.environ.get("TOP_BUILDDIR", "."), "src/redynamo-server"), is_redynamo=True) as client:
        commands, options = missing_here(client, theirs)
        wrong = [f"the error of {name} does not point to {PAGE}" for name in commands if not points_to_list(client, name)]
    wrong += [f"{name} is missing, and not listed in {PAGE}" for name in (commands | options) - listed]
    if all(named):  # these servers have no modules, whose commands have a dot
        wrong += [f"{name} is listed, but is not missing" for name in listed - commands - options if "." not in name.split()[0]]
    print(*sorted(wrong), sep="\n")
    print(f"{len(theirs)} commands compared; {len(commands)} of them and {len(options)} options are missing")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
