// The requests of one connection that have arrived in part, in the order in which their clients last sent something for
// them. The first one has been silent for longest. The list runs through nodes that the streams keep, so that a request
// allocates nothing.
#ifndef METASTORE_API_HTTP2_UNFINISHED_REQUESTS_H_
#define METASTORE_API_HTTP2_UNFINISHED_REQUESTS_H_

#include <optional>
#include <utility>

#include "core/base/time.h"

namespace metastore::api {

class UnfinishedRequests {
 public:
  struct Node {
    bool is_listed = false;
    Instant received_at;
    Node* previous = nullptr;
    Node* next = nullptr;
  };

  /// Another part of the request has arrived, and it is not complete.
  void on_part(Node& node, Instant now) {
    remove(node);
    node = {true, now, last_, nullptr};
    (last_ == nullptr ? first_ : last_->next) = &node;
    last_ = &node;
  }
  /// The request is complete, or never will be. A node that is not listed changes nothing.
  void remove(Node& node) {
    if (!node.is_listed) return;
    const Node removed = std::exchange(node, {});
    (removed.previous == nullptr ? first_ : removed.previous->next) = removed.next;
    (removed.next == nullptr ? last_ : removed.next->previous) = removed.previous;
  }
  std::optional<Instant> silent_since() const {
    return first_ == nullptr ? std::nullopt : std::optional(first_->received_at);
  }

 private:
  Node* first_ = nullptr;
  Node* last_ = nullptr;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP2_UNFINISHED_REQUESTS_H_
