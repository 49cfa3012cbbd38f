# SPDX-License-Identifier: Apache-2.0
"""Django's test database as the store of a test."""

import os
import re
from typing import Any
from urllib.parse import quote, urlencode

from .._errors import Error, error
from .._holding.client import SINGLE_MOUNT, sqlite_url

#: The OPTIONS of a PostgreSQL database that its URL needs too.
LIBPQ_OPTIONS = re.compile("ssl.*|passfile|service|options")


def refusal(name: str, why: str) -> Error:
    return error("config_invalid",
                 f"Django's database {name!r} cannot keep the leases of a "
                 f"test: {why}")


def is_test_name(name: str, chosen: str) -> bool:
    """Whether `name` is that of a test database. `chosen` is the name in
    Django's TEST setting, to which parallel tests append a number."""
    stem, suffix = (re.escape(x) for x in os.path.splitext(chosen))
    return name.startswith("test_") or bool(
        chosen and re.fullmatch(rf"{stem}(_\d+)?{suffix}", name))


def url_of_test_database(connection: Any) -> str:
    """Returns the store URL, ready for another parameter to be appended."""
    settings, vendor = connection.settings_dict, connection.vendor
    name = str(settings["NAME"])
    if vendor == "sqlite" and connection.is_in_memory_db():
        raise refusal(name, "it is in memory; in its settings, add "
                      '"TEST": {"NAME": "test.sqlite3"}')
    if not is_test_name(name, str(settings["TEST"].get("NAME") or "")):
        raise refusal(name, "it is no test database; use the fixture "
                      "django_lease_store, or a TransactionTestCase")
    if connection.in_atomic_block:
        raise refusal(name, "the test runs in a transaction that is never "
                      "committed; use django_db(transaction=True), or a "
                      "TransactionTestCase")
    if vendor == "sqlite":
        return f"{sqlite_url(name)}?{SINGLE_MOUNT}&"
    if vendor not in ("postgresql", "mysql"):
        raise refusal(name, f"{vendor} has no checkpoint routine; test on a "
                      "Store without django=")
    return server_url(vendor, settings)


def server_url(vendor: str, settings: dict[str, Any]) -> str:
    user, password, host, port, name = (
        str(settings[x] or "")
        for x in ("USER", "PASSWORD", "HOST", "PORT", "NAME"))
    query = {key: x for key, x in settings["OPTIONS"].items()
             if vendor == "postgresql" and LIBPQ_OPTIONS.fullmatch(key)}
    if host.startswith("/"):
        query["host" if vendor == "postgresql" else "socket"], host = host, ""
    elif vendor == "mysql":
        host = host or "localhost"
    if port and not host and vendor == "postgresql":
        query["port"] = port
    login = quote(user, "") + (f":{quote(password, '')}" if password else "")
    return "".join([
        f"{vendor}://", f"{login}@" if login else "",
        f"[{host}]" if ":" in host else host,
        f":{port}" if host and port else "", f"/{quote(name, '')}?",
        urlencode(query, quote_via=quote), "&" if query else ""])


def clear_table(connection: Any, table: str) -> None:
    """Empties the table of leases, since Django empties only its own tables
    between tests."""
    name = ".".join(map(connection.ops.quote_name, table.split(".")))
    with connection.cursor() as cursor:
        cursor.execute(f"delete from {name}")
