// Watches and puts with all endpoints. The first endpoint is sick.
const { Etcd3 } = require('etcd3');
const { InterceptingCall } = require('@grpc/grpc-js');

// etcd3 resumes its watches, so it may ask a sick member to end them.
const askToMove = (options, nextCall) => new InterceptingCall(nextCall(options), {
  start(metadata, listener, next) {
    metadata.set('x-cairn-retry', '1');
    next(metadata, listener);
  },
});

async function main() {
  const client = new Etcd3({
    hosts: process.argv.slice(2),
    defaultCallOptions: () => ({ interceptors: [askToMove] }),
  });
  const versions = [];
  const watcher = await client.watch().key('js').create();
  watcher.on('put', (kv) => versions.push(Number(kv.version)));
  const began = Date.now();
  for (let i = 0; i < 30; i++) await client.put('js').value(i);
  console.log(`30 puts in ${Date.now() - began} ms`);
  while (versions.length < 30) await new Promise((resolve) => setTimeout(resolve, 50));
  const { kvs } = await client.get('js').exec();
  console.log(`version ${kvs[0].version}, events in order: ${versions.every((v, i) => v === i + 1)}`);
  process.exit(0);
}

main();
