// etcd3 logs in without its grpcOptions, so that connection names the server by its IP address. Node refuses such a
// name, and the client hangs. So each connection gets the name that the certificates have.
const tls = require("tls");

const { connect } = tls;
tls.connect = (options, ...rest) => connect({ ...options, servername: "server" }, ...rest);
