#include "core/base/rope.h"

#include <algorithm>

namespace metastore {

std::string Rope::join(std::size_t offset) && {
  if (shared_.empty() && offset == 0) return std::move(copied_);
  std::string joined;
  joined.reserve(size() - offset);
  each_part([&](BytesView part) {
    const std::size_t skipped = std::min(offset, part.size());
    offset -= skipped;
    joined.append(part.substr(skipped));
  });
  return joined;
}

}  // namespace metastore
