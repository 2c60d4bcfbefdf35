// What an operator can do about a failed system call. A remedy never suggests to repeat the call, because failed
// storage operations are not retried; recovery finds out what is durable (law 4).
#ifndef METASTORE_STORAGE_POSIX_REMEDY_POSIX_H_
#define METASTORE_STORAGE_POSIX_REMEDY_POSIX_H_

#include <cerrno>

namespace metastore::storage {

inline const char* remedy_for(int error) {
  switch (error) {
    case ENOSPC:
    case EDQUOT:
      return "make room on its disk and start again";
    case EIO:
      // LMDB also reports EIO if a full disk accepted only a part of a write.
      return "its disk is full or broken: make room and start again, or move all files to a good disk. If some "
             "cannot be read, 'metastore snapshot save --salvage' saves the rest";
    case EROFS:
    case EACCES:
    case EPERM:
      return "make it writable for this user and start again";
    case EFBIG:
      return "raise the limit of a file's size (ulimit -f) and start again";
    case EMFILE:
    case ENFILE:
      return "raise the limit of open files (ulimit -n) and start again";
    case ENOENT:
    case ENOTDIR:
    case EISDIR:
    case ELOOP:
    case ENAMETOOLONG:
      return "fix that, or correct the path";
    default:
      return "fix that and start again";
  }
}

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_POSIX_REMEDY_POSIX_H_
