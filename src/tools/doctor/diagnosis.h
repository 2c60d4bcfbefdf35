// What `metastore doctor` finds, and how it is printed.
#ifndef METASTORE_TOOLS_DOCTOR_DIAGNOSIS_H_
#define METASTORE_TOOLS_DOCTOR_DIAGNOSIS_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace metastore::tools::doctor {

enum class Level : std::uint8_t {
  problem,  ///< It will cost data, security or availability.
  advice,   ///< The checklist recommends more.
};

struct Finding {
  Level level = Level::problem;
  std::string_view check;  ///< A literal.
  std::string fact;
  std::string effect;
  std::string remedy;
  std::vector<std::string> members = {};  ///< Empty if it is about the cluster.
  bool operator==(const Finding&) const = default;
};

struct Diagnosis {
  /// Members with the same finding share it. `member` is empty for the cluster.
  void add(const std::string& member, Finding finding);
  /// Whether all members were checked, and no finding is a problem.
  bool is_ok() const;
  /// Both are printable, whatever a server has sent.
  std::string text() const;
  std::string json() const;

  std::vector<std::string> members;  ///< Those that were checked.
  std::vector<Finding> findings;
  std::vector<std::string> failures;  ///< Why an endpoint was not checked.
  /// Checks that cannot tell yet, each with its members, or with none if it is about the cluster.
  std::map<std::string, std::vector<std::string>> unchecked;
};

}  // namespace metastore::tools::doctor

#endif  // METASTORE_TOOLS_DOCTOR_DIAGNOSIS_H_
