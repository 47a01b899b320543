"""Starts a Python function: `python bootstrap.py [--replay]`, with the handler in _HANDLER.

Python compiles this file for each process, so the work is in modules, whose bytecode is cached (see command_python.c)."""
import sys


def remove_cached_bytecode() -> None:
    import contextlib
    import pathlib

    for path in pathlib.Path(__file__).with_name("__pycache__").glob("*.pyc"):
        with contextlib.suppress(OSError):
            path.unlink()


if __name__ == "__main__":
    is_cache_off, sys.dont_write_bytecode = sys.dont_write_bytecode, False    # that setting is for the function's modules
    try:
        import _lambdainvoke_start
    except (EOFError, ImportError, TypeError, ValueError):    # a damaged file in the cache, as a full disk leaves it
        remove_cached_bytecode()
        prefix, sys.pycache_prefix = sys.pycache_prefix, "/dev/null"    # the cache may be read-only
        import _lambdainvoke_start
        sys.pycache_prefix = prefix
    sys.dont_write_bytecode = is_cache_off
    _lambdainvoke_start.main()
