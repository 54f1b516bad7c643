"""Watches with one library. libraries_linux_test.go describes the output."""
import sys
from collections.abc import Iterable


def follow(keys: Iterable[str]) -> None:
    print("ready")
    for key in keys:
        print(key)
        if key == "/k/end":
            return


def with_etcd3(host: str, port: int) -> None:
    import etcd3

    client = etcd3.client(host=host, port=port)
    responses, _ = client.watch_prefix_response("/k/")
    follow(r.events[0].key.decode() for r in responses)  # as a naive program does
    client.put("etcd3", "v")


def with_etcd3gw(host: str, port: int) -> None:
    import etcd3gw

    client = etcd3gw.Etcd3Client(host=host, port=port, api_path="/v3/")
    events, _ = client.watch_prefix("/k/")
    follow(e["kv"]["key"].decode() for e in events)
    client.put("etcd3gw", "v")


def with_etcd(host: str, port: int) -> None:
    import etcd

    client = etcd.Client(host=host, port=port)
    start = client.write("/etcd", "v").modifiedIndex + 1
    follow(r.key for r in client.eternal_watch("/k", index=start, recursive=True))
    client.write("/etcd", "w")


libraries = {"etcd3": with_etcd3, "etcd3gw": with_etcd3gw, "etcd": with_etcd}
libraries[sys.argv[1]](sys.argv[2], int(sys.argv[3]))
print("done")
