// The driver of npm's etcd3. ../doc.go has the commands.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { BrokenCircuitError, CircuitState, ConsecutiveBreaker, circuitBreaker, handleWhen } from 'cockatiel';
import { Etcd3, EtcdLockFailedError, type IOptions, isRecoverableError } from 'etcd3';

// The library's own circuit breaker lets calls wait for its trial call. If a restarted member
// refuses the token of that call, the retry waits for itself, and so does each later call. That
// happens with etcd too. This breaker sends such calls to another member.
function breakerWithoutWaits() {
  const breaker = circuitBreaker(handleWhen(isRecoverableError), {
    halfOpenAfter: 5000,
    breaker: new ConsecutiveBreaker(3),
  });
  const execute = breaker.execute.bind(breaker);
  breaker.execute = (call, signal) =>
    breaker.state === CircuitState.HalfOpen ? Promise.reject(new BrokenCircuitError()) : execute(call, signal);
  return breaker;
}

const [endpoints, ca, username, password] = process.argv.slice(2);
const options: IOptions = {
  // Node refuses an IP address as the name of a TLS server, and the login ignores grpcOptions.
  hosts: endpoints.replaceAll('127.0.0.1', 'https://localhost').split(','),
  credentials: { rootCertificate: readFileSync(ca) },
  auth: { username, password },
  grpcOptions: {
    'grpc.keepalive_time_ms': 10_000,
    'grpc.keepalive_timeout_ms': 5000,
  },
  // Keepalive does not notice a member that hangs before the handshake.
  defaultCallOptions: (call) => (call.isStream ? {} : { deadline: Date.now() + 5000 }),
  faultHandling: { host: breakerWithoutWaits },
};
// All watches of a client share a stream, which keeps an expired token. So each job that watches
// gets a new client.
const client = new Etcd3(options);
const releases = new Map<string, () => Promise<void>>();

const oneLine = (error: unknown) => String(error).replaceAll('\n', ' ');
const report = (error: unknown) => console.log('failed', oneLine(error));

// The library resumes a watch after a lost connection, but not after a compaction.
async function follow(key: string): Promise<never> {
  for (;;) {
    const own = new Etcd3(options);
    try {
      await own.get(key);
      const watcher = own.watch().key(key).watcher();
      watcher.on('put', (kv) => console.log(`event ${kv.value}`));
      watcher.on('disconnected', report);
      await once(watcher, 'end'); // throws at the event "error"
    } catch (error) {
      report(error);
    }
    own.close();
    await sleep(200);
  }
}

async function release(key: string, holder: string): Promise<void> {
  const held = releases.get(key + holder);
  if (!held) throw new Error(`${holder} does not hold ${key}`);
  await held();
}

const commands: Record<string, (...args: string[]) => Promise<unknown>> = {
  async put(key, value) {
    await client.put(key).value(value);
  },
  get: (key) => client.get(key).string(),
  async swap(key, old, value) {
    const txn = client.if(key, 'Value', '==', old).then(client.put(key).value(value));
    return (await txn.commit()).succeeded;
  },
  async follow(key) {
    void follow(key);
  },
  async register(key) {
    const lease = client.lease(60);
    lease.on('keepaliveSucceeded', () => console.log('renewed'));
    lease.on('keepaliveFailed', report);
    lease.on('lost', report);
    await lease.put(key).value('here');
  },
  async lock(key, holder) {
    for (;;) {
      try {
        const lock = await client.lock(key).ttl(600).acquire();
        releases.set(key + holder, () => lock.release());
        return;
      } catch (error) {
        if (!(error instanceof EtcdLockFailedError)) throw error;
        await sleep(1000); // the library does not wait for a lock
      }
    }
  },
  unlock: release,
  async campaign(key, holder) {
    for (;;) {
      await releases.get(key + holder)?.(); // a failed attempt may have left its key in the queue
      const own = new Etcd3(options);
      const campaign = own.election(key, 600).campaign(holder);
      campaign.on('error', report);
      releases.set(key + holder, async () => {
        await campaign.resign();
        own.close();
      });
      // A campaign hangs after the server has canceled its watch.
      if (await Promise.race([campaign.wait(), sleep(30_000)])) return;
    }
  },
  leader: (key) => client.election(key).leader(),
  resign: release,
};

for await (const line of createInterface({ input: process.stdin })) {
  const [id, command, ...args] = line.split(' ');
  commands[command](...args).then(
    (result) => console.log(`${id} ok ${result ?? ''}`),
    (error) => console.log(`${id} error ${oneLine(error)}`),
  );
}
process.exit();
