"""The kinds of data that parts disk and beyond store."""
from typing import NamedTuple

from kinds import ELEMENTS, KINDS, NUMBER, VALUE, filling

Options = dict[str, object]
KEY_BYTES = 16  # as bench/load makes them
SHORT_BYTES, LONG_BYTES = 200, 10_000


class Shape(NamedTuple):
    """One kind of data: the bytes of a key, and the options of bench/load that fill, read and write it."""
    key_bytes: int
    fills: Options
    tests: dict[str, Options]


def strings(value_bytes: int, values: str) -> Shape:
    size: Options = {"value_bytes": value_bytes, "values": values}
    return Shape(KEY_BYTES + value_bytes, size, {"GET": {**size, "reads": 1}, "SET": size})


def with_random_values(command: str) -> Options:
    return {"command": command.replace(VALUE, "__value__"), "value_bytes": len(VALUE), "elements": ELEMENTS}


def hashes() -> Shape:
    kind = KINDS["hash"]
    return Shape(KEY_BYTES + ELEMENTS * (len(NUMBER) + len(VALUE)), with_random_values(filling(kind)),
                 {name.upper(): with_random_values(kind.commands[name]) for name in ("hget", "hset")})


SHAPES = {"short": strings(SHORT_BYTES, "random"), "long": strings(LONG_BYTES, "random"), "hashes": hashes(),
          "short_json": strings(SHORT_BYTES, "json"), "long_json": strings(LONG_BYTES, "json")}


def key_count(shape: Shape, short_keys: int) -> int:
    """So many keys of that shape have as many bytes as `short_keys` short strings."""
    return short_keys * (KEY_BYTES + SHORT_BYTES) // shape.key_bytes
