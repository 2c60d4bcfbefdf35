// What `metastore archive` prints. Keys and names reach a terminal only as text.
#ifndef METASTORE_TOOLS_ARCHIVE_ARCHIVE_TEXT_H_
#define METASTORE_TOOLS_ARCHIVE_ARCHIVE_TEXT_H_

#include <string>

#include "archive/moment.h"
#include "archive/queries.h"
#include "core/base/json_text.h"
#include "tools/archive/archive_flags.h"

namespace metastore::tools {

/// "revision 5 at 2026-12-30T14:05:00.000000Z"
std::string stamp_text(const archive::Stamp& stamp);
/// One line: the history's number and its members.
std::string heading_of(const archive::History& history, std::size_t number);
/// A line for each span and each gap.
std::string spans_text(const archive::History& history);
/// A line for each step of a member's clock.
std::string steps_text(const archive::History& history);
/// Lines that name the nearest points of the history that can be restored, and what lies between them.
std::string nearest_text(const archive::History& history, const archive::Target& target);
/// Lines that say why a time names no certain state, and which states it may mean.
std::string doubt_text(const archive::TimeMatch& moment);
/// A line of text or JSON for each change that the entry has made of the command's keys.
std::string changes_text(const mvcc::Store& store, const archive::Entry& entry, const ArchiveCommand& command,
                         std::size_t history);
/// Adds "revision" and "time".
void write_stamp(JsonText& json, const archive::Stamp& stamp);
/// The heading, the spans and the steps.
JsonText history_json(const archive::History& history, std::size_t number);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_ARCHIVE_ARCHIVE_TEXT_H_
