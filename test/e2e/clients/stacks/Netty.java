// Uses the v3 API with grpc-java and Netty, the libraries below jetcd. The argument is the address.
// The numbers of fields are those of etcd's rpc.proto.
import com.google.protobuf.*;
import io.grpc.*;
import io.grpc.netty.*;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.*;
import java.util.*;
import java.util.concurrent.*;

public class Netty {
  static ManagedChannel channel;
  static final String LARGE = "0123456789".repeat(100_000);

  // Makes a message from pairs of a number and a value. Empty keeps all fields as unknown ones.
  static Empty message(Object... pairs) {
    var fields = UnknownFieldSet.newBuilder();
    for (int i = 0; i < pairs.length; i += 2) {
      var f = UnknownFieldSet.Field.newBuilder();
      if (pairs[i + 1] instanceof Number n) f.addVarint(n.longValue());
      if (pairs[i + 1] instanceof String s) f.addLengthDelimited(ByteString.copyFromUtf8(s));
      if (pairs[i + 1] instanceof Empty m) f.addLengthDelimited(m.toByteString());
      fields.mergeField((int) pairs[i], f.build());
    }
    return Empty.newBuilder().setUnknownFields(fields.build()).build();
  }

  static long number(Empty m, int field) {
    return m.getUnknownFields().getField(field).getVarintList().get(0);
  }

  static List<ByteString> parts(Empty m, int field) {
    return m.getUnknownFields().getField(field).getLengthDelimitedList();
  }

  // Follows a path of fields to a string.
  static String text(ByteString b, int... path) throws Exception {
    for (int field : path) b = parts(Empty.parseFrom(b), field).get(0);
    return b.toStringUtf8();
  }

  static void check(boolean ok, String what) {
    if (!ok) throw new AssertionError(what);
  }

  static ClientCall<Empty, Empty> open(String name, MethodDescriptor.MethodType type) {
    var codec = ProtoUtils.marshaller(Empty.getDefaultInstance());
    return channel.newCall(
        MethodDescriptor.newBuilder(codec, codec)
            .setType(type).setFullMethodName("etcdserverpb." + name).build(),
        CallOptions.DEFAULT.withDeadlineAfter(30, TimeUnit.SECONDS));
  }

  static Future<Empty> call(String name, Object... pairs) {
    var call = open(name, MethodDescriptor.MethodType.UNARY);
    return ClientCalls.futureUnaryCall(call, message(pairs));
  }

  static void fails(Future<Empty> call, String want) throws Exception {
    try {
      call.get();
      check(false, "no error, want " + want);
    } catch (ExecutionException e) {
      check(e.getMessage().contains(want), e.getMessage() + ", want " + want);
    }
  }

  static class Stream implements StreamObserver<Empty> {
    final BlockingQueue<Object> got = new LinkedBlockingQueue<>();
    final StreamObserver<Empty> requests;

    Stream(String name) {
      var call = open(name, MethodDescriptor.MethodType.BIDI_STREAMING);
      requests = ClientCalls.asyncBidiStreamingCall(call, this);
    }

    public void onNext(Empty m) { got.add(m); }
    public void onError(Throwable t) { got.add(t); }
    public void onCompleted() { got.add("end"); }

    Empty next() throws Exception {
      Object next = got.take();
      if (next instanceof Empty m) return m;
      throw new AssertionError(next);
    }
  }

  static void keys() throws Exception {
    call("KV/Put", 1, "a", 2, "one").get();
    check(text(call("KV/Range", 1, "a").get().toByteString(), 2, 5).equals("one"), "get");
    var valueIsOne = message(2, 3, 3, "a", 7, "one");
    var put = message(2, message(1, "a", 2, "two"));
    check(number(call("KV/Txn", 1, valueIsOne, 2, put).get(), 2) == 1, "txn");
  }

  static void keepAlive() throws Exception {
    long lease = number(call("Lease/LeaseGrant", 1, 60).get(), 2);
    var stream = new Stream("Lease/LeaseKeepAlive");
    for (int i = 0; i < 100; i++) {
      stream.requests.onNext(message(1, lease));
      check(number(stream.next(), 3) == 60, "keep-alive");
    }
    stream.requests.onCompleted();
    check(stream.got.take().equals("end"), "end of the keep-alives");
  }

  static void largeValues() throws Exception {
    var watch = new Stream("Watch/Watch");
    watch.requests.onNext(message(1, message(1, "large/", 2, "large0")));
    check(number(watch.next(), 3) == 1, "watch is created");
    for (int i = 0; i < 20; i++) {
      call("KV/Put", 1, "large/" + i, 2, LARGE).get();
      check(text(watch.next().toByteString(), 11, 2, 5).equals(LARGE), "event");
    }
    watch.requests.onError(new CancellationException());
    var all = parts(call("KV/Range", 1, "large/", 2, "large0").get(), 2);
    check(all.size() == 20, "keys of the range");
    for (var kv : all) check(text(kv, 5).equals(LARGE), "value of the range");
  }

  static void errors() throws Exception {
    fails(call("KV/Put"), "INVALID_ARGUMENT: etcdserver: key is not provided");
    fails(call("KV/Put", 1, "a", 3, 7), "NOT_FOUND: etcdserver: requested lease not found");
    fails(call("KV/Put", 1, "a", 2, "x".repeat(1_700_000)), "etcdserver: request is too large");
    fails(call("KV/None"), "UNIMPLEMENTED: unknown method None");
    fails(call("KV/Put", 1, "a", 2, LARGE.repeat(3)), "RESOURCE_EXHAUSTED");
  }

  static void manyCalls() throws Exception {
    for (int round = 0; round < 10; round++) {
      var calls = new ArrayList<Future<Empty>>();
      for (int i = 0; i < 50; i++) calls.add(call("KV/Put", 1, "many/" + i, 2, "x"));
      for (var c : calls) c.get();
    }
  }

  // It has three times the pool for requests. Behind a proxy, it must fit into what the proxy may borrow.
  static void burst() throws Exception {
    var calls = new ArrayList<Future<Empty>>();
    for (int i = 0; i < 50; i++) calls.add(call("KV/Txn", 1, message(2, 3, 3, "a", 7, LARGE)));
    for (var c : calls) c.get();
  }

  public static void main(String[] args) throws Exception {
    var builder = NettyChannelBuilder.forTarget(args[0]).maxInboundMessageSize(64 << 20);
    channel = builder.usePlaintext().build(); // Debian's Netty has no ALPN, which TLS would need
    keys();
    keepAlive();
    largeValues();
    errors();
    manyCalls();
    burst();
    channel.shutdownNow();
  }
}
