"""Uses the v3 API with gRPC's C core, the library below Python, C++, Ruby and PHP."""
import sys

import grpc
from etcd3 import etcdrpc as pb

KEY, VALUE = b"core", b"0123456789" * 100_000

channel = grpc.insecure_channel(sys.argv[1], [("grpc.enable_http_proxy", 0)])
kv = pb.KVStub(channel)
watch = pb.WatchStub(channel).Watch(
    iter([pb.WatchRequest(create_request=pb.WatchCreateRequest(key=KEY))]))
assert next(watch).created

for calls, size in (100, 1_000_000), (1000, 50_000):
    txn = pb.TxnRequest(compare=[pb.Compare(key=KEY, target=pb.Compare.VALUE, value=VALUE[:size])])
    for future in [kv.Txn.future(txn) for _ in range(calls)]:
        future.result()
    kv.Put(pb.PutRequest(key=KEY, value=VALUE), compression=grpc.Compression.Gzip)
    assert next(watch).events[0].kv.value == VALUE
watch.cancel()

too_large = kv.Put.future(pb.PutRequest(key=KEY, value=3 * VALUE))
assert too_large.code() == grpc.StatusCode.RESOURCE_EXHAUSTED, too_large
assert kv.Range(pb.RangeRequest(key=KEY)).kvs[0].value == VALUE
