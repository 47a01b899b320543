"""The probe of cases.py in Python. It does not import the package."""

import atexit
import os
import subprocess
import threading

from client import greet, probe

probe("start")
atexit.register(probe, "exit")


def test_with_an_engine(lambda_engine):
    lambda_engine.queue("of-engine")
    probe("test")
    lambda_engine.function("probe", lambda _event, _context: probe("handler"), timeout=900).invoke()
    thread = threading.Thread(target=probe, args=["thread"])
    thread.start()
    thread.join()
    subprocess.run([*os.environ["CLIENT"].split(), "child"], check=True)
    probe("profile")


def test_without_one():
    probe("after")
    greet()
