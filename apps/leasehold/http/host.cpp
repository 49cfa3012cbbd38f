// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/host.hpp"

#include "leasehold/support/default_holder.hpp"
#include "leasehold/support/text.hpp"

#include <arpa/inet.h>
#include <netdb.h>

#include <algorithm>
#include <array>
#include <memory>

namespace leasehold::app::http {

namespace {

bool is_address(const std::string& name) {
  in6_addr ignored{};
  return inet_pton(AF_INET, name.c_str(), &ignored) == 1
         || inet_pton(AF_INET6, name.c_str(), &ignored) == 1;
}

} // namespace

std::string name_in_host(std::string_view host) {
  if (host.starts_with('['))
    return internal::to_lower(host.substr(1, host.find(']') - 1));
  auto name = host.substr(0, host.find(':'));
  if (name.ends_with('.'))
    name.remove_suffix(1);
  return internal::to_lower(name);
}

bool may_answer_to(const std::string& name, const std::string& own,
                   const std::vector<std::string>& more) {
  constexpr std::array<std::string_view, 4> private_endings{
    ".localhost", ".local", ".internal", ".home.arpa"};
  return name.find('.') == std::string::npos || is_address(name) || name == own
         || std::ranges::any_of(
           private_endings, [&](auto ending) { return name.ends_with(ending); })
         || std::ranges::contains(more, name, internal::to_lower);
}

std::string full_machine_name() {
  addrinfo wish{};
  wish.ai_flags = AI_CANONNAME;
  addrinfo* found = nullptr;
  if (getaddrinfo(internal::host_name().c_str(), nullptr, &wish, &found) != 0)
    return {};
  std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner{found, freeaddrinfo};
  return found->ai_canonname != nullptr
           ? internal::to_lower(found->ai_canonname)
           : "";
}

} // namespace leasehold::app::http
