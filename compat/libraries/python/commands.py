"""What the drivers in Python share. ../doc.go has the commands."""

import asyncio
import sys
from collections.abc import Awaitable, Callable

endpoints, ca, user, password = sys.argv[1:]


class Driver:
    """A subclass has a method for each command that its library has calls for."""

    def __init__(self) -> None:
        self.tasks: set[asyncio.Future[None]] = set()

    async def log_in(self) -> None:
        raise NotImplementedError

    async def serve(self) -> None:
        await self.log_in()
        while line := await asyncio.to_thread(sys.stdin.readline):
            self.spawn(self.answer(*line.split()))

    def spawn(self, job: Awaitable[None]) -> None:
        task = asyncio.ensure_future(job)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)

    async def answer(self, number: str, command: str, *args: str) -> None:
        try:
            result = await getattr(self, command)(*args)
        except Exception as error:
            say(f"{number} error {await self.recover(error)}")
        else:
            say(f"{number} ok {result or ''}")

    def forever(self, job: Callable[[], Awaitable[None]], pause: float) -> None:
        async def repeat() -> None:
            while True:
                try:
                    await job()
                    await asyncio.sleep(pause)
                except Exception as error:
                    say(f"failed {await self.recover(error)}")
                    await asyncio.sleep(0.2)

        self.spawn(repeat())

    async def recover(self, error: Exception) -> str:
        """No library logs in again after its token has expired. Returns the error as text."""
        text = f"{error!r} {error} {getattr(error, 'detail_text', '')} {error.__cause__ or ''}"
        if "invalid auth token" in text:
            try:
                await self.log_in()
            except Exception as second:
                say(f"failed {second!r}")
        return text


def say(line: str) -> None:
    print(line.replace("\n", " "), flush=True)
