#include "storage/fetcher.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/host/port/remedy.h"
#include "core/mvcc/hash.h"
#include "storage/schema.h"

namespace metastore::storage {

port::StorageStatus fetch_checked(port::RecordSource& source, std::span<port::RecordRead> reads,
                                  port::RecordSource::Lane lane) {
  TRY(source.fetch(reads, lane));
  for (const auto& [record, message, is_found] : reads) {
    if (!is_found || mvcc::hash_of({message, record.digest.size}, record.revision, false) == record.digest.hash)
      continue;
    return port::damage_error(source.name() +
                              " is damaged: " + describe_row(Table::records, NumberKey(record.revision).view()) +
                              ": the hash of its value does not match");
  }
  return Done{};
}

port::StorageStatus fetch_scanned(port::Engine& engine, std::span<port::RecordRead> reads) {
  if (reads.empty()) return Done{};
  TRY(fetch_checked(engine, reads, port::Engine::Lane::scan));
  const auto lost = std::ranges::find(reads, false, &port::RecordRead::is_found);
  if (lost == reads.end()) return Done{};
  return port::damage_error(engine.name() + " is damaged: " +
                            describe_row(Table::records, NumberKey(lost->record.revision).view()) + " is missing");
}

Fetcher::Fetcher(port::RecordSource& source, port::Worker& light, port::Worker& bulk, port::Inbox& inbox,
                 std::uint64_t job_bytes)
    : source_(source), inbox_(inbox), job_bytes_(job_bytes) {
  add_lane(light_, light);
  add_lane(bulk_, bulk);
}

void Fetcher::add_lane(Queue& queue, port::Worker& worker) {
  const auto lane = static_cast<port::RecordSource::Lane>(lanes_.size());
  ASSERT(lane <= port::RecordSource::Lane::last);
  queue.idle.push_back(&lanes_.emplace_back(*this, queue, worker, lane));
}

void Fetcher::fetch(std::vector<mvcc::Fetch> fetches) {
  for (mvcc::Fetch& fetch : fetches) (fetch.is_bulk ? bulk_ : light_).waiting.push_back(std::move(fetch));
  begin_jobs(light_);
  begin_jobs(bulk_);
}

void Fetcher::begin_jobs(Queue& queue) {
  while (!queue.waiting.empty() && !queue.idle.empty()) {
    Lane* const lane = queue.idle.front();
    queue.idle.pop_front();
    lane->begin();
  }
}

void Fetcher::Lane::begin() {
  std::deque<mvcc::Fetch>& waiting = queue.waiting;
  reads.clear();
  for (std::uint64_t bytes = 0; !waiting.empty() && (bytes == 0 || bytes < owner.job_bytes_); waiting.pop_front()) {
    if (bytes > 0 && !queue.idle.empty() && bytes + waiting.front().bytes() > owner.job_bytes_) break;
    Fetched& fetched = under_way.emplace_back(Fetched{waiting.front().id, {}});
    fetched.messages.reserve(waiting.front().records.size());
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
  queue.idle.push_back(this);
  begin_jobs(queue);
}

}  // namespace metastore::storage
