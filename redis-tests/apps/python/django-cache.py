"""Django with django-redis: the cache, a lock, and sessions."""
import django
from django.conf import settings
from scenario import UNIQUE, URL, run

settings.configure(
    CACHES={"default": {
        "BACKEND": "django_redis.cache.RedisCache", "LOCATION": URL, "KEY_PREFIX": UNIQUE,
        "OPTIONS": {"CLIENT_CLASS": "django_redis.client.DefaultClient"},
    }},
    SESSION_ENGINE="django.contrib.sessions.backends.cache",
    SECRET_KEY="a secret",
)
django.setup()


def scenario() -> None:
    from django.contrib.sessions.backends.cache import SessionStore
    from django.core.cache import cache

    cache.set("page", {"title": "Home"}, timeout=60)
    assert cache.get("page") == {"title": "Home"}
    assert 0 < cache.ttl("page") <= 60
    assert cache.add("page", "other") is False
    cache.set("hits", 1)
    assert cache.incr("hits", 2) == 3
    cache.set_many({"a": 1, "b": 2})
    assert cache.get_many(["a", "b", "c"]) == {"a": 1, "b": 2}
    assert cache.delete_pattern("[ab]") == 2
    assert cache.get_or_set("a", lambda: "new") == "new"
    with cache.lock("report", timeout=5):
        assert cache.lock("report", timeout=5).acquire(blocking=False) is False

    session = SessionStore()
    session["user"] = "ann"
    session.save()
    assert SessionStore(session.session_key)["user"] == "ann"
    session.flush()
    assert "user" not in SessionStore(session.session_key)


run(scenario)
