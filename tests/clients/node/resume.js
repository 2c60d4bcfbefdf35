// The link breaks in the middle of a catch-up, and the library resumes after the last header. Arguments: HOST PORT
const { once } = require("events");
const net = require("net");
const { Etcd3 } = require("etcd3");

async function main(host, port) {
  const direct = new Etcd3({ hosts: `${host}:${port}` });
  for (let i = 0; i < 300; i++) await direct.put("key").value("v".repeat(10000));
  const sockets = [];
  const relay = net.createServer((client) => {
    const server = net.connect(port, host);
    sockets.push(client, server);
    client.on("error", () => server.destroy()).pipe(server).on("error", () => client.destroy()).pipe(client);
  });
  await once(relay.listen(0, host), "listening");
  const watcher = new Etcd3({ hosts: `${host}:${relay.address().port}` }).watch().key("key").startRevision("2").watcher();
  let events = 0;
  watcher.on("put", () => {
    if (++events > 1) return;
    sockets.forEach((socket) => socket.destroy());
    direct.delete().key("key").exec();
  });
  await once(watcher, "delete");
  console.log(`${events} events`);
  process.exit(0);
}

main(...process.argv.slice(2));
