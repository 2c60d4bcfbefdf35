#include "sim/cluster/trace_disk.h"

#include "recorder/block_reader.h"

namespace metastore::sim {

void TraceDisk::start(server::LocalMember& member, port::Loop& loop, std::unique_ptr<WorkerSim> worker,
                      port::Logger& log) {
  worker_ = std::move(worker);
  recorder_ = std::make_unique<recorder::Recorder>(
      member.replica(), tuning_.trace_bytes, tuning_.trace_retention,
      recorder::RecorderPorts{loop, files_, files_, *worker_, member.checkpointer(), log});
  ASSERT(recorder_->start().ok());
  earlier_files_ = 0;
  for (const auto& [name, bytes] : files_.contents)
    earlier_files_ = std::max(earlier_files_, recorder::number_in(name, recorder::turns_suffix).value_or(0));
  member.record_with(*recorder_);
}

void TraceDisk::stop() {
  worker_.reset();
  recorder_.reset();
}

void TraceDisk::on_effects(const Effects& effects) {
  if (recorder_ == nullptr || !effects.checkpoint) return;
  files_.room = UINT64_MAX;
  if ((effects.checkpoint->erases_bytes == 0 && !effects.defragment) || !prng_.chance(tuning_.trace_fault_percent, 100))
    return;
  if (prng_.chance(1, 2)) return worker_->stall_next(prng_.between(Duration(), Duration::seconds(20)));
  files_.room = prng_.below(2'000);
}

std::string TraceDisk::check_base(const std::string& name) {
  const recorder::FileRange files = *recorder::files_of_base(name);
  for (const std::uint64_t number : {files.first, files.last}) {
    if (number <= earlier_files_) continue;
    // The ring may have removed the file, or have failed to write it.
    auto file = recorder::FileReader::open(files_, recorder::numbered_name(number, recorder::turns_suffix));
    if (!file) continue;
    const recorder::TraceHead head = file.value().next_head().value();
    const recorder::Block anchor = *file.value().next().value();
    recorder::LogEntries log;
    recorder::AnchorLoader loader(head, anchor, log);
    if (const auto status = recorder::read_rows(files_, name, loader); !status) return status.error().message();
    if (!loader.finish_records()) return name + " does not have the records of anchor " + std::to_string(number);
  }
  return "";
}

}  // namespace metastore::sim
