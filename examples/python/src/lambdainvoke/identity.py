"""Chooses the region and the account of an engine whose first use is load(). engine.py calls this module."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, NamedTuple

from . import moto, surroundings
from ._lambdainvoke import ffi, lib
from .bridge import check_project
from .move import Move
from .native import Writer, check, new_sized, new_struct, text_of

if TYPE_CHECKING:
    from .core import Core

__tracebackhide__ = True


class _Named(NamedTuple):
    """Each member is "" if the project does not name it."""

    region: str  # of samconfig or the Serverless Framework
    cdk_region: str
    cdk_account: str


def _read(path: str) -> _Named:
    options = new_struct("li_project_options", flags=lib.LI_PROJECT_CONFIG_ONLY)
    project, writer, detail = ffi.new("li_project **"), Writer(), new_sized("li_error")
    status = lib.li_project_read(os.fsencode(path), options, project, detail)
    handle = ffi.gc(project[0], lib.li_project_free)
    if status and handle:
        check(lib.li_project_describe(handle, ffi.NULL, writer.handle))
    check_project(status, detail, writer.parse())
    getters = lib.li_project_get_region, lib.li_project_get_cdk_region, lib.li_project_get_cdk_account
    return _Named(*(text_of(get(handle)) for get in getters))


def _has_own_setup(core: Core) -> bool:
    """Whether the test has chosen a region or an account, or has data that may depend on the defaults."""
    has_variable = any(name.startswith(("MOTO_ACCOUNT_ID", "AWS_ENDPOINT_URL")) for name in os.environ)
    return bool(core.chosen_region) or has_variable or moto.is_used()


def _move(core: Core, named: _Named) -> None:
    old_region, old_account = moto.DEFAULT_REGION, core.default_account
    region, account = named.cdk_region or old_region, named.cdk_account or old_account
    if (region, account) == (old_region, old_account):
        return
    core.chosen_region, core.chosen_account = region, account
    core.move = Move(old_region, old_account, region, account)
    moto.redirect(old_region, region, core.cleanups)
    if named.cdk_account:
        surroundings.set_variable("MOTO_ACCOUNT_ID", account, core.cleanups)
        moto.redirect(moto.DEFAULT_ACCOUNT, account, core.cleanups)
    core.history.pin_note(
        f"The engine has moved to the region {region} and the account {account} for the CDK stacks. To keep the defaults, "
        f'use @pytest.mark.lambda_engine(region="{old_region}") or Engine(region="{old_region}").',
        core.cleanups,
    )


def adopt(core: Core, path: str) -> None:
    """A difference that remains is no warning, because a test may assert that there are none."""
    named = _read(path)
    if not core.handle:
        core.chosen_region = core.chosen_region or os.environ.get("AWS_DEFAULT_REGION") or named.region
        if not _has_own_setup(core):
            _move(core, named)
    for option, wanted, actual in (
        ("region", named.cdk_region, core.region),
        ("account", named.cdk_account, core.account),
    ):
        if wanted and wanted != actual:
            core.history.notes.append(
                f"The CDK stacks are for the {option} {wanted}, but the engine has {actual}. "
                f'To change that, give the engine {option}="{wanted}".'
            )
    for name in ("AWS_DEFAULT_REGION", "AWS_REGION"):  # for the test's own clients
        surroundings.set_variable(name, core.move.old_region if core.move else core.region, core.cleanups)
