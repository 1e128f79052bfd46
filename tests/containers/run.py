#!/usr/bin/python3
"""Tests contrib/compose, contrib/helm and contrib/kubernetes. Needs root, and what scripts/deps --containers installs.

usage: tests/containers/run.py BUILD [PATTERN]

BUILD is the folder of a build. PATTERN chooses tests by a part of their name. All runs in namespaces of its own,
without a route to any other network, and ends with this process. The last line is "N passed, N failed".
"""
import os
import subprocess
import sys
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
UNSHARE = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]


def main() -> int:
    if len(sys.argv) not in (2, 3) or not os.access(f"{sys.argv[1]}/src/redynamo-server", os.X_OK):
        print(__doc__, file=sys.stderr)
        return 2
    if "RD_PROGRAMS" not in os.environ:
        programs = str(Path(sys.argv[1]).resolve() / "src")
        return subprocess.call([*UNSHARE, sys.executable, "-B", *sys.argv], env=os.environ | {"RD_PROGRAMS": programs})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)  # ip-netns(8) keeps its names there
    loader = unittest.TestLoader()
    loader.testNamePatterns = [f"*{pattern}*" for pattern in sys.argv[2:]] or None
    result = unittest.TextTestRunner(sys.stdout, verbosity=2).run(loader.discover(str(HERE)))
    failed = len(result.failures) + len(result.errors)
    print(f"{max(result.testsRun - failed - len(result.skipped), 0)} passed, {failed} failed")
    return 0 if result.wasSuccessful() and result.testsRun > 0 else 1


if __name__ == "__main__":
    sys.exit(main())
