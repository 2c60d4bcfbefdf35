#include "storage/fetcher.h"

#include <utility>

#include "core/host/port/remedy.h"
#include "core/mvcc/hash.h"
#include "storage/schema.h"

namespace metastore::storage {

port::StorageStatus fetch_checked(port::RecordSource& source, std::span<port::RecordRead> reads,
                                  port::RecordSource::Lane lane) {
  if (const port::StorageStatus status = source.fetch(reads, lane); !status) return status;
  for (const auto& [record, message, is_found] : reads) {
    if (!is_found || mvcc::hash_of({message, record.digest.size}, record.revision, false) == record.digest.hash)
      continue;
    return port::damage_error(source.name() +
                              " is damaged: " + describe_row(Table::records, NumberKey(record.revision).view()) +
                              ": the hash of its value does not match");
  }
  return Done{};
}

void Fetcher::fetch(std::vector<mvcc::Fetch> fetches) {
  for (mvcc::Fetch& fetch : fetches) (fetch.is_bulk ? bulk_ : light_).waiting.push_back(std::move(fetch));
  light_.begin();
  bulk_.begin();
}

void Fetcher::Lane::begin() {
  if (!under_way.empty() || waiting.empty()) return;
  reads.clear();
  for (std::uint64_t bytes = 0; !waiting.empty() && (bytes == 0 || bytes < owner.job_bytes_); waiting.pop_front()) {
    Fetched& fetched = under_way.emplace_back(Fetched{waiting.front().id, {}});
    for (const mvcc::Wanted& record : waiting.front().records) {
      fetched.messages.push_back(Bytes::build(record.digest.size, [&](char* out) { reads.push_back({record, out}); }));
      bytes += record.digest.size;
    }
  }
  worker.submit(*this);
}

void Fetcher::Lane::done() {
  // After a failure, the lane stays busy.
  if (!status) return owner.inbox_.storage_failed(status.error());
  auto read = reads.begin();
  for (Fetched& fetched : std::exchange(under_way, {})) {
    for (Bytes& message : fetched.messages) {
      if (!read++->is_found) message = Bytes();
    }
    owner.inbox_.post(std::move(fetched));
  }
  begin();
}

}  // namespace metastore::storage
