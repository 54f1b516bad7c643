"""The driver of etcd3gw. The library is synchronous, so each call runs in a thread."""

import asyncio
from asyncio import to_thread
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from etcd3gw.client import Etcd3Client
from etcd3gw.exceptions import WatchTimedOut
from etcd3gw.lock import Lock

from commands import Driver, ca, endpoints, password, say, user


class Jobs(Driver):
    def __init__(self) -> None:
        super().__init__()
        host, port = endpoints.split(":")
        self.client = Etcd3Client(host, int(port), "https", ca_cert=ca, timeout=60)
        self.client.session.trust_env = False  # REQUESTS_CA_BUNDLE would replace ca_cert
        self.locks: dict[tuple[str, str], Lock] = {}

    async def log_in(self) -> None:
        def call() -> None:
            answer = self.client.post(
                self.client.get_url("/auth/authenticate"),
                json={"name": user, "password": password},
                headers={"Authorization": None},
            )
            self.client.session.headers["Authorization"] = answer["token"]

        await to_thread(call)

    async def put(self, key: str, value: str) -> None:
        await to_thread(self.client.put, key, value)

    async def get(self, key: str) -> str:
        return (await to_thread(lambda: self.client.get(key)))[0].decode()

    async def swap(self, key: str, old: str, new: str) -> str:
        return str(await to_thread(self.client.replace, key, old, new)).lower()

    async def follow(self, key: str) -> None:
        # The library does not report the end of a watch, so each one gets a time limit.
        def once() -> None:
            self.client.get(key)
            with suppress(WatchTimedOut):
                event = self.client.watch_once(key, timeout=3)
                say(f"event {event['kv']['value'].decode()}")

        self.forever(lambda: to_thread(once), 0)

    async def register(self, key: str) -> None:
        lease = await to_thread(self.client.lease, 60)
        await to_thread(self.client.put, key, "here", lease)

        async def renew() -> None:
            if await to_thread(lease.refresh) > 0:
                say("renewed")

        self.forever(renew, 5)

    async def lock(self, key: str, holder: str) -> None:
        lock = self.locks[key, holder] = self.client.lock(key, 600)
        while not await to_thread(lock.acquire):  # the library does not wait for a lock
            await asyncio.sleep(1)

    async def unlock(self, key: str, holder: str) -> None:
        await to_thread(self.locks[key, holder].release)


async def main() -> None:
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(32))
    await Jobs().serve()


asyncio.run(main())
