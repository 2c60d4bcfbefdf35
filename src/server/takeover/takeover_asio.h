// Takes over a data directory before the member boots: finishes an interrupted swap of files, and converts etcd's data.
// A conversion runs on a thread of its own. Meanwhile the loop logs its progress and answers probes at
// --listen-metrics-urls, so that a supervisor does not kill the member. The first conversion of a cluster is refused if
// the data of its members differ (drift.h).
#ifndef METASTORE_SERVER_TAKEOVER_TAKEOVER_ASIO_H_
#define METASTORE_SERVER_TAKEOVER_TAKEOVER_ASIO_H_

#include <string>

#include "core/base/result.h"
#include "core/host/port/engine.h"
#include "core/host/port/executors.h"
#include "core/host/port/network.h"
#include "net/loop_asio.h"
#include "server/flags/configuration.h"
#include "storage/posix/files_posix.h"

namespace metastore::server {

struct TakeoverPorts {
  net::LoopAsio& loop;
  port::Network& network;
  port::Logger& logger;
  storage::PosixFiles& files;
  port::Engines& engines;
};

/// `has_log_elsewhere`: --wal-dir is ignored, because the data directory has a log. Errors: a sentence.
Status<std::string> take_over(const Configuration& configuration, bool has_log_elsewhere, const TakeoverPorts& ports);

/// Whether this machine has the addresses at which the member would listen. It uses other ports, because etcd may run.
Status<std::string> check_addresses(const Configuration& configuration, port::Loop& loop, port::Network& network);

/// After the boot: keeps etcd out of the directory from now on. Errors: a sentence.
Status<std::string> keep_etcd_out(storage::PosixFiles& files, port::Logger& logger);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_TAKEOVER_TAKEOVER_ASIO_H_
