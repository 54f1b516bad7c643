// @ts-check
// Connects to a secure cluster, and uses a transaction, a lock and a watch.
//
//     node shop.js FOLDER ENDPOINTS
const { once } = require('node:events');
const { readFileSync } = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Etcd3 } = require('etcd3');

/**
 * Waits until it can create the key with the lease. Returns the fencing token.
 * @param {Etcd3} c
 * @param {string} key
 * @param {string} lease
 * @returns {Promise<number>}
 */
async function lock(c, key, lease) {
  for (;;) {
    const txn = await c.if(key, 'Create', '==', 0).then(c.put(key).value('').lease(lease)).commit();
    if (txn.succeeded) return Number(txn.header.revision);
    await sleep(200);
  }
}

/**
 * @param {string} folder
 * @param {string[]} endpoints
 */
async function main(folder, endpoints) {
  const c = new Etcd3({
    hosts: endpoints,
    credentials: {
      rootCertificate: readFileSync(`${folder}/ca.crt`),
      certChain: readFileSync(`${folder}/client.crt`),
      privateKey: readFileSync(`${folder}/client.key`),
    },
    grpcOptions: {
      // Keepalive notices a machine that hangs.
      'grpc.keepalive_time_ms': 10000,
      'grpc.keepalive_timeout_ms': 3000,
      // Node refuses an IP address as the name of a TLS server. "cairn cluster new" gives this
      // name to each member, and to no client.
      'grpc.ssl_target_name_override': 'localhost',
    },
  });

  // A transaction: write the key only if it does not exist.
  const txn = await c.if('app/stock', 'Create', '==', 0).then(c.put('app/stock').value('10')).commit();
  console.log('created:', txn.succeeded);

  // A watch: it gets every change from now on.
  const watcher = await c.watch().key('app/report').create();
  const change = once(watcher, 'put');

  // A lock. The library renews the lease.
  const lease = c.lease(30);
  try {
    const token = await lock(c, 'app/locks/js', await lease.grant());
    // The server refuses this write if the program has lost the lock.
    const write = await c.if('app/locks/js', 'Create', '==', token).then(c.put('app/report').value('done')).commit();
    if (!write.succeeded) throw new Error('the lock is lost');
  } finally {
    await lease.revoke(); // deletes the key, and so releases the lock
  }

  const [kv] = await change;
  console.log(`${kv.key} is now ${kv.value}`);
  await watcher.cancel();
  c.close();
}

main(process.argv[2], process.argv[3].split(',')).catch((err) => {
  console.error(err);
  process.exit(1);
});
