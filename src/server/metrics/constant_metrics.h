// etcd's metrics of work that MetaStore never does. Monitoring templates report an error for a missing one.
#ifndef METASTORE_SERVER_METRICS_CONSTANT_METRICS_H_
#define METASTORE_SERVER_METRICS_CONSTANT_METRICS_H_

#include "server/metrics/metrics_page.h"

namespace metastore::server {

void write_constant_metrics(MetricsPage& page);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_METRICS_CONSTANT_METRICS_H_
