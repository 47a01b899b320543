"""A function with mounts cannot write to its code, so a file that changes while it runs is a save."""
import os
from concurrent.futures import ThreadPoolExecutor

from develop.builds import function, project, template, wait_for_result
from harness import wait_until
from serve import skip

CODE = """import os, time
RATE = open("rate.txt").read()
def handler(event, context):
    if "gate" in event:
        open(event["gate"], "w").close()
        while os.path.exists(event["gate"]):
            time.sleep(0.01)
    return RATE
"""


def main() -> None:
    with project({"template.yaml": template(F=function("src")), "src/app.py": CODE, "src/rate.txt": "1"}) as p, ThreadPoolExecutor() as threads:
        if "Functions have their code read-only" not in p.process.read_log():
            skip("bubblewrap does not work here")
        gate = p.path("gate")
        running = threads.submit(p.host.invoke, "F", {"gate": gate})
        wait_until("the invocation", lambda: os.path.exists(gate))
        try:
            p.save("src/rate.txt", "2")
            wait_for_result(p, "F", "2")
        finally:
            os.remove(gate)
        assert running.result()[2] == b'"1"'


main()
