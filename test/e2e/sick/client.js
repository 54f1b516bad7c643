// Watches and puts with all endpoints. The first endpoint is sick.
const { Etcd3 } = require('etcd3');

async function main() {
  const client = new Etcd3({ hosts: process.argv.slice(2) });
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
