"""The driver of aetcd. The library has no TLS."""

import asyncio

import aetcd

from commands import Driver, endpoints, password, say, user


class Jobs(Driver):
    client: aetcd.Client

    def __init__(self) -> None:
        super().__init__()
        self.tokens: dict[tuple[str, str], bytes] = {}

    async def log_in(self) -> None:
        host, port = endpoints.split(":")
        client = aetcd.Client(host, int(port), user, password)
        await client.connect()  # only a new client logs in
        self.client = client

    async def put(self, key: str, value: str) -> None:
        await self.client.put(key.encode(), value.encode())

    async def get(self, key: str) -> str:
        return str((await self.client.get(key.encode())).value.decode())

    async def swap(self, key: str, old: str, new: str) -> str:
        return str(await self.client.replace(key.encode(), old.encode(), new.encode())).lower()

    async def follow(self, key: str) -> None:
        async def watch() -> None:
            revision = (await self.client.get(key.encode())).header.revision
            async for event in await self.client.watch(key.encode(), start_revision=revision + 1):
                say(f"event {event.kv.value.decode()}")

        self.forever(watch, 0)

    async def register(self, key: str) -> None:
        lease = await self.client.lease(60)
        await self.client.put(key.encode(), b"here", lease)

        async def renew() -> None:
            if (await self.client.refresh_lease(lease.id)).TTL > 0:
                say("renewed")

        self.forever(renew, 5)

    async def lock(self, key: str, holder: str) -> None:
        lock = self.client.lock(key.encode(), 600)
        while not await lock.acquire():
            pass
        self.tokens[key, holder] = lock.uuid

    async def unlock(self, key: str, holder: str) -> None:
        lock = self.client.lock(key.encode())  # the client may be a newer one than the holder's
        lock.uuid = self.tokens[key, holder]
        await lock.release()


asyncio.run(Jobs().serve())
