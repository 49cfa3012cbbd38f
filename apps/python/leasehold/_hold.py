# SPDX-License-Identifier: Apache-2.0
"""The context manager that serves both `with` and `async with`."""

from typing import TYPE_CHECKING, Any

from ._job import Job, block
from ._run import Request

if TYPE_CHECKING:
    from ._async_job import AsyncJob


class Hold:
    """Holds a lease for one `with` or `async with` block. An exception
    releases it as abandoned."""

    def __init__(self, request: Request) -> None:
        self._unused = [request]

    def _use(self) -> Request:
        if not self._unused:
            raise RuntimeError("this hold has had its block; make a new one")
        return self._unused.pop()

    def __enter__(self) -> Job:
        self._block = block(self._use())
        return self._block.__enter__()

    def __exit__(self, *ending: Any) -> None:
        self._block.__exit__(*ending)

    async def __aenter__(self) -> "AsyncJob":
        from ._async_job import async_block
        self._async_block = async_block(self._use())
        return await self._async_block.__aenter__()

    async def __aexit__(self, *ending: Any) -> None:
        await self._async_block.__aexit__(*ending)
