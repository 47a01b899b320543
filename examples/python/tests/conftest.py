import textwrap

import pytest

pytest_plugins = ["pytester"]
collect_ignore = ["project"]


@pytest.fixture
def save(tmp_path):
    """save({"src/app.py": text}) writes files, and returns their folder."""

    def write(files):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(textwrap.dedent(text), "utf-8")
        return tmp_path

    return write
