// Asks the members of an etcd cluster for the facts that drift.h compares. It only reads. The peer port gives the
// members and the hashes, and knows no users. The client port gives applied indexes and leases, if it admits this
// member's own certificate. Source: etcd's etcdserver/corrupt.go, api/etcdhttp/peer.go and api/v3rpc/maintenance.go.
#ifndef METASTORE_SERVER_TAKEOVER_DRIFT_CHECK_ASIO_H_
#define METASTORE_SERVER_TAKEOVER_DRIFT_CHECK_ASIO_H_

#include "backup/conversion.h"
#include "server/flags/configuration.h"
#include "server/takeover/drift.h"

namespace metastore::server {

/// `conversion` is staged or tried. The call blocks and has a loop of its own, so any thread can make it. It returns
/// as soon as a member answers as MetaStore, because clients may be waiting for a later conversion.
DriftVerdict check_drift(const Configuration& configuration, backup::Conversion& conversion);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_TAKEOVER_DRIFT_CHECK_ASIO_H_
