"""The applications have the rights of the user `app` that `redynamo-tools setup` makes.

Those go to the user `default`, so that no scenario needs a login.
"""
import functools
import os
import subprocess
import tempfile
from pathlib import Path

OPERATOR = "operator"  # may do everything; this is its password too


@functools.cache
def app_rules(server: Path) -> str:
    """What follows the password in the line that setup writes."""
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "redynamo.conf"
        file.write_text(f'dir "{folder}"\n')
        subprocess.run([server.with_name("redynamo-tools"), "setup", "--nodes", "127.0.0.1"], check=True,
                       capture_output=True, env=os.environ | {"REDYNAMO_CONFIG": str(file)})
        [line] = [line for line in file.read_text().splitlines() if line.startswith("user app on >")]
    return line.split(maxsplit=4)[4]


def user_lines(server: Path) -> str:
    """For a node's configuration."""
    return f"user default on nopass {app_rules(server)}\nuser {OPERATOR} on >{OPERATOR} ~* &* +@all\n"
