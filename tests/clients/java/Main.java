// Arguments: URL CA CERTIFICATE KEY
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;

ByteSequence bytes(String text) {
  return ByteSequence.from(text.getBytes());
}

void main(String[] args) throws Exception {
  try (Client client = Client.builder().endpoints(args[0]).authority("server")
      .sslContext(tls -> tls.trustManager(new File(args[1])).keyManager(new File(args[2]), new File(args[3])))
      .user(bytes("alice")).password(bytes("secret")).build()) {
    var event = new CompletableFuture<ByteSequence>();
    client.getWatchClient().watch(bytes("/key"), WatchOption.builder().withRevision(1).build(),
        response -> response.getEvents().forEach(one -> event.complete(one.getKeyValue().getValue())));
    long lease = client.getLeaseClient().grant(3600).get().getID();
    ByteSequence lock = client.getLockClient().lock(bytes("/lock"), lease).get().getKey();
    var kv = client.getKVClient();
    kv.put(bytes("/key"), bytes("hello"), PutOption.builder().withLeaseId(lease).build()).get();
    client.getLockClient().unlock(lock).get();
    IO.println("watched " + event.get());
    IO.println("read " + kv.get(bytes("/key")).get().getKvs().get(0).getValue());
    IO.println("denied " + kv.put(bytes("other"), bytes("")).handle((_, error) -> error).get());
  }
  System.exit(0);
}
