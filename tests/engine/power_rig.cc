#include "tests/engine/power_rig.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdarg>
#include <utility>

#include "core/base/assert.h"

extern "C" {
int __real_open(const char* path, int flags, ...);
int __real_close(int descriptor);
int __real_close_range(unsigned first, unsigned last, int flags);
ssize_t __real_pwrite(int descriptor, const void* bytes, std::size_t size, off_t offset);
ssize_t __real_write(int descriptor, const void* bytes, std::size_t size);
ssize_t __real_writev(int descriptor, const iovec* parts, int count);
int __real_fdatasync(int descriptor);
int __real_fsync(int descriptor);
int __real_msync(void* address, std::size_t size, int flags);
void* __real_mmap(void* address, std::size_t size, int protection, int flags, int descriptor, off_t offset);
int __real_munmap(void* address, std::size_t size);
int __real_stat64(const char* path, struct stat64* status);
int __real_truncate64(const char* path, off_t size);
}

namespace metastore::rig {

namespace {

constexpr std::uint64_t sector = 512;

port::StorageError off() { return {"the power is gone"}; }

std::size_t size_of(int descriptor) { return static_cast<std::size_t>(::lseek(descriptor, 0, SEEK_END)); }

}  // namespace

Disk* Disk::current_ = nullptr;

Disk::Disk(Prng prng) : prng_(prng) {
  ASSERT(current_ == nullptr);
  current_ = this;
}

Disk::~Disk() {
  ASSERT(open_.empty());
  current_ = nullptr;
}

Disk::Image::~Image() { __real_close(seen); }

bool Disk::begin(Operation operation) {
  if (!powered_) return false;
  ++count_;
  last_ = operation;
  if (count_ == off_at_) powered_ = false;
  return powered_;
}

void Disk::put(std::string& bytes, const Write& write) {
  bytes.resize(std::max<std::size_t>(bytes.size(), write.offset + write.bytes.size()));
  bytes.replace(write.offset, write.bytes.size(), write.bytes);
}

std::string Disk::real_path(std::string_view path) const {
  const auto found = names_.find(path.substr(root.size() + 1));
  return found == names_.end() ? "" : "/proc/self/fd/" + std::to_string(found->second->seen);
}

int Disk::open_file(std::string_view path, int flags) {
  const std::string name(path.substr(root.size() + 1));
  auto found = names_.find(name);
  if (found == names_.end()) {
    if ((flags & O_CREAT) == 0) return errno = ENOENT, -1;
    if (!begin(create_file)) return errno = EIO, -1;
    auto image = std::make_shared<Image>();
    image->seen = ::memfd_create("power-rig", MFD_CLOEXEC);
    ASSERT(image->seen >= 0);
    found = names_.emplace(name, std::move(image)).first;
  }
  const int descriptor = __real_open(real_path(path).c_str(), O_RDWR | O_CLOEXEC);
  ASSERT(descriptor >= 0);
  open_[descriptor] = {found->second, (flags & O_DSYNC) != 0};
  return descriptor;
}

long Disk::write_file(int descriptor, BytesView bytes, std::uint64_t offset) {
  const Open& open = open_.at(descriptor);
  Image& image = *open.image;
  const bool was_powered = powered_;
  const bool powered = begin(open.writes_through ? write_meta : write_page);
  if (!was_powered) return errno = EIO, -1;
  Write write{offset, std::string(bytes)};
  const bool is_durable = powered && open.writes_through && !lies_;
  if (is_durable) put(image.durable, write);
  if (!is_durable) image.pending.push_back(std::move(write));
  if (!powered) return errno = EIO, -1;
  return __real_pwrite(image.seen, bytes.data(), bytes.size(), static_cast<off_t>(offset));
}

int Disk::sync_file(int descriptor) {
  if (!begin(sync_data)) return errno = EIO, -1;
  if (lies_) return 0;
  Image& image = *open_.at(descriptor).image;
  for (const Write& write : image.pending) put(image.durable, write);
  image.pending.clear();
  image.durable.resize(size_of(image.seen));
  return 0;
}

int Disk::truncate_file(std::string_view path, std::uint64_t size) {
  if (!begin(cut_file)) return errno = EIO, -1;
  return __real_truncate64(real_path(path).c_str(), static_cast<off_t>(size));
}

void Disk::on_mapped(int descriptor, BytesView bytes) {
  ASSERT(mapped_ == nullptr);
  mapped_ = open_.at(descriptor).image;
  map_ = bytes;
}

void Disk::find_mapped_writes() {
  if (!powered_) return;
  static const std::string zeros(4096, '\0');
  const BytesView durable = mapped_->durable;
  mapped_->pending.clear();
  for (std::size_t offset = 0; offset < map_.size(); offset += zeros.size()) {
    const BytesView page = map_.substr(offset, zeros.size());
    if (page != (offset < durable.size() ? durable.substr(offset, zeros.size()) : zeros))
      mapped_->pending.push_back({offset, std::string(page)});
  }
}

int Disk::sync_map(BytesView part) {
  ASSERT(mapped_ != nullptr);
  find_mapped_writes();
  if (!begin(sync_pages)) return errno = EIO, -1;
  if (lies_) return 0;
  put(mapped_->durable, {static_cast<std::uint64_t>(part.data() - map_.data()), std::string(part)});
  return 0;
}

void Disk::before_unmap(const void* address) {
  if (mapped_ == nullptr || address != map_.data()) return;
  find_mapped_writes();
  mapped_.reset();
}

/// Each sector written since the last sync survives or not, and so does the file's new size. The probability differs
/// between crashes.
void Disk::rebuild(Image& image) {
  const std::uint64_t kept_of_four = prng_.below(5);
  for (const Write& write : image.pending) {
    const std::uint64_t end = write.offset + write.bytes.size();
    for (std::uint64_t begin = write.offset; begin < end;) {
      const std::uint64_t next = std::min(end, begin - begin % sector + sector);
      if (prng_.below(4) < kept_of_four) {
        put(image.durable, {begin, write.bytes.substr(begin - write.offset, next - begin)});
      }
      begin = next;
    }
  }
  image.pending.clear();
  if (prng_.below(4) < kept_of_four) image.durable.resize(size_of(image.seen));
  __real_close(image.seen);
  image.seen = ::memfd_create("power-rig", MFD_CLOEXEC);
  ASSERT(image.seen >= 0);
  const std::string& bytes = image.durable;
  ASSERT(__real_pwrite(image.seen, bytes.data(), bytes.size(), 0) == static_cast<ssize_t>(bytes.size()));
}

void Disk::power_on() {
  ASSERT(open_.empty());
  if (!prng_.chance(1, 2)) names_ = durable_names_;
  for (const auto& [name, image] : names_) rebuild(*image);
  durable_names_ = names_;
  powered_ = true;
  off_at_ = 0;
}

port::StorageResult<std::unique_ptr<port::File>> Disk::open(std::string_view, port::OpenMode) {
  return port::StorageError{"the rig's files can be opened only by system calls"};
}

port::StorageResult<std::vector<std::string>> Disk::list(std::string_view directory) {
  std::vector<std::string> names;
  names.reserve(names_.size());
  for (const auto& [path, image] : names_) names.push_back(path.substr(directory.size() + 1));
  return names;
}

port::StorageStatus Disk::rename(std::string_view from, std::string_view to) {
  const bool was_powered = powered_;
  const bool powered = begin(rename_file);
  if (!was_powered) return off();
  // A rename under way may or may not have happened.
  auto node = names_.extract(std::string(from));
  ASSERT(!node.empty());
  node.key() = std::string(to);
  names_.erase(node.key());
  names_.insert(std::move(node));
  if (!powered) return off();
  return Done{};
}

port::StorageStatus Disk::remove(std::string_view path) {
  if (!powered_) return off();
  names_.erase(std::string(path));
  return Done{};
}

port::StorageStatus Disk::sync_directory(std::string_view) {
  if (!begin(sync_names)) return off();
  durable_names_ = names_;
  return Done{};
}

}  // namespace metastore::rig

