"""Data as applications have it, for bench/room: words from a skewed vocabulary, and identifiers that cannot be compressed."""
import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass

Command = tuple[str, ...]

rng = random.Random(1)
SYLLABLES = [a + b + c for a in "bdfghklmnprstvz" for b in "aeiou" for c in ("", "", "n", "r", "l", "s")]
WORDS = ["".join(rng.choices(SYLLABLES, k=rng.randint(2, 3))) for _ in range(20_000)]
AGENTS = [f"Mozilla/5.0 ({system}) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/{version}.0.{rng.randrange(7000)}.{rng.randrange(200)} Safari/537.36"
          for version in range(140, 100, -1) for system in ("Windows NT 10.0; Win64; x64", "Linux; Android 14", "Macintosh; Intel Mac OS X 10_15_7")]
COUNTRIES = ["US", "DE", "GB", "FR", "IN", "BR", "JP", "CA", "ES", "IT", "NL", "PL", "SE", "AU", "MX"]
EVENTS = ["page_view", "click", "scroll", "search", "add_to_cart", "login", "checkout", "logout"]
EPOCH = 1_790_000_000


def pick(choices: list[str]) -> str:
    return choices[int(len(choices) * rng.random() ** 3)]


def below(limit: int) -> int:
    return int(limit * rng.random())


def token() -> str:
    return f"{rng.getrandbits(128):032x}"


def address() -> str:
    return ".".join(map(str, rng.randbytes(4)))


def session() -> str:
    cart = ",".join(f'{{"sku":"SKU-{below(10 ** 5):05}","quantity":{1 + below(3)}}}' for _ in range(below(3)))
    return (f'{{"user_id":{below(10 ** 7)},"email":"{pick(WORDS)}.{pick(WORDS)}@{pick(WORDS[:50])}.example","csrf_token":"{token()}",'
            f'"ip":"{address()}","user_agent":"{pick(AGENTS)}","country":"{pick(COUNTRIES)}","roles":["customer"],"cart":[{cart}],'
            f'"created_at":{EPOCH + below(86400)},"last_seen":{EPOCH + below(86400)}}}')


