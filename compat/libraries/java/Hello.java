import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.options.WatchOption;

ByteSequence bytes(String text) {
  return ByteSequence.from(text, UTF_8);
}

void main() throws Exception {
  try (var c = Client.builder().endpoints("http://localhost:2379").build()) {
    var put = c.getKVClient().put(bytes("app/color"), bytes("blue")).get();
    var read = c.getKVClient().get(bytes("app/color")).get();
    IO.println("color: " + read.getKvs().getFirst().getValue());

    var from = WatchOption.builder().isPrefix(true).withRevision(put.getHeader().getRevision());
    c.getWatchClient().watch(bytes("app/"), from.build(), changes -> {
      for (var change : changes.getEvents()) {
        IO.println(change.getKeyValue().getKey() + " is now " + change.getKeyValue().getValue());
      }
    }, Throwable::printStackTrace);
    Thread.currentThread().join();
  }
}
