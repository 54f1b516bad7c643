import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import java.io.File;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;

/** The driver of jetcd. ../doc.go has the commands. */
final class Jobs {
  private final Client client;
  private final Map<String, Long> leases = new ConcurrentHashMap<>();
  private final Map<String, Supplier<Future<?>>> releases = new ConcurrentHashMap<>();

  private Jobs(Client client) {
    this.client = client;
  }

  static void main(String[] args) throws Exception {
    var endpoints = Arrays.stream(args[0].split(",")).map(e -> "https://" + e);
    var jobs = new Jobs(Client.builder()
        .endpoints(endpoints.toArray(String[]::new))
        .sslContext(tls -> tls.trustManager(new File(args[1])))
        .authority("localhost")
        .user(bytes(args[2]))
        .password(bytes(args[3]))
        .keepaliveTime(Duration.ofSeconds(10))
        .keepaliveTimeout(Duration.ofSeconds(5))
        .build());
    for (String line; (line = IO.readln()) != null; ) {
      var words = line.split(" ");
      Thread.startVirtualThread(() -> {
        try {
          IO.println(words[0] + " ok " + jobs.run(words));
        } catch (Exception e) {
          IO.println(words[0] + " error " + oneLine(e));
        }
      });
    }
    System.exit(0);
  }

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }

  private static String oneLine(Throwable error) {
    var cause = error.getCause() == null ? "" : ": " + oneLine(error.getCause());
    return error.toString().replace('\n', ' ') + cause;
  }

  private static void report(Throwable error) {
    IO.println("failed " + oneLine(error));
  }

  private Object run(String[] words) throws ExecutionException, InterruptedException {
    var kv = client.getKVClient();
    var key = bytes(words[2]);
    var holder = words.length > 3 ? words[2] + words[3] : "";
    switch (words[1]) {
      case "put" -> kv.put(key, bytes(words[3])).get();
      case "get" -> {
        return kv.get(key).get().getKvs().getFirst().getValue();
      }
      case "swap" -> {
        return kv.txn()
            .If(new Cmp(key, Cmp.Op.EQUAL, CmpTarget.value(bytes(words[3]))))
            .Then(Op.put(key, bytes(words[4]), PutOption.DEFAULT))
            .commit().get().isSucceeded();
      }
      case "follow" -> forever(() -> follow(key));
      case "register" -> {
        long lease = client.getLeaseClient().grant(60).get().getID();
        kv.put(key, bytes("here"), PutOption.builder().withLeaseId(lease).build()).get();
        forever(() -> renew(lease));
      }
      case "lock" -> {
        var held = client.getLockClient().lock(key, leaseOf(holder)).get().getKey();
        releases.put(holder, () -> client.getLockClient().unlock(held));
      }
      case "campaign" -> {
        var elections = client.getElectionClient();
        var held = elections.campaign(key, leaseOf(holder), bytes(words[3])).get().getLeader();
        releases.put(holder, () -> elections.resign(held));
      }
      case "leader" -> {
        return client.getElectionClient().leader(key).get().getKv().getValue();
      }
      case "unlock", "resign" -> releases.get(holder).get().get();
      default -> throw new IllegalArgumentException(words[1]);
    }
    return "";
  }

  /** A holder that tries again keeps its lease, or it would wait behind its own first attempt. */
  private long leaseOf(String holder) throws ExecutionException, InterruptedException {
    if (!leases.containsKey(holder)) {
      leases.put(holder, client.getLeaseClient().grant(600).get().getID());
    }
    return leases.get(holder);
  }

  private static void forever(Callable<Void> job) {
    Thread.startVirtualThread(() -> {
      while (true) {
        try {
          Thread.sleep(200);
          job.call();
        } catch (Exception e) {
          report(e);
        }
      }
    });
  }

  /** The library resumes a watch after a lost connection, but not after a compaction. */
  private Void follow(ByteSequence key) throws ExecutionException, InterruptedException {
    long revision = client.getKVClient().get(key).get().getHeader().getRevision();
    var ended = new Semaphore(0);
    var listener = Watch.listener(
        r -> r.getEvents().forEach(e -> IO.println("event " + e.getKeyValue().getValue())),
        Jobs::report,
        ended::release);
    var from = WatchOption.builder().withRevision(revision + 1).build();
    try (var _ = client.getWatchClient().watch(key, from, listener)) {
      ended.acquire();
    }
    return null;
  }

  private Void renew(long lease) throws InterruptedException {
    var ended = new Semaphore(0);
    var observer = Observers.<LeaseKeepAliveResponse>builder()
        .onNext(_ -> IO.println("renewed"))
        .onError(Jobs::report)
        .onCompleted(ended::release)
        .build();
    try (var _ = client.getLeaseClient().keepAlive(lease, observer)) {
      ended.acquire();
    }
    return null;
  }
}