def sessions(count: int) -> Iterator[Command]:
    """A tenth more expire at once. The others are written three times, on average."""
    yield from (("SET", f"session:{token()}", session(), "EX", "1") for _ in range(count // 10))
    keys = [f"session:{token()}" for _ in range(count - 1)] + ["session:last"]
    yield from (("SET", key, session(), "EX", "86400") for key in keys)
    yield from (("SET", keys[below(count)], session(), "EX", "86400") for _ in range(2 * count))


def written_thrice(count: int, values: list[str]) -> Iterator[Command]:
    """Keys without an expiry, written three times on average. Values repeat, but too seldom to share a block."""
    for step in range(3 * count):
        number = step if step < count else below(count)
        yield "SET", f"session:{number * 0x9e3779b97f4a7c15f39cc0605cedc835 % 2 ** 128:032x}", values[below(len(values))]


def overwrites(count: int) -> Iterator[Command]:
    return written_thrice(count, [session() for _ in range(50_000)])


def noise(count: int) -> Iterator[Command]:
    """Values that cannot be compressed. They have no minus signs, so that no reply looks like an error."""
    return written_thrice(count, [rng.randbytes(200).replace(b"-", b"+").decode("latin-1") for _ in range(50_000)])


def flags(count: int) -> Iterator[Command]:
    yield from (("SET", f"seen:{number}", str(EPOCH + below(10 ** 6))) for number in range(count))


def profiles(count: int) -> Iterator[Command]:
    for user in range(count):
        first, last = pick(WORDS), pick(WORDS)
        yield ("HSET", f"user:{user}", "name", f"{first} {last}", "email", f"{first}.{last}@{pick(WORDS[:50])}.example", "city", pick(WORDS),
               "country", pick(COUNTRIES), "plan", pick(["free", "pro", "team"]), "created_at", str(EPOCH - below(10 ** 8)),
               "last_login", str(EPOCH - below(10 ** 6)), "points", str(below(5000)))
    yield from (("HSET", f"user:{below(count)}", "last_login", str(EPOCH + below(10 ** 5))) for _ in range(count))


def followers(count: int) -> Iterator[Command]:
    """Each decade of sizes, from 10 to 100,000 members, has about as many members."""
    yield from (("SADD", f"followers:{int((count / 100) ** rng.random())}", str(below(10 ** 8))) for _ in range(count))


def rankings(count: int) -> Iterator[Command]:
    players = [f"{pick(WORDS)}{number}" for number in range(count // 10)]
    yield from (("ZADD", f"ranking:{board}", str(below(10 ** 5)), player) for player in players for board in range(10))
    yield from (("ZADD", f"ranking:{below(10)}", str(below(10 ** 6)), players[below(len(players))]) for _ in range(count // 2))


def events(count: int) -> Iterator[Command]:
    for number in range(count):
        yield ("XADD", f"events:{number % 4}", f"{EPOCH * 1000 + number}-0", "type", pick(EVENTS), "user_id", str(below(10 ** 7)),
               "url", f"/{pick(WORDS[:30])}/{pick(WORDS)}", "country", pick(COUNTRIES), "duration_ms", str(below(3000)))


def jobs(count: int) -> Iterator[Command]:
    """A hash for each job, a list of those that wait, and a trimmed stream of those that are done. A hundred are left."""
    for number in range(count + 100):
        yield "HSET", f"queue:mail:{number}", "name", "send", "data", f'{{"user_id":{below(10 ** 7)},"token":"{token()}"}}'
        yield "LPUSH", "queue:mail:wait", str(number)
        if number >= 100:
            yield "RPOP", "queue:mail:wait"
            yield "XADD", "queue:mail:events", "MAXLEN", "1000", "*", "event", "completed", "job", str(number - 100)
            yield "DEL", f"queue:mail:{number - 100}"


def counters(count: int) -> Iterator[Command]:
    yield from (("SET", f"setting:{number}", "on") for number in range(100))
    for number in range(count):
        key = f"limit:{address()}:{EPOCH + number // 5000}"
        yield "INCR", key
        yield "EXPIRE", key, "2"


@dataclass
class Workload:
    commands: Callable[[int], Iterator[Command]]
    count: int
    item: str  # of which there are `count`
    dead_share: float = 0  # so many tombstones are left for each item


WORKLOADS = {
    "sessions": Workload(sessions, 500_000, "session", 0.1),
    "flags": Workload(flags, 1_000_000, "short string"),
    "profiles": Workload(profiles, 400_000, "hash of 8 fields"),
    "followers": Workload(followers, 1_000_000, "member"),
    "rankings": Workload(rankings, 500_000, "member"),
    "events": Workload(events, 500_000, "entry"),
    "jobs": Workload(jobs, 200_000, "finished job", 1),
    "counters": Workload(counters, 500_000, "expired counter", 1),
    "overwrites": Workload(overwrites, 3_000_000, "session"),
    "noise": Workload(noise, 3_000_000, "random value"),
}


def note_raw(raw: dict[Command, int], command: Command) -> None:
    """Notes the read that finds what `command` stores, and its raw bytes: keys and values, with 8 for a score and 16 for the id of an entry.
    Of several writes the first one counts."""
    name, key = command[:2]
    if name == "SET" and command[3:] != ("EX", "1"):
        raw.setdefault(("GET", key), len(key) + len(command[2]))
    elif name == "HSET":
        raw.setdefault(("HGETALL", key), sum(map(len, command[1:])))
    elif name == "SADD":
        raw.setdefault(("SISMEMBER", key, command[2]), len(command[2]))
    elif name == "ZADD":
        raw.setdefault(("ZSCORE", key, command[3]), 8 + len(command[3]))
    elif name == "XADD":
        raw.setdefault(("XRANGE", key, command[2], command[2]), 16 + sum(map(len, command[3:])))
