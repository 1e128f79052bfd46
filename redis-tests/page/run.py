#!/usr/bin/python3
"""Tests metrics-port with the programs that use it. scripts/deps --page installs them.

usage: redis-tests/page/run.py SERVER [PATTERN]

PATTERN chooses tests by a part of their name. The last line is "N passed, N failed".
"""
import os
import sys
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent


def main() -> int:
    if len(sys.argv) not in (2, 3) or not os.access(sys.argv[1], os.X_OK):
        print(__doc__, file=sys.stderr)
        return 2
    sys.dont_write_bytecode = True
    sys.path.append(str(HERE.parent / "apps"))  # for nodes.py
    os.environ["RD_SERVER"] = str(Path(sys.argv[1]).resolve())
    loader = unittest.TestLoader()
    loader.testNamePatterns = [f"*{pattern}*" for pattern in sys.argv[2:]] or None
    result = unittest.TextTestRunner(sys.stdout, verbosity=2).run(loader.discover(str(HERE)))
    failed = len(result.failures) + len(result.errors)
    print(f"{max(result.testsRun - failed, 0)} passed, {failed} failed")
    return 0 if result.wasSuccessful() and result.testsRun > 0 else 1


if __name__ == "__main__":
    sys.exit(main())
