// What the examples share: calls of the JSON gateway, with libcurl. Failures are exceptions.
#ifndef METASTORE_EXAMPLES_CPP_STORE_H_
#define METASTORE_EXAMPLES_CPP_STORE_H_

#include <absl/strings/escaping.h>
#include <curl/curl.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <future>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>

using Json = nlohmann::json;

inline std::string encode(const std::string& text) { return absl::Base64Escape(text); }

inline std::string value(const Json& kv) {
  std::string text;
  absl::Base64Unescape(kv.value("value", ""), &text);
  return text;
}

/// The range of all keys that begin with `folder` and a slash. '0' is the character after the slash.
inline Json under(const std::string& folder) {
  return {{"key", encode(folder + '/')}, {"range_end", encode(folder + '0')}};
}

/// Returns the response's body. A stream is read until its second line. A timeout of 0 is none.
inline std::string post(const std::string& route, const Json& request, long timeout_seconds = 0) {
  const char* endpoint = std::getenv("ENDPOINT");
  const std::string url = "http://" + std::string(endpoint ? endpoint : "127.0.0.1:2379") + "/v3/" + route;
  const curl_write_callback append = [](char* data, size_t, size_t size, void* out) {
    return std::ranges::count(static_cast<std::string*>(out)->append(data, size), '\n') < 2 ? size : 0;
  };
  std::string body;
  const std::unique_ptr<CURL, void (*)(CURL*)> curl(curl_easy_init(), curl_easy_cleanup);
  curl_easy_setopt(curl.get(), CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl.get(), CURLOPT_COPYPOSTFIELDS, request.dump().c_str());
  curl_easy_setopt(curl.get(), CURLOPT_TIMEOUT, timeout_seconds);
  curl_easy_setopt(curl.get(), CURLOPT_WRITEFUNCTION, append);
  curl_easy_setopt(curl.get(), CURLOPT_WRITEDATA, &body);
  const CURLcode result = curl_easy_perform(curl.get());
  if (result != CURLE_OK && result != CURLE_WRITE_ERROR)
    throw std::runtime_error(url + ": " + curl_easy_strerror(result));
  long status = 0;
  curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &status);
  if (status != 200) throw std::runtime_error(url + ": " + body);
  return body;
}

inline Json call(const std::string& route, const Json& request, long timeout_seconds = 0) {
  return Json::parse(post(route, request, timeout_seconds));
}

/// Returns once `keys` may differ from the response `read`. The first message of a watch only confirms it.
inline void wait_for_change(Json keys, const Json& read) {
  keys["start_revision"] = std::stoll(read["header"]["revision"].get<std::string>()) + 1;
  post("watch", {{"create_request", keys}});
}

/// A lease that is kept alive. The lease's keys end with it.
class Session {
 public:
  ~Session() { stop_.set_value(); }

  const std::string& lease() const { return lease_; }
  bool is_lost_within(std::chrono::milliseconds time) const {
    return keeper_.wait_for(time) == std::future_status::ready;
  }
  /// Waits until the lease is lost, and throws the reason.
  void wait() { keeper_.get(); }

 private:
  void keep_alive(std::future<void> stop) const {
    while (stop.wait_for(std::chrono::seconds(3)) == std::future_status::timeout) {
      if (!call("lease/keepalive", {{"ID", lease_}}, 5)["result"].contains("TTL"))
        throw std::runtime_error("the lease is lost");
    }
    call("lease/revoke", {{"ID", lease_}});
  }

  const std::string lease_ = call("lease/grant", {{"TTL", 15}})["ID"];
  std::promise<void> stop_;
  std::future<void> keeper_ = std::async(std::launch::async, &Session::keep_alive, this, stop_.get_future());
};

#endif  // METASTORE_EXAMPLES_CPP_STORE_H_
