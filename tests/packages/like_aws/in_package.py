"""Runs in the folder that check.py has prepared, with the Python package: reads jobs.json and writes results.json."""
import json
import os
import sys

from lambdainvoke import Engine, Error

sys.path.insert(0, os.getcwd())
import handlers  # noqa: E402


def response(name):
    with Engine() as engine:
        call = engine.function(name, getattr(handlers, name), memory=512).call({"n": 1})
    return {"hex": call.payload.hex()} if isinstance(call.payload, bytes) else call.error or call.payload


def first_event(job):
    seen = []
    with Engine() as engine:
        function = engine.function("record", lambda event, context: seen.append(event) or event)
        try:
            if job["kind"] == "sqs":
                queue = engine.queue("orders")
                function.on_queue(queue)
                queue.send(job["occurrence"])
            else:
                function.on(job["kind"], **job["options"])
                if job["occurrence"] is not None:
                    engine.occur(job["kind"], **job["occurrence"])
        except Error:
            return None
        engine.advance(hours=25 if job["occurrence"] is None else 1)
    return seen[0] if seen else None


with open("jobs.json") as file:
    jobs = json.load(file)
with open("results.json", "w") as file:
    json.dump({"responses": [response(name) for name in jobs["handlers"]], "events": [first_event(job) for job in jobs["events"]]}, file)
