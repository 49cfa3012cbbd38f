// SPDX-License-Identifier: Apache-2.0
#include "leasehold/tls/store_tls.hpp"

#include "leasehold/url/url_reader.hpp"

#include <utility>

namespace leasehold::internal {

store_tls::store_tls(tls_files files, std::string server_name)
  : files_(std::move(files)), server_name_(std::move(server_name)) {
  // nop
}

std::shared_ptr<store_tls> store_tls::take(url_reader& in, bool is_secure) {
  auto take_one = [&](const std::string& key) {
    if (!in.has(key))
      return std::string{};
    auto value = in.take(key, "");
    // Someone may have pasted a key in place of its file name.
    if (value.empty() || value.contains("-----"))
      in.refuse("needs a name as the value of " + key);
    in.show(key, value);
    is_secure = true;
    return value;
  };
  tls_files files{take_one("ssl-ca"), take_one("ssl-cert"),
                  take_one("ssl-key")};
  auto name = take_one("ssl-name");
  if (files.certificate.empty() != files.key.empty())
    in.refuse("has only one of ssl-cert and ssl-key; a client certificate "
              "needs both");
  if (!is_secure)
    return nullptr;
  return std::make_shared<store_tls>(std::move(files), std::move(name));
}

tls_session store_tls::start(const std::string& host,
                             std::string_view protocol) {
  std::lock_guard guard{mtx_};
  if (!context_)
    context_.emplace(files_, tls_role::store_client);
  return {context_->current(), server_name_.empty() ? host : server_name_,
          protocol};
}

std::string store_tls::explain(std::string problem) const {
  if (problem.ends_with("our CA"))
    problem += ", which ssl-ca=FILE in the URL names";
  else if (problem.ends_with("its CA") && files_.certificate.empty())
    problem += "; the URL names none: add ssl-cert=FILE and ssl-key=FILE";
  return problem;
}

} // namespace leasehold::internal
