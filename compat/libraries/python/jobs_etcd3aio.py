"""The driver of etcd3aio."""

import asyncio
from contextlib import AbstractAsyncContextManager, suppress
from pathlib import Path

from etcd3aio import Etcd3Client

from commands import Driver, ca, endpoints, password, say, user


class Jobs(Driver):
    def __init__(self, client: Etcd3Client) -> None:
        super().__init__()
        assert client.auth and client.kv and client.lease and client.watch
        self.client, self.auth, self.kv = client, client.auth, client.kv
        self.leases, self.watches = client.lease, client.watch
        self.held: dict[tuple[str, str], AbstractAsyncContextManager[object]] = {}

    async def log_in(self) -> None:
        self.auth.set_token(None)
        self.client.set_token((await self.auth.authenticate(user, password)).token)

    async def put(self, key: str, value: str) -> None:
        await self.kv.put(key, value)

    async def get(self, key: str) -> str:
        return str((await self.kv.get(key)).kvs[0].value.decode())

    async def swap(self, key: str, old: str, new: str) -> str:
        compare, put = self.kv.txn_compare_value(key, old), self.kv.txn_op_put(key, new)
        return str((await self.kv.txn([compare], [put])).succeeded).lower()

    async def follow(self, key: str) -> None:
        async def watch() -> None:
            revision = (await self.kv.get(key)).header.revision
            async for response in self.watches.watch(key, start_revision=revision + 1):
                if response.canceled:
                    raise RuntimeError(response.cancel_reason or "compacted")
                for event in response.events:
                    say(f"event {event.kv.value.decode()}")

        self.forever(watch, 0)

    async def register(self, key: str) -> None:
        lease = (await self.leases.grant(60)).ID
        await self.kv.put(key, "here", lease)

        async def renew() -> None:
            stream = self.leases.keep_alive(lease)
            try:
                if (await stream.read()).TTL > 0:
                    say("renewed")
            finally:
                stream.cancel()

        self.forever(renew, 5)

    async def take(self, key: str, holder: str, prize: AbstractAsyncContextManager[object]) -> None:
        while True:
            if (key, holder) in self.held:  # a failed attempt leaves its key in the queue
                await self.unlock(key, holder)
            self.held[key, holder] = prize
            # A restarted member refuses the old token, and cancels the watch of a waiter. The
            # library ignores that, and waits for ever, with etcd too.
            with suppress(TimeoutError):
                await asyncio.wait_for(prize.__aenter__(), 20)
                return

    async def lock(self, key: str, holder: str) -> None:
        await self.take(key, holder, self.client.lock(key, ttl=600))

    async def campaign(self, key: str, holder: str) -> None:
        await self.take(key, holder, self.client.election(key, value=holder.encode(), ttl=600))

    async def leader(self, key: str) -> str:
        return str((await self.client.election(key).leader()).kvs[0].value.decode())

    async def unlock(self, key: str, holder: str) -> None:
        await self.kv.get(key)  # fails if the token has expired, which the release would hide
        await self.held[key, holder].__aexit__(None, None, None)

    resign = unlock


async def main() -> None:
    async with Etcd3Client(
        endpoints.split(","), ca_cert=Path(ca).read_bytes(), tls_server_name="localhost"
    ) as client:
        await Jobs(client).serve()


asyncio.run(main())
