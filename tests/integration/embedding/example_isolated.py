"""Each bad job of examples/isolated fails with its cause, the good ones do not, and SIGTERM ends the service."""
import os
import re
import tempfile

from harness import ServerProcess

with tempfile.TemporaryDirectory() as folder:
    payloads = ['"crash"', '"hang"', '"leak"', *['"good"'] * 20]
    with ServerProcess([os.environ["ISOLATED"], "jobs.db", *payloads], cwd=folder) as service:
        service.wait_for_log("Runtime.ExitError: .*signal: aborted; last output: the image has no width")
        service.wait_for_log("Runtime.OutOfMemory")
        service.wait_for_log("Sandbox.Timedout")
        service.stop_and_check()
        failed = set(re.findall(r"risky (\S+): invocation failed", service.read_log()))
        assert len(failed) == 3, service.read_log()
