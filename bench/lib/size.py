"""Parts memory and growth: data larger than memory, many keys, many connections, siblings, tombstones."""
import subprocess
import threading
import time

from measure import alternate, load, load_command
from servers import info, settle
from speed import asker, fill, short

MB = 1 << 20
MEMTABLES = 224 * MB  # two of 112 MB: doc/internals/storage.md
MEMTABLES_MOST = 384 * MB  # while writes are faster than the merge: doc/operate/sizing.md
FIXED = 64 * MB  # what a node needs besides: doc/operate/sizing.md
VALUE_LARGE = 10000  # bytes
WARM = 5  # reads for each key until the cache has found out which ones are hot


class Sampler(threading.Thread):
    """The largest resident memory of a server while it runs."""

    def __init__(self, server):
        super().__init__(daemon=True)
        self.server, self.largest, self.ending = server, 0, threading.Event()
        self.start()

    def run(self):
        while not self.ending.wait(0.05):
            try:
                self.largest = max(self.largest, self.server.resident_bytes())
            except (OSError, AttributeError):
                pass  # between a stop and a start

    def stop(self):
        self.ending.set()
        self.join()
        return self.largest


def read_all(bench, group, keys):
    """Each key once, so that the cache has them."""
    load(bench, group.addresses(), keys=keys, read_all=True, requests=0)


def push_out(bench, group):
    """Writes other rows until what was written before is in the table, and in no memtable: behind the second merge."""
    server = group.servers[0]
    before, pushed = info(server, "store_merges"), 0
    while info(server, "store_merges") < before + 2:
        load(bench, group.addresses(), keys=MEMTABLES // 8 // VALUE_LARGE, value_bytes=VALUE_LARGE, prefix=f"push{pushed}:", fill=True,
             requests=0, clients=4)
        pushed += 1
    settle(server)


def restart(group):
    """Then the cache has nothing, not even what pushed the rest out."""
    server = group.servers[0]
    server.stop()
    server.start()
    server.wait()


def memory(bench, table):
    """Line 3: the data set is ten times cache-size, and in no memtable. Beside it the same data, all in the cache; and so few keys that the
    processor's own cache has much of them, which is not what a cache of the store is for."""
    o = bench.options
    cache = (8 if o.quick else 32) * MB
    # What a key counts for is its bytes and those of its value; in the cache it takes more than twice as much.
    keys, fitting = 10 * cache // (16 + 100), cache // 400
    table.heading("memory", f"cache-size {cache // MB} MB, {keys * 116 // MB} MB of keys and values; theirs: the same, all in the cache")
    large, whole, few = (bench.node("everysec", "--cache-size", str(size)) for size in (cache, 400 * keys, cache))
    sampler = Sampler(large.servers[0])
    counts = {large: keys, whole: keys, few: fitting}
    for group, count in counts.items():
        fill(bench, group, count)
        push_out(bench, group)
        restart(group)
        read_all(bench, group, fitting if group is large else count)
        load(bench, group.addresses(), keys=count, zipfian=True, reads=1, pipeline=16, requests=WARM * count)
    for pipeline in o.pipelines:
        def both(theirs, pipeline=pipeline):
            return alternate(o.rounds, *(asker(bench, group, keys=counts[group], zipfian=True, reads=1, pipeline=pipeline)
                                         for group in (large, theirs)))
        before, disk = info(large.servers[0], "store_cache_hits", "store_cache_misses"), large.servers[0].disk_bytes("read_bytes")
        results = both(whole)
        disk = large.servers[0].disk_bytes("read_bytes") - disk
        hits, misses = (b - a for a, b in zip(before, info(large.servers[0], "store_cache_hits", "store_cache_misses")))
        table.compare(f"zipfian GET P{pipeline}", results, 0.6, note=f"of its reads {hits / max(1, hits + misses):.2f} from the cache, {disk // MB} MB from the disk")
        table.compare(f"zipfian GET P{pipeline} p99 us", results, None, "p99_us", most=True)
        table.compare(f"zipfian GET P{pipeline} / of {short(fitting)}", both(few))
    largest = sampler.stop()
    bound = cache + MEMTABLES_MOST + FIXED
    table.add("largest resident memory (MB), and its bound", largest / MB, bound / MB, [largest / bound], 1.0, most=True,
              note=f"cache {cache // MB} + memtables {MEMTABLES_MOST // MB} + fixed {FIXED // MB}")
    table.tell("bytes of the cache for each key in it", info(few.servers[0], "store_cache_bytes") / fitting)
    bench.drop(large, whole, few)


