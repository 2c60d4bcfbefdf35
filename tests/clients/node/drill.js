// npm's etcd3 in the random drill. tests/drill/application.py describes its arguments and its output.
const { once } = require("events");
const { readFileSync } = require("fs");
const { setTimeout: sleep } = require("timers/promises");
const { Etcd3 } = require("etcd3");
require("./server_name.js");

const prefix = "/app/random/";
const [ttl, ...hosts] = process.argv.slice(2);
const [rootCertificate, certChain, privateKey] = ["both.pem", "library.pem", "library.key"].map((f) => readFileSync(f));
const deadline = () => ({ deadline: Date.now() + 5000 });
const options = {
  hosts,
  credentials: { rootCertificate, certChain, privateKey },
  auth: { username: "app", password: "first", callOptions: deadline },
  defaultCallOptions: (call) => (call.isStream ? {} : deadline()),
  // No circuit breaker. If its trial call meets an invalid token, the retry waits for that trial, and all calls hang for
  // ever. That happens on etcd too.
  faultHandling: { host: () => ({ execute: async (call) => call() }) },
  grpcOptions: { "grpc.max_receive_message_length": -1 },
};
let client = new Etcd3(options);
const report = (...words) => console.log(words.join(" ").replaceAll("\n", " "));

async function put(number) {
  const key = `${prefix}node/${number}`;
  report("put", key, (await client.put(key).value("v")).header.revision);
}

async function watch() {
  const revision = Number((await client.get(prefix).exec()).header.revision);
  report("listed", revision);
  const watcher = client.watch().prefix(prefix).startRevision(revision + 1).watcher();
  watcher.on("connected", (response) => report("created", response.header.revision));
  watcher.on("put", (pair) => report("event", pair.mod_revision));
  await once(watcher, "end").catch((error) => {
    // The library sends no further watch on a stream that has refused one. That happens on etcd too.
    if (error.message.includes("invalid auth token")) client = new Etcd3(options);
    throw error;
  });
}

async function lease() {
  const held = client.lease(Number(ttl));
  held.on("keepaliveSucceeded", (response) => report("renewed", response.ID));
  throw (await once(held, "lost"))[0];
}

[put, watch, ...(ttl > 0 ? [lease] : [])].forEach(async (activity) => {
  for (let number = 0; ; number++) {
    await activity(number).catch((error) => report("failed", activity.name, error));
    await sleep(500);
  }
});
