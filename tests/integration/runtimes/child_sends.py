"""The sends of child_sends.c succeed in the server, and are refused in a child process. Its synchronous call works in both."""
import base64
import json
import sys
import urllib.request

from serve import serve


def send(*options):
    with serve("--handlers", sys.argv[1], *options, clock="real", handlers=False) as host:
        url = f"http://127.0.0.1:{host.port}/2015-03-31/functions/send/invocations"
        with urllib.request.urlopen(urllib.request.Request(url, b"{}", {"X-Amz-Log-Type": "Tail"}), timeout=120) as response:
            statuses, log = json.load(response), base64.b64decode(response.headers["X-Amz-Log-Result"]).decode()
        with urllib.request.urlopen(url.replace("send", "flow:%24LATEST"), b"{}", timeout=120) as response:
            assert json.load(response) is None  # a durable function needs the child's queue
    assert statuses.pop("call", None) == "LI_OK", (statuses, log)
    return statuses.pop("reason"), statuses, log


_, statuses, _ = send()
assert set(statuses.values()) == {"LI_OK"}, statuses
reason, statuses, log = send("--handlers-in-processes")
assert set(statuses.values()) == {"LI_E_NOTSUP"}, statuses
assert "--handlers-in-processes" in reason, reason
assert "cannot send a message" in log and "cannot send a record" in log, log  # these calls have no li_error
print(f"{len(statuses)} kinds of send are refused")
