"""Behaviour that the package has to provide itself on Windows: time zones, UTC as a function's local time, and paths beyond ASCII."""

import json
import sys
import zoneinfo
from datetime import datetime, timezone

import pytest

from lambdainvoke import Engine, Error

HEAD = "Transform: AWS::Serverless-2016-10-31\nResources:\n  Report: "
NOW = "from datetime import datetime\nhandler = lambda event, context: f'{datetime.now():%m-%d %H:%M}'\n"


def project(zone, folder="."):
    event = {
        "Type": "ScheduleV2",
        "Properties": {"ScheduleExpression": "cron(0 9 * * ? *)", "ScheduleExpressionTimezone": zone},
    }
    properties = {"Runtime": "python3.13", "Handler": "app.handler", "CodeUri": "größe", "Events": {"Daily": event}}
    template = HEAD + json.dumps({"Type": "AWS::Serverless::Function", "Properties": properties}, ensure_ascii=False)
    return {f"{folder}/template.yaml": template, f"{folder}/größe/app.py": NOW}


def times_of_runs(path):
    with Engine(start=datetime(2026, 3, 28, tzinfo=timezone.utc)) as engine:
        app = engine.load(path)
        engine.advance(hours=47)
        return [run.result for run in app["Report"].runs]


def test_a_schedule_follows_its_time_zone_and_the_handler_sees_utc(save):
    assert times_of_runs(save(project("Europe/Berlin"))) == ["03-28 08:00", "03-29 07:00"]


def test_a_path_may_have_any_characters(save):
    assert times_of_runs(save(project("UTC", "日本 語")) / "日本 語" / "template.yaml") == [
        "03-28 09:00",
        "03-29 09:00",
    ]


def test_an_unknown_time_zone_is_refused(save):
    with pytest.raises(Error, match="Mars/Olympus"):
        times_of_runs(save(project("Mars/Olympus")))


@pytest.mark.skipif(sys.platform == "win32", reason="on Windows every zone comes from tzdata")
def test_without_system_files_the_zones_come_from_the_package_tzdata(save, monkeypatch):
    folder = save({**project("Only/Packaged"), "site/tzdata/__init__.py": "", "site/tzdata/zoneinfo/Only/Packaged": ""})
    tokyo = next(path for path in (folder / system / "Asia/Tokyo" for system in zoneinfo.TZPATH) if path.exists())
    (folder / "site/tzdata/zoneinfo/Only/Packaged").write_bytes(tokyo.read_bytes())
    monkeypatch.syspath_prepend(folder / "site")
    monkeypatch.delitem(sys.modules, "tzdata", raising=False)
    assert times_of_runs(folder)[-1] == "03-29 00:00"
