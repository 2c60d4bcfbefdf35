// Values that are made like Kubernetes' objects: field names that repeat, names that objects of one kind share, and
// random ids. So they are neither one repeated byte nor noise, and the same number gives the same bytes.
#ifndef METASTORE_TESTS_BENCH_KUBERNETES_OBJECTS_H_
#define METASTORE_TESTS_BENCH_KUBERNETES_OBJECTS_H_

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/prng.h"
#include "tools/bench/wire.h"

namespace metastore::bench {

class ObjectMaker {
 public:
  /// Its objects have between `bytes_min` and `bytes_max` bytes.
  ObjectMaker(std::string_view kind, std::uint64_t bytes_min, std::uint64_t bytes_max) : prng_(1, kind) {
    for (int i = 0; i < templates; ++i) {
      std::string& object = templates_.emplace_back(std::string("k8s\0", 4));
      object += bytes_field(1, bytes_field(1, "v1") + bytes_field(2, kind));
      const std::uint64_t bytes = prng_.between(bytes_min, bytes_max);
      while (object.size() < bytes) object += field();
      object.resize(bytes);
    }
  }

  /// The object `number`, as the write `sequence` leaves it.
  std::string make(std::uint64_t number, std::uint64_t sequence) {
    std::string object = templates_[number % templates];
    for (std::size_t at = id_distance / 4; at + id_bytes < object.size(); at += id_distance) {
      object.replace(at, id_bytes, id());
    }
    std::memcpy(object.data() + object.size() - sizeof sequence, &sequence, sizeof sequence);
    return object;
  }

  static std::uint64_t sequence_of(std::string_view object) {
    std::uint64_t sequence = 0;
    if (object.size() >= sizeof sequence) std::memcpy(&sequence, &object.back() + 1 - sizeof sequence, sizeof sequence);
    return sequence;
  }

 private:
  /// Like deployments: their pods differ only in ids, addresses and times.
  static constexpr int templates = 200;
  static constexpr std::size_t id_bytes = 32;
  static constexpr std::size_t id_distance = 512;

  std::string id() {
    std::string digits(id_bytes, '0');
    for (std::size_t i = 0, bits = 0; i < id_bytes; ++i, bits >>= 4) {
      if (i % 8 == 0) bits = prng_.below(std::uint64_t{1} << 32);
      digits[i] = "0123456789abcdef"[bits & 15];
    }
    return digits;
  }

  std::string word() {
    static constexpr std::string_view words[] = {"metadata",
                                                 "labels",
                                                 "annotations",
                                                 "ownerReferences",
                                                 "containers",
                                                 "image",
                                                 "imagePullPolicy",
                                                 "resources",
                                                 "limits",
                                                 "requests",
                                                 "cpu",
                                                 "memory",
                                                 "volumeMounts",
                                                 "mountPath",
                                                 "env",
                                                 "valueFrom",
                                                 "secretKeyRef",
                                                 "ports",
                                                 "containerPort",
                                                 "protocol",
                                                 "readinessProbe",
                                                 "httpGet",
                                                 "periodSeconds",
                                                 "securityContext",
                                                 "tolerations",
                                                 "conditions",
                                                 "lastTransitionTime",
                                                 "containerStatuses",
                                                 "restartCount",
                                                 "serviceAccountName",
                                                 "nodeName",
                                                 "terminationMessagePath"};
    return std::string(words[prng_.below(std::size(words))]);
  }

  /// A part of managedFields, a label, or a setting with a name of its own.
  std::string field() {
    const std::string name = word();
    const std::string other = word();
    switch (prng_.below(4)) {
      case 0:
        return bytes_field(11, bytes_field(1, "app.kubernetes.io/" + name) + bytes_field(2, other));
      case 1:
        return bytes_field(7, bytes_field(1, name) + bytes_field(2, other + "-" + id().substr(0, 10)));
      default:
        return bytes_field(17, R"({"f:)" + name + R"(":{".":{},"f:)" + other + R"(":{}}})");
    }
  }

  Prng prng_;
  std::vector<std::string> templates_;
};

}  // namespace metastore::bench

#endif  // METASTORE_TESTS_BENCH_KUBERNETES_OBJECTS_H_
