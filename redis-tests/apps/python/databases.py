"""Numbered databases, as Laravel (1 for its cache), Rails (1 for Action Cable) and django-redis (1) have them in their defaults."""
from redis import Redis
from scenario import HOST, PORT, UNIQUE, run


def scenario() -> None:
    zero, one = Redis(HOST, PORT, db=0), Redis(HOST, PORT, db=1)
    zero.set(UNIQUE, "of the queue", ex=60)
    one.set(UNIQUE, "of the cache", ex=60)
    assert zero.get(UNIQUE) == b"of the queue"
    assert one.delete(UNIQUE) == 1
    assert zero.exists(UNIQUE) == 1


run(scenario)
