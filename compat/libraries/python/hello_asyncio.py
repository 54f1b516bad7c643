import asyncio

from etcd3aio import Etcd3Client, prefix_range_end


async def main() -> None:
    async with Etcd3Client(["localhost:2379"]) as c:
        assert c.kv and c.watch  # they exist while the client is connected
        put = await c.kv.put("app/color", "blue")
        print("color:", (await c.kv.get("app/color")).kvs[0].value.decode())

        end = prefix_range_end("app/")
        async for changes in c.watch.watch("app/", end, start_revision=put.header.revision):
            for change in changes.events:
                print(change.kv.key.decode(), "is now", change.kv.value.decode(), flush=True)


asyncio.run(main())
