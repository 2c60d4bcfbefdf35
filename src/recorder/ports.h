// What the flight recorder uses of its member. All of it outlives the recorder.
#ifndef METASTORE_RECORDER_PORTS_H_
#define METASTORE_RECORDER_PORTS_H_

#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "storage/checkpointer.h"

namespace metastore::recorder {

struct RecorderPorts {
  port::Loop& loop;
  port::Files& files;  ///< The trace's directory.
  port::Files& data;   ///< Empty if the member has no engine.
  port::Worker& worker;
  storage::Checkpointer* checkpointer;  ///< Null if the member has no engine.
  port::Logger& log;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_PORTS_H_