using metastore::rig::Disk;

extern "C" {

int __wrap_open(const char* path, int flags, ...) {
  std::va_list arguments;
  va_start(arguments, flags);
  const mode_t mode = (flags & O_CREAT) != 0 ? va_arg(arguments, mode_t) : 0;
  va_end(arguments);
  Disk* const disk = Disk::current();
  return disk != nullptr && disk->has(path) ? disk->open_file(path, flags) : __real_open(path, flags, mode);
}

/// LMDB calls open, and the engine open64.
[[gnu::alias("__wrap_open")]] int __wrap_open64(const char* path, int flags, ...);

int __wrap_close(int descriptor) {
  Disk* const disk = Disk::current();
  if (disk != nullptr && disk->has(descriptor)) disk->close_file(descriptor);
  return __real_close(descriptor);
}

/// The check of the file closes all inherited descriptors. The simulated disk must stay open, because it stands for
/// hardware, although it is kept in descriptors.
int __wrap_close_range(unsigned first, unsigned last, int flags) {
  return Disk::current() != nullptr ? 0 : __real_close_range(first, last, flags);
}

ssize_t __wrap_pwrite(int descriptor, const void* bytes, std::size_t size, off_t offset) {
  Disk* const disk = Disk::current();
  if (disk == nullptr || !disk->has(descriptor)) return __real_pwrite(descriptor, bytes, size, offset);
  return disk->write_file(descriptor, {static_cast<const char*>(bytes), size}, static_cast<std::uint64_t>(offset));
}

/// LMDB seeks and then writes several pages at once.
ssize_t __wrap_writev(int descriptor, const iovec* parts, int count) {
  Disk* const disk = Disk::current();
  if (disk == nullptr || !disk->has(descriptor)) return __real_writev(descriptor, parts, count);
  std::string bytes;
  for (int i = 0; i < count; ++i) bytes.append(static_cast<const char*>(parts[i].iov_base), parts[i].iov_len);
  const off_t offset = ::lseek(descriptor, 0, SEEK_CUR);
  const long written = disk->write_file(descriptor, bytes, static_cast<std::uint64_t>(offset));
  if (written > 0) ::lseek(descriptor, offset + written, SEEK_SET);
  return written;
}

ssize_t __wrap_write(int descriptor, const void* bytes, std::size_t size) {
  Disk* const disk = Disk::current();
  if (disk == nullptr || !disk->has(descriptor)) return __real_write(descriptor, bytes, size);
  const iovec part{const_cast<void*>(bytes), size};
  return __wrap_writev(descriptor, &part, 1);
}

int __wrap_fdatasync(int descriptor) {
  Disk* const disk = Disk::current();
  return disk != nullptr && disk->has(descriptor) ? disk->sync_file(descriptor) : __real_fdatasync(descriptor);
}

int __wrap_fsync(int descriptor) {
  Disk* const disk = Disk::current();
  return disk != nullptr && disk->has(descriptor) ? disk->sync_file(descriptor) : __real_fsync(descriptor);
}

void* __wrap_mmap(void* address, std::size_t size, int protection, int flags, int descriptor, off_t offset) {
  void* const map = __real_mmap(address, size, protection, flags, descriptor, offset);
  Disk* const disk = Disk::current();
  if (disk != nullptr && disk->has(descriptor) && (protection & PROT_WRITE) != 0) {
    ASSERT(map != MAP_FAILED && offset == 0);
    disk->on_mapped(descriptor, {static_cast<const char*>(map), size});
  }
  return map;
}

int __wrap_msync(void* address, std::size_t size, int flags) {
  Disk* const disk = Disk::current();
  if (disk == nullptr || (flags & MS_SYNC) == 0) return __real_msync(address, size, flags);
  return disk->sync_map({static_cast<const char*>(address), size});
}

int __wrap_munmap(void* address, std::size_t size) {
  if (Disk* const disk = Disk::current()) disk->before_unmap(address);
  return __real_munmap(address, size);
}

int __wrap_stat64(const char* path, struct stat64* status) {
  const Disk* const disk = Disk::current();
  return __real_stat64(disk != nullptr && disk->has(path) ? disk->real_path(path).c_str() : path, status);
}

int __wrap_truncate64(const char* path, off_t size) {
  Disk* const disk = Disk::current();
  if (disk == nullptr || !disk->has(path)) return __real_truncate64(path, size);
  return disk->truncate_file(path, static_cast<std::uint64_t>(size));
}

}  // extern "C"
