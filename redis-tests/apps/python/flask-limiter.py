"""Flask-Limiter: a fixed window and a moving one refuse the third request."""
import time

from flask import Flask
from flask_limiter import Limiter
from flask_limiter.util import get_remote_address
from scenario import UNIQUE, URL, run


def statuses(strategy: str) -> list[int]:
    app = Flask("scenario")
    limiter = Limiter(get_remote_address, app=app, storage_uri=URL, strategy=strategy, key_prefix=f"{UNIQUE}-{strategy}")

    @app.route("/")
    @limiter.limit("2 per 2 seconds")
    def hello() -> str:
        return "hello"

    client = app.test_client()
    time.sleep(2 - time.time() % 2)  # a fixed window begins
    codes = [client.get("/").status_code for _ in range(3)]
    time.sleep(2.1)
    return codes + [client.get("/").status_code]


def scenario() -> None:
    assert statuses("fixed-window") == [200, 200, 429, 200]
    assert statuses("moving-window") == [200, 200, 429, 200]


run(scenario)
