// SPDX-License-Identifier: Apache-2.0
//
// Finds out how much of its quota etcd uses. Only the metrics page shows that
// to every user.
#include "leasehold/etcd/store.hpp"

namespace leasehold::internal::etcd {

namespace {

std::uint64_t metric_in(std::string_view text, const std::string& name) {
  auto at = text.find('\n' + name + ' ');
  if (at == text.npos)
    return 0;
  text.remove_prefix(at + name.size() + 2);
  auto value
    = parse_number<double>(text.substr(0, text.find('\n'))).value_or(0);
  return value > 0 && value < 1e18 ? static_cast<std::uint64_t>(value) : 0;
}

std::string read_metrics(const cluster& all, const host& to,
                         const socket_address& address, int stop) {
  constexpr std::size_t enough = 4 << 20;
  auto end = limit_clock::now()
             + std::min<duration>(all.timeout, std::chrono::seconds{1});
  std::string reply;
  try {
    auto link = open_socket(all, to, address, "", end, stop);
    link.send("GET /metrics HTTP/1.0\r\nHost: " + to.authority() + "\r\n\r\n",
              end);
    while (reply.size() < enough && link.receive(reply, end, stop))
      ; // until the server closes the connection
  } catch (const std::runtime_error&) {
    // The text that has arrived so far is still used.
  }
  // Drops the last line if it is incomplete.
  return reply.substr(0, reply.rfind('\n') + 1);
}

} // namespace

store_space read_space(const std::shared_ptr<table>& on, int stop) {
  for (std::size_t i = 0; i < on->hosts.size(); ++i) {
    auto& to = on->hosts[(on->turn + i) % on->hosts.size()];
    for (auto& address : server_addresses(to.name, to.port).addresses) {
      auto text = read_metrics(*on, to, address, stop);
      store_space result{
        metric_in(text, "etcd_mvcc_db_total_size_in_use_in_bytes"),
        metric_in(text, "etcd_server_quota_backend_bytes")};
      if (result.quota_bytes == 0)
        continue;
      if (result.used_bytes > result.quota_bytes / 2)
        result.warning
          = "etcd has used "
            + std::to_string(result.used_bytes / (result.quota_bytes / 100 + 1))
            + "% of its quota, and refuses all writes when that is full; start "
              "it with "
              "--auto-compaction-retention=5m, or raise its "
              "--quota-backend-bytes";
      if (result.used_bytes > 0)
        return result;
    }
  }
  return {};
}

} // namespace leasehold::internal::etcd
