#include "sim/faults/read_during_install.h"

#include <string>

#include "sim/transport/wire.h"

namespace metastore::sim {

void ReadDuringInstall::on_installing(Machine& machine, std::uint64_t number) {
  if (!plan_.reads_during_install || machine.serving() == nullptr) return;
  const mvcc::Store& store = machine.replica().store();
  std::string key;
  store.range(mvcc::KeyRange::all(), store.current_revision(), [&key](mvcc::Record record) {
    if (record.is_missing()) key = record.key();
    return key.empty();
  });
  if (key.empty()) return;
  // The install takes one job of the log and one of the engine. The values come before, between or after them.
  machine.stall_fetches(prng_.between(Duration(), slow_write(plan_) * 2));
  const auto submit = [&](const Request& request) {
    transports_.of(number).submit(method_of(request), Bytes::copy_of(encode_request(request)),
                                  plan_.election_timeout * 10);
  };
  submit(Get{.keys = {key, ""}, .is_serializable = true});
  submit(Get{.keys = {key, all_keys().end}, .limit = 2, .is_serializable = true});
  submit(HashKv{});
}

}  // namespace metastore::sim
