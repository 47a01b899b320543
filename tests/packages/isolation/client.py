"""client.py PLACE - prints the line of cases.py for a new client of boto3. The probes of all languages run it as their child."""

from __future__ import annotations

import sys
import urllib.request

import boto3


def probe(place: str) -> None:
    key = "none"
    try:
        session = boto3.Session(profile_name="work" if place == "profile" else None)
        key = session.get_credentials().access_key
        result = f"ok {session.client('sqs', region_name='us-east-1').list_queues().get('QueueUrls')}"
    except Exception as error:  # noqa: BLE001
        result = str(error)
    print(f"\nprobe {place} {key} {result}".replace("\n", " "), file=sys.__stdout__, flush=True)


def greet() -> None:
    with urllib.request.urlopen("https://other.example/") as response:
        print(response.read().decode())


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        greet() if argument == "greet" else probe(argument)
