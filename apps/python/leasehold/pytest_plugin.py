# SPDX-License-Identifier: Apache-2.0
"""Gives each test a store of its own: `pytest -p leasehold.pytest_plugin`."""

import atexit
import sys
import tempfile
from contextlib import ExitStack
from typing import Any, Iterator

import pytest

from ._holding.client import SINGLE_MOUNT, sqlite_url
from ._testing.redirect import Redirect
from .testing import Store, variables

# A module may open a store when it is imported, and a thread may outlive its
# test. They must not reach the real store either.
between_tests = ExitStack()
folder = between_tests.enter_context(tempfile.TemporaryDirectory())
url = f"{sqlite_url(folder)}/leases.db?{SINGLE_MOUNT}"
between_tests.enter_context(Redirect(url))
atexit.register(between_tests.close)


@pytest.fixture(autouse=True, scope="session")
def _leasehold_environment() -> Iterator[None]:
    """Points child processes to the test store. Django's settings have read
    the real URL by now."""
    with variables(STORE=url, SOCKET=None):
        yield


@pytest.fixture
def lease_store_url() -> str | None:
    """Override this fixture to test on a server. It must return the URL of a
    store without leases."""
    return None


@pytest.fixture(autouse=True)
def lease_store(request: Any, lease_store_url: str | None) -> Iterator[Store]:
    """The `leasehold.testing.Store` that this test uses."""
    connection = None
    if "django_lease_store" in request.fixturenames:
        request.getfixturevalue("transactional_db")
        connection = sys.modules["django.db"].connection
    with Store(django=connection, url=lease_store_url) as store:
        yield store


@pytest.fixture
def django_lease_store(lease_store: Store, transactional_db: None) -> Store:
    """Like `lease_store`, but in Django's test database, which `checkpoint_in`
    needs."""
    return lease_store
