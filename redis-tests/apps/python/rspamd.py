"""rspamd learns spam and ham with its Bayes classifier, and then recognizes new mails of both kinds."""
import random
import socket
import subprocess
import tempfile
import time
from pathlib import Path

from scenario import DATABASE, HOST, PORT, UNIQUE, run

MAILS = 10  # of each kind
WORDS = {
    "spam": "cheap pills winner lottery prize casino bonus offer discount urgent million credit",
    "ham": "meeting agenda review patch release schedule report budget minutes draft invoice lunch",
}
# The package's own classifier, and no module that asks other hosts.
CONFIGURATION = """
options {{ filters = ""; tempdir = "{folder}"; hs_cache_dir = "{folder}"; disable_hyperscan = true;
           url_tld = "{folder}/suffixes"; dns {{ nameserver = ["127.0.0.1:{dns_port}"]; }} }}
logging {{ type = "file"; filename = "{folder}/log"; }}
actions {{ reject = 15; }}
redis {{ servers = "{server}"; timeout = 10s; {database} }}
worker "controller" {{ bind_socket = "{folder}/socket"; }}
.include "$CONFDIR/statistic.conf"
"""


def make_mail(kind: str, number: int) -> str:
    """Its words are those of this run alone, so that earlier runs have taught nothing about them."""
    suffix = "".join(random.Random(UNIQUE).choices("bcdfgkmpqvwxz", k=5))
    words = random.Random(number).choices(WORDS[kind].split(), k=80)
    return (f"From: ann@example.org\nTo: bob@example.org\nMessage-ID: <{kind}{number}@{UNIQUE}>\n"
            f"Subject: {words[0]}\nContent-Type: text/plain\n\n{' '.join(word + suffix for word in words)}\n")


def ask(folder: Path, command: str, mail: str = "") -> str:
    return subprocess.run(["rspamc", "-h", folder / "socket", "-t", "20", command], input=mail, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False).stdout


def learn_and_check(folder: Path) -> None:
    for kind in WORDS:
        for number in range(MAILS):
            said = ask(folder, f"learn_{kind}", make_mail(kind, number))
            is_known = number > 0 and "learn conditions denied" in said  # it is sure of this one already
            assert "success = true" in said or is_known, said
    for kind in WORDS:
        said = ask(folder, "symbols", make_mail(kind, MAILS))
        assert f"BAYES_{kind.upper()}" in said, f"{kind} was not recognized: {said}"


def scenario() -> None:
    with tempfile.TemporaryDirectory() as name, socket.socket(type=socket.SOCK_DGRAM) as dns:
        folder = Path(name)
        dns.bind(("127.0.0.1", 0))
        (folder / "suffixes").write_text("org\n")
        (folder / "local.d").mkdir()
        (folder / "local.d/classifier-bayes.conf").write_text(f"min_learns = {MAILS // 2};\n")
        (folder / "conf").write_text(CONFIGURATION.format(
            folder=folder, dns_port=dns.getsockname()[1], server=f"{HOST}:{PORT}",
            database=f'db = "{DATABASE}";' if DATABASE != 0 else ""))
        folders = [f"--var={variable}={folder}" for variable in ("LOCAL_CONFDIR", "DBDIR", "RUNDIR")]
        command = ["timeout", "35", "rspamd", "--no-fork", "--insecure", "-c", f"{folder}/conf", *folders]
        with subprocess.Popen(command) as rspamd:
            try:
                while not (folder / "socket").exists():
                    assert rspamd.poll() is None, "rspamd did not start"
                    time.sleep(0.1)
                learn_and_check(folder)
            finally:
                rspamd.terminate()


run(scenario)
