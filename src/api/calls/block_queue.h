// A queue with access by position, whose items never move. It allocates once for sixteen items; std::deque would
// allocate for each one of more than 256 bytes.
#ifndef METASTORE_API_CALLS_BLOCK_QUEUE_H_
#define METASTORE_API_CALLS_BLOCK_QUEUE_H_

#include <cstddef>
#include <deque>
#include <utility>
#include <vector>

namespace metastore::api {

template <typename Item>
class BlockQueue {
 public:
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  Item& operator[](std::size_t at) { return blocks_[(first_ + at) / block_items][(first_ + at) % block_items]; }
  const Item& operator[](std::size_t at) const {
    return blocks_[(first_ + at) / block_items][(first_ + at) % block_items];
  }
  Item& front() { return blocks_.front()[first_]; }

  Item& push_back(Item&& item) {
    if ((first_ + size_++) % block_items == 0) blocks_.emplace_back().reserve(block_items);
    return blocks_.back().emplace_back(std::move(item));
  }
  /// The item is destroyed with the last one of its block.
  void pop_front() {
    --size_;
    first_ = (first_ + 1) % block_items;
    if (first_ == 0) blocks_.pop_front();
  }

 private:
  static constexpr std::size_t block_items = 16;

  std::deque<std::vector<Item>> blocks_;
  std::size_t first_ = 0;
  std::size_t size_ = 0;
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_BLOCK_QUEUE_H_
