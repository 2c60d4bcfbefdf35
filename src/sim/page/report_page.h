// Writes a run as one self-contained HTML page, without network access or other files. It shows a lane for each member,
// client and watcher, the messages between them, and the state of each member at every moment. It checks nothing, and
// leaves out only quiet stretches of very long runs, and marks them.
#ifndef METASTORE_SIM_PAGE_REPORT_PAGE_H_
#define METASTORE_SIM_PAGE_REPORT_PAGE_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "sim/page/diagram.h"

namespace metastore::sim {

/// `title` names the run, `verdict` is its last line, and `plan` lists its settings, in lines.
std::string report_page(Diagram& diagram, std::string_view title, std::string_view verdict, std::string_view plan);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PAGE_REPORT_PAGE_H_
