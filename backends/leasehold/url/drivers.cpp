// SPDX-License-Identifier: Apache-2.0
#include "leasehold/url/drivers.hpp"

#include "leasehold/backend/memory.hpp"
#include "leasehold/url/url_reader.hpp"

#include <algorithm>
#include <array>
#include <memory>

namespace leasehold::internal {

namespace {

source_parts configure_memory(const std::string& text,
                              const backend::store_options& options) {
  url_reader in{text, options};
  if (in.has_authority || !in.path.empty() || !in.query.empty())
    in.refuse("takes nothing after the colon");
  auto root = std::make_shared<backend::memory_store>(options.clock,
                                                      options.max_state_bytes);
  auto no_schema = [] { return backend::failure{}; };
  return {"memory:", "", [root] { return root->share(); }, no_schema,
          no_schema};
}

constexpr store_client memory_client{configure_memory};

std::string how_to_link(const std::string& component,
                        const std::string& package) {
  return "link leasehold::" + component
         + " or, if leasehold was built without it, install " + package
         + " and build again";
}

} // namespace

std::span<const store_driver> store_drivers() {
  static const std::array<store_driver, 9> all{{
    {"sqlite", {"sqlite3"}, "", how_to_link("sqlite", "libsqlite3-dev")},
    {"postgresql",
     {"postgres", "pgsql"},
     "5432",
     how_to_link("postgresql", "libpq-dev")},
    {"mysql", {"mariadb"}, "3306", how_to_link("mysql", "libmariadb-dev")},
    {"redis",
     {"valkey", "rediss", "valkeys"},
     "6379",
     how_to_link("redis", "libhiredis-dev")},
    {"etcd",
     {"etcds"},
     "2379",
     how_to_link("etcd", "libnghttp2-dev and libprotozero-dev")},
    {"kubernetes",
     {"k8s"},
     "6443",
     how_to_link("kubernetes", "libboost-dev and nlohmann-json3-dev")},
    {"memory", {}, "", "", &memory_client},
    {"leasehold",
     {},
     "4800",
     "link leasehold::network and call leasehold::enable_node_urls()"},
    {"soci", {}, "", "link leasehold::soci"},
  }};
  return all;
}

void link_client(std::string_view scheme, const store_client& client) {
  find_driver(scheme)->client = &client;
}

const store_client& client_of(const store_driver& driver) {
  if (auto* client = driver.client.load())
    return *client;
  throw invalid_input{"store URL " + std::string{driver.scheme}
                      + ": is not enabled in this program; " + driver.advice};
}

const store_driver* find_driver(std::string_view scheme) {
  for (auto& x : store_drivers())
    if (x.scheme == scheme || std::ranges::contains(x.aliases, scheme))
      return &x;
  return nullptr;
}

} // namespace leasehold::internal
