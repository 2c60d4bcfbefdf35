#include "core/base/bytes.h"

#include <new>

#include "core/base/assert.h"

namespace metastore {

char* copy_bytes(char* out, BytesView bytes) {
  // If g++ knew this bound, it would replace memcpy with `rep movs`.
  const volatile std::size_t piece_bytes = 2'048;
  while (!bytes.empty()) {
    const std::size_t size = bytes.copy(out, piece_bytes);
    bytes.remove_prefix(size);
    out += size;
  }
  return out;
}

Bytes Bytes::allocate(std::size_t size) {
  Bytes bytes;
  if (size == 0) return bytes;
  void* memory = ::operator new(sizeof(Block) + size);
  bytes.block_ = new (memory) Block{1};
  bytes.data_ = static_cast<char*>(memory) + sizeof(Block);
  bytes.size_ = size;
  return bytes;
}

void Bytes::release(Block* block) {
  block->~Block();
  ::operator delete(block);
}

Bytes Bytes::copy_of(BytesView view) {
  return build(view.size(), [view](char* out) { copy_bytes(out, view); });
}

const char* Bytes::detach() && {
  ASSERT(block_ == nullptr || data_ == reinterpret_cast<const char*>(block_ + 1));
  block_ = nullptr;
  size_ = 0;
  return std::exchange(data_, nullptr);
}

Bytes Bytes::attach(const char* data, std::size_t size) {
  Bytes bytes;
  if (data == nullptr) return bytes;
  bytes.block_ = reinterpret_cast<Block*>(const_cast<char*>(data)) - 1;
  bytes.data_ = data;
  bytes.size_ = size;
  return bytes;
}

Bytes Bytes::slice(std::size_t offset, std::size_t size) const {
  ASSERT(offset <= size_);
  ASSERT(size <= size_ - offset);
  if (size == 0) return Bytes();
  Bytes part(*this);
  part.data_ += offset;
  part.size_ = size;
  return part;
}

}  // namespace metastore
