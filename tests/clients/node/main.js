// Arguments: URL CA CERTIFICATE KEY
const { once } = require("events");
const { readFileSync } = require("fs");
const { Etcd3 } = require("etcd3");
require("./server_name.js");

async function main(hosts, ...files) {
  const [rootCertificate, certChain, privateKey] = files.map((path) => readFileSync(path));
  const client = new Etcd3({
    hosts,
    credentials: { rootCertificate, certChain, privateKey },
    auth: { username: "alice", password: "secret" },
  });
  const event = once(await client.watch().key("/key").create(), "put");
  await client.lock("/lock").do(() => client.lease(3600).put("/key").value("hello").exec());
  console.log(`watched ${(await event)[0].value}`);
  console.log(`read ${await client.get("/key")}`);
  await client.put("other").value("").exec().catch((error) => console.log(`denied ${error}`));
  process.exit(0);
}

main(...process.argv.slice(2));
