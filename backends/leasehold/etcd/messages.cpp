// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/messages.hpp"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

namespace leasehold::internal::etcd {

namespace {

// The numbers of fields in etcd's rpc.proto and kv.proto.
// clang-format off
namespace of_header { enum { cluster_id = 1, revision = 3 }; }
namespace of_pair { enum { key = 1, mod_revision = 3, value = 5 }; }
namespace of_range { enum { key = 1, end = 2, limit = 3, revision = 4 }; }
namespace of_range_reply { enum { pairs = 2 }; }
namespace of_put { enum { key = 1, value = 2, lease = 3, ignore_value = 5 }; }
namespace of_compare { enum { result = 1, target = 2, key = 3, mod_revision = 6, value = 7 }; }
namespace of_step { enum { range = 1, put = 2, erase = 3, txn = 4 }; }
namespace of_txn { enum { compare = 1, success = 2 }; }
namespace of_txn_reply { enum { header = 1, succeeded = 2, steps = 3 }; }
namespace of_login { enum { name = 1, password = 2 }; }
namespace of_login_reply { enum { token = 2 }; }
namespace of_grant { enum { ttl = 1 }; }
namespace of_grant_reply { enum { id = 2 }; }
namespace of_watch { enum { create = 1, key = 1 }; }
namespace of_watch_reply { enum { canceled = 4, events = 11 }; }
namespace of_event { enum { pair = 2 }; }

// clang-format on

constexpr std::int64_t result_greater = 1;
constexpr std::int64_t target_mod_revision = 2;
constexpr std::int64_t target_value = 3;

// Encodes one field. A protobuf message is just its fields, concatenated.

std::string field(std::uint32_t tag, const std::string& bytes) {
  std::string result;
  protozero::pbf_writer{result}.add_bytes(tag, bytes);
  return result;
}

std::string field(std::uint32_t tag, std::int64_t number) {
  std::string result;
  protozero::pbf_writer{result}.add_int64(tag, number);
  return result;
}

std::vector<std::string_view> each_in(std::string_view message,
                                      std::uint32_t tag) {
  std::vector<std::string_view> result;
  protozero::pbf_reader in{message.data(), message.size()};
  while (in.next(tag, protozero::pbf_wire_type::length_delimited)) {
    auto found = in.get_view();
    result.emplace_back(found.data(), found.size());
  }
  return result;
}

std::string_view bytes_in(std::string_view message, std::uint32_t tag) {
  auto all = each_in(message, tag);
  return all.empty() ? "" : all.back();
}

std::int64_t number_in(std::string_view message, std::uint32_t tag) {
  protozero::pbf_reader in{message.data(), message.size()};
  return in.next(tag, protozero::pbf_wire_type::varint) ? in.get_int64() : 0;
}

key_value read_pair(std::string_view pair) {
  return {std::string{bytes_in(pair, of_pair::key)},
          std::string{bytes_in(pair, of_pair::value)},
          number_in(pair, of_pair::mod_revision)};
}

void add_found(std::string_view step, step_result& to) {
  auto range = bytes_in(step, of_step::range);
  for (auto pair : each_in(range, of_range_reply::pairs))
    to.found.push_back(read_pair(pair));
}

} // namespace

transaction& transaction::if_revision_is(const std::string& key,
                                         std::int64_t revision) {
  bytes_
    += field(of_txn::compare, field(of_compare::target, target_mod_revision)
                                + field(of_compare::key, key)
                                + field(of_compare::mod_revision, revision));
  return *this;
}

transaction& transaction::if_value_is_above(const std::string& key,
                                            const std::string& bound) {
  bytes_ += field(of_txn::compare, field(of_compare::result, result_greater)
                                     + field(of_compare::target, target_value)
                                     + field(of_compare::key, key)
                                     + field(of_compare::value, bound));
  return *this;
}

transaction& transaction::get(const key_range& range) {
  auto request = field(of_range::key, range.key)
                 + field(of_range::limit, range.limit)
                 + field(of_range::revision, range.revision);
  // etcd treats an empty range end differently from an absent one.
  if (!range.end.empty())
    request += field(of_range::end, range.end);
  return add_step(of_step::range, request);
}

transaction& transaction::put(const std::string& key, const std::string& value,
                              std::int64_t timer) {
  return add_step(of_step::put, field(of_put::key, key)
                                  + field(of_put::lease, timer)
                                  + field(of_put::value, value));
}

transaction& transaction::touch(const std::string& key) {
  return add_step(of_step::put,
                  field(of_put::key, key) + field(of_put::ignore_value, 1));
}

transaction& transaction::erase(const std::string& key,
                                const std::string& end) {
  return add_step(of_step::erase,
                  field(of_range::key, key)
                    + (end.empty() ? "" : field(of_range::end, end)));
}

transaction& transaction::nest(const transaction& inner) {
  return add_step(of_step::txn, inner.bytes_);
}

transaction& transaction::add_step(std::uint32_t kind,
                                   const std::string& request) {
  bytes_ += field(of_txn::success, field(kind, request));
  return *this;
}

transaction_result read_transaction(std::string_view reply) {
  transaction_result result;
  auto header = bytes_in(reply, of_txn_reply::header);
  result.cluster_id = number_in(header, of_header::cluster_id);
  result.revision = number_in(header, of_header::revision);
  for (auto step : each_in(reply, of_txn_reply::steps)) {
    auto& to = result.steps.emplace_back();
    add_found(step, to);
    auto nested = bytes_in(step, of_step::txn);
    to.succeeded = number_in(nested, of_txn_reply::succeeded) != 0;
    for (auto inner : each_in(nested, of_txn_reply::steps))
      add_found(inner, to);
  }
  return result;
}

std::string login_request(const std::string& user,
                          const std::string& password) {
  return field(of_login::name, user) + field(of_login::password, password);
}

std::string read_login(std::string_view reply) {
  return std::string{bytes_in(reply, of_login_reply::token)};
}

std::string timer_request(std::chrono::seconds length) {
  return field(of_grant::ttl, length.count());
}

std::int64_t read_timer(std::string_view reply) {
  return number_in(reply, of_grant_reply::id);
}

std::string watch_request(const std::string& key) {
  return field(of_watch::create, field(of_watch::key, key));
}

watch_result read_watch(std::string_view reply) {
  watch_result result;
  result.is_cancelled = number_in(reply, of_watch_reply::canceled) != 0;
  for (auto event : each_in(reply, of_watch_reply::events))
    result.written.push_back(read_pair(bytes_in(event, of_event::pair)));
  return result;
}

} // namespace leasehold::internal::etcd
