// Uses the v3 API with grpc-js, and cairn's own services with clients from their .proto files.
// The arguments are the address, the folder of these files, and the folders that have etcd's.
const assert = require('node:assert').strict;
const grpc = require('@grpc/grpc-js');
const loader = require('@grpc/proto-loader');

const [address, ...includeDirs] = process.argv.slice(2);
const files = ['limits', 'repair', 'repeat'].map((name) => `${name}.proto`);
const { cairn, etcdserverpb: etcd } = grpc.loadPackageDefinition(
  loader.loadSync(files, { includeDirs, keepCase: true, longs: Number, defaults: true }));
const connect = (Service) =>
  new Service(address, grpc.credentials.createInsecure(), { 'grpc.max_receive_message_length': -1 });
const call = (client, method, ...args) => new Promise((resolve, reject) =>
  client[method](...args, (err, response) => (err ? reject(err) : resolve(response))));
const reader = (stream) => {
  const responses = stream[Symbol.asyncIterator]();
  return async () => (await responses.next()).value;
};
const kv = connect(etcd.KV);
const key = Buffer.from('js');
const value = Buffer.alloc(1e6, '0123456789');
const { Put } = etcd.KV.service;

async function bursts() {
  const watch = connect(etcd.Watch).Watch();
  const next = reader(watch);
  watch.write({ create_request: { key } });
  assert((await next()).created);
  for (const [calls, size] of [[100, 1e6], [1000, 50e3]]) {
    const compare = [{ key, target: 3, value: value.subarray(0, size) }];
    await Promise.all(Array.from({ length: calls }, () => call(kv, 'Txn', { compare })));
    await call(kv, 'Put', { key, value });
    assert((await next()).events[0].kv.value.equals(value));
  }
  await assert.rejects(call(kv, 'Put', { key, value: Buffer.alloc(3e6) }), /larger than max/);
}

async function repeatedWrite() {
  const since = (await call(kv, 'Range', { key })).header.revision;
  const suffix = require('protobufjs').parse(
    require('node:fs').readFileSync(`${includeDirs[0]}/repeat.proto`, 'utf8')).root.lookup('RequestSuffix');
  const request = Buffer.concat([Put.requestSerialize({ key }),
    suffix.encode({ requestId: { client: Date.now(), number: 1, since } }).finish()]);
  for (const { path, responseDeserialize } of [Put, cairn.Repeat.service.Put]) {
    const response = await call(kv, 'makeUnaryRequest', path, (b) => b, responseDeserialize, request);
    assert.equal(response.header.revision, since + 1);
  }
}

async function limitsAndRepair() {
  const limits = connect(cairn.Limits);
  const fields = { kind: { stringValue: 'prefix' }, name: { stringValue: key.toString('base64') } };
  const list = async () => (await call(limits, 'List', {})).fields.limits.listValue.values;
  await call(limits, 'Set', { fields: { ...fields, maxKeys: { numberValue: 5 } } });
  assert.equal((await list())[0].structValue.fields.maxKeys.numberValue, 5);
  await call(limits, 'Remove', { fields });
  assert.deepEqual(await list(), []);
  await assert.rejects(call(connect(cairn.Repair), 'Heal', {}), /no other member/);
}

bursts().then(repeatedWrite).then(limitsAndRepair).then(() => process.exit(0));
