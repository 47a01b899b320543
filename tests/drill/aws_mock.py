"""One cell's mock of AWS. It serves the services of mock_aws.py without checking signatures, and can fail each request."""
from __future__ import annotations

import collections
import functools
import json
import sys
import time
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from mock_aws_services import Fault, Services
from proxy import HOST, spawn

REGION = "us-east-1"
ACCOUNT = "000000000000"


def arn(service: str, resource: str) -> str:
    return f"arn:aws:{service}:{REGION}:{ACCOUNT}:{resource}"


class DrillServices(Services):
    lost_shard = ""
    max_receives = 10      # the mock only reports it

    @functools.cached_property
    def receives(self) -> collections.Counter[str]:
        return collections.Counter()

    def sqs_GetQueueUrl(self, _region: str, request: dict) -> dict:
        return {"QueueUrl": f"http://{HOST}/{ACCOUNT}/{request['QueueName']}"}

    def sqs_GetQueueAttributes(self, region: str, request: dict) -> dict:
        response = super().sqs_GetQueueAttributes(region, request)
        response["Attributes"]["RedrivePolicy"] = f'{{"maxReceiveCount":{self.max_receives}}}'
        return response

    def sqs_SendMessage(self, region: str, request: dict) -> dict:
        super().sqs_SendMessage(region, request)
        return {"MessageId": str(next(self.ids))}

    def sqs_ChangeMessageVisibilityBatch(self, _region: str, request: dict) -> dict:
        with self.changed:
            for entry in request["Entries"]:
                if message := self.in_flight.get(entry["ReceiptHandle"]):
                    self.in_flight[entry["ReceiptHandle"]] = (*message[:2], time.time() + entry["VisibilityTimeout"])
        return {"Successful": [{"Id": entry["Id"]} for entry in request["Entries"]]}

    def sqs_ReceiveMessage(self, region: str, request: dict) -> dict:
        end = time.monotonic() + request.get("WaitTimeSeconds", 0)
        while True:
            response = super().sqs_ReceiveMessage(region, request)
            for message in response["Messages"]:
                self.receives[message["Body"]] += 1
                message["Attributes"] = {"ApproximateReceiveCount": str(self.receives[message["Body"]])}
            if response["Messages"] or time.monotonic() >= end:
                return response

    def s3_PutObject(self, _region: str, request: dict) -> str:
        self.delivered.append(request["Body"])
        return ""

    def records(self, request: dict, write: object) -> dict:
        if self.lost_shard in request["ShardIterator"].split():
            raise Fault(500, "InternalFailure", "The shard is unavailable.")
        return super().records(request, write)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def log_message(self, *_: object) -> None:
        pass

    def call(self, body: str) -> dict | str:
        if self.server.fault:
            raise Fault(*self.server.fault)
        service = self.headers["Authorization"].split("/")[3]
        if "X-Amz-Target" in self.headers:
            operation, request = self.headers["X-Amz-Target"].split(".")[-1], json.loads(body)
        elif service == "s3":
            operation, request = "PutObject", {"Body": body}
        else:
            request = dict(urllib.parse.parse_qsl(body))
            operation = request["Action"]
        return getattr(self.server.services, f"{service}_{operation}")(REGION, request)

    def do_POST(self) -> None:
        length = int(self.headers.get("Content-Length") or -1)
        body = self.rfile.read(length)
        if len(body) != length:
            raise ConnectionError("an incident has cut off the request")
        status = 200
        try:
            response = self.call(body.decode())
        except Fault as fault:
            status = fault.status
            response = f"<Error><Code>{fault.code}</Code><Message>{fault.message}</Message></Error>"
            if "X-Amz-Target" in self.headers:
                response = {"__type": fault.code, "message": fault.message}
        data = (response if isinstance(response, str) else json.dumps(response)).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    do_PUT = do_POST


class AwsMock(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self) -> None:
        super().__init__((HOST, 0), Handler)
        self.services = DrillServices()
        self.fault: tuple[int, str, str] | None = None      # the status, code and message of each response
        spawn(self.serve_forever)

    def handle_error(self, *_: object) -> None:
        """Incidents break connections. Any other error is the mock's own, and fails the cell."""
        error = sys.exc_info()[1]
        if not isinstance(error, OSError):
            raise error