def compare_sizes(bench, table, what, plain, grown, target, options_of):
    """SET and GET at all pipelines of two groups; ours is the one that has grown. What is wanted is closer to 1 than a few rounds tell: between two
    equal nodes a round may say 0.6 or 1.5, so there are many short ones."""
    o = bench.options
    for test in o.tests:
        for pipeline in o.pipelines:
            reads = 1 if test == "get" else 0
            results = alternate(9 * o.rounds, *(asker(bench, group, reads=reads, pipeline=pipeline, seconds=o.seconds / 3, **options_of(group))
                                                for group in (grown, plain)))
            table.compare(f"{what} {test.upper()} P{pipeline}", results, target)


def idle_connections(bench, table, plain, grown, base):
    """A server with connections that say nothing."""
    count = min(10000, bench.files - 200)
    holder = subprocess.Popen(load_command(bench, grown.addresses(), {"idle": count, "clients": 1, "rate": 1, "seconds": 3600}),
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        while info(grown.servers[0], "connected_clients") < count:
            time.sleep(0.05)
        compare_sizes(bench, table, f"{count} idle connections", plain, grown, 0.9, lambda _: {"keys": base})
    finally:
        holder.terminate()
        holder.wait()


def tombstones(bench, table, base, count, node):
    """Of keys that were deleted a while ago: as others that were written just now they would be in a memtable, which is larger then."""
    plain, grown = node(), node()
    fill(bench, grown, count, prefix="dead:")
    fill(bench, grown, count, prefix="dead:", write="del")
    for group in (plain, grown):
        push_out(bench, group)
        fill(bench, group, base)
    stones, end = 0, time.monotonic() + 20  # they are counted by a pass that takes its time
    while stones < count and time.monotonic() < end:
        time.sleep(0.2)
        stones = info(grown.servers[0], "tombstones")
    compare_sizes(bench, table, f"{stones:.0f} tombstones", plain, grown, 0.95, lambda _: {"keys": base})
    bench.drop(plain, grown)


def growth(bench, table):
    """Line 4: what must not slow the others down."""
    o = bench.options
    base, many = o.keys[0], 1000000 if o.quick else 5000000
    table.heading("growth", f"ours: the node that has grown, theirs: one with {short(base)}; everysec, cache-size 4gb")
    node = lambda: bench.node("everysec", "--cache-size", "4gb", "--maxclients", "20000")
    plain = node()
    fill(bench, plain, base)
    if "idle" in o.growth:
        grown = node()
        fill(bench, grown, base)
        idle_connections(bench, table, plain, grown, base)
        bench.drop(grown)
    if "siblings" in o.growth:
        grown = node()
        fill(bench, grown, base)
        made = load(bench, grown.addresses(), write="dynset", prefix="sib:", keys=100, fill="=100", requests=0, clients=10)
        compare_sizes(bench, table, f"{made['filled']:.0f} siblings elsewhere", plain, grown, 0.95, lambda _: {"keys": base})
        bench.drop(grown)
    if "tombstones" in o.growth:
        tombstones(bench, table, base, 100000 if o.quick else 1000000, node)
    if "keys" in o.growth:
        grown = node()
        fill(bench, grown, many)
        settle(grown.servers[0])
        read_all(bench, grown, many)
        compare_sizes(bench, table, short(many), plain, grown, 0.8, lambda group: {"keys": many if group is grown else base})
        bench.drop(grown)
    bench.drop(plain)
    if "keys" in o.growth:
        growth_of_redis(bench, table, base, many)


def growth_of_redis(bench, table, base, many):
    """What more keys cost on this machine, whose memory is slower than its cache, whatever the server."""
    plain, grown = (bench.redis("everysec") for _ in range(2))
    fill(bench, plain, base)
    fill(bench, grown, many)
    compare_sizes(bench, table, f"Redis itself, {short(many)}", plain, grown, None, lambda group: {"keys": many if group is grown else base})
    bench.drop(grown, plain)
