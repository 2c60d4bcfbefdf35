// jetcd in the random drill. tests/drill/application.py describes its arguments and its output.
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.common.exception.CompactedException;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import java.io.File;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;

public class Drill {
  interface Activity {
    void run() throws Exception;
  }

  static final String PREFIX = "/app/random/";
  static final String POLICY = System.getProperty("policy", "round_robin");
  static Client client;
  static int puts;

  static ByteSequence bytes(String text) {
    return ByteSequence.from(text.getBytes());
  }

  static void report(String line) {
    IO.println(line.replace('\n', ' '));
  }

  static void put() throws Exception {
    String key = PREFIX + "java/" + POLICY + "/" + puts++;
    var response = client.getKVClient().put(bytes(key), bytes("v")).get(5, SECONDS);
    report("put " + key + " " + response.getHeader().getRevision());
  }

  // The library also reports the errors after which it resumes.
  static void watch() throws Exception {
    long revision = client.getKVClient().get(bytes(PREFIX)).get(5, SECONDS).getHeader().getRevision();
    report("listed " + revision);
    var option = WatchOption.builder().isPrefix(true).withRevision(revision + 1).withCreateNotify(true).build();
    var ended = new CompletableFuture<Void>();
    try (var _ = client.getWatchClient().watch(bytes(PREFIX), option, response -> {
      if (response.isCreatedNotify()) report("created " + response.getHeader().getRevision());
      response.getEvents().forEach(event -> report("event " + event.getKeyValue().getModRevision()));
    }, error -> {
      report("failed watch " + error);
      if (error instanceof CompactedException) ended.complete(null);
    }, () -> ended.complete(null))) {
      ended.get();
    }
  }

  static void lease(long ttl) throws Exception {
    long id = client.getLeaseClient().grant(ttl).get(5, SECONDS).getID();
    var ended = new CompletableFuture<Void>();
    var observer = Observers.<LeaseKeepAliveResponse>builder().onNext(_ -> report("renewed " + id))
        .onError(error -> {
          report("failed lease " + error);
          if (error.toString().contains("lease not found")) ended.complete(null);
        }).onCompleted(() -> ended.complete(null)).build();
    try (var _ = client.getLeaseClient().keepAlive(id, observer)) {
      ended.get();
    }
  }

  static void repeat(String name, Activity activity) {
    new Thread(() -> {
      for (;; LockSupport.parkNanos(500_000_000)) {
        try {
          activity.run();
        } catch (Exception error) {
          report("failed " + name + " " + error);
        }
      }
    }).start();
  }

  static void main(String[] args) throws Exception {
    client = Client.builder().endpoints(Arrays.copyOfRange(args, 1, args.length)).authority("server")
        .loadBalancerPolicy(POLICY)
        .sslContext(tls -> tls.trustManager(new File("both.pem"))
            .keyManager(new File("library.pem"), new File("library.key")))
        .maxInboundMessageSize(Integer.MAX_VALUE).user(bytes("app")).password(bytes("first")).build();
    repeat("put", Drill::put);
    repeat("watch", Drill::watch);
    if (!args[0].equals("0")) repeat("lease", () -> lease(Long.parseLong(args[0])));
  }
}
