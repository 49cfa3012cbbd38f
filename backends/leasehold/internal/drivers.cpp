// SPDX-License-Identifier: Apache-2.0
#include "leasehold/internal/drivers.hpp"

#include "leasehold/backend/memory.hpp"
#include "leasehold/internal/url_reader.hpp"

#include <algorithm>
#include <array>
#include <memory>

namespace leasehold::internal {

// Each is defined in NAME/NAME_source.cpp.
store_driver sqlite_driver();
store_driver postgres_driver();
store_driver mysql_driver();
store_driver redis_driver();

namespace {

source_parts configure_memory(const std::string& text,
                              const backend::store_options& options) {
  url_reader in{text, options};
  if (in.has_authority || !in.path.empty() || !in.query.empty())
    in.refuse("takes nothing after the colon");
  auto root = std::make_shared<backend::memory_store>(options.clock,
                                                      options.max_state_bytes);
  auto no_schema = [] { return failure{}; };
  return {"memory:", "", [root] { return root->share(); }, no_schema,
          no_schema};
}

source_parts configure_node(const std::string& text,
                            const backend::store_options& options) {
  if (auto read = node_url_reader.load())
    return read(text, options);
  throw invalid_url{
    "store URL leasehold: is not enabled in this program; link "
    "leasehold::network and call leasehold::enable_node_urls()"};
}

} // namespace

std::atomic<decltype(store_driver::configure)> node_url_reader{nullptr};

std::span<const store_driver> store_drivers() {
  static const std::array all{
    sqlite_driver(),
    postgres_driver(),
    mysql_driver(),
    redis_driver(),
    store_driver{"memory", {}, "", configure_memory, "", nullptr},
    store_driver{"leasehold", {}, "4800", configure_node, "", nullptr},
  };
  return all;
}

const store_driver* find_driver(std::string_view scheme) {
  for (auto& x : store_drivers())
    if (x.scheme == scheme
        || std::count(x.aliases.begin(), x.aliases.end(), scheme) != 0)
      return &x;
  return nullptr;
}

} // namespace leasehold::internal
