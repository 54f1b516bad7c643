// Watches with one library. libraries_linux_test.go describes the output.
const { promisify } = require('node:util');

/**
 * @param {string} key
 * @param {() => Promise<unknown>} write
 */
async function report(key, write) {
  console.log(key);
  if (key === '/k/end') {
    await write();
    console.log('done');
  }
}

/** @param {string} url */
async function withEtcd3(url) {
  const { Etcd3 } = require('etcd3');
  const client = new Etcd3({ hosts: url });
  const write = () => client.put('npm').value('v').exec();
  const watcher = await client.watch().prefix('/k/').create();
  watcher.on('put', (kv) => report(kv.key.toString(), write));
}

/** @param {string} url */
async function withNodeEtcd(url) {
  const Etcd = require('node-etcd');
  const client = new Etcd(url);
  const write = () => promisify(client.set.bind(client))('npm', 'v');
  const start = (await write()).node.modifiedIndex + 1;
  client.watcher('k', start, { recursive: true }).on('change', (e) => report(e.node.key, write));
}

const libraries = { etcd3: withEtcd3, 'node-etcd': withNodeEtcd };
libraries[process.argv[2]](process.argv[3]).then(() => console.log('ready'));
