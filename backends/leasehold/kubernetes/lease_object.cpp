// SPDX-License-Identifier: Apache-2.0
#include "leasehold/kubernetes/lease_object.hpp"

#include "leasehold/support/text.hpp"

#include <nlohmann/json.hpp>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include <algorithm>

namespace leasehold::internal::kubernetes {

namespace {

using nlohmann::json;

constexpr auto table_label = "leasehold/table";
constexpr auto group_label = "leasehold/group";
constexpr auto work_annotation = "leasehold/work";
constexpr auto record_annotation = "leasehold/record";

constexpr std::size_t longest_label = 63;

// -- names --------------------------------------------------------------------

const unsigned char* bytes_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

unsigned char* bytes_of(std::string& text) {
  return reinterpret_cast<unsigned char*>(text.data());
}

std::string hash_of(std::string_view text) {
  std::string sum(SHA256_DIGEST_LENGTH, '\0');
  SHA256(bytes_of(text), text.size(), bytes_of(sum));
  return to_hex(sum.substr(0, 12));
}

/// As much of `text` as Kubernetes allows in a part of a name.
std::string slug_of(std::string_view text, std::size_t most) {
  auto result = to_lower(text.substr(0, most));
  std::ranges::replace_if(result, std::not_fn(is_alphanumeric), '-');
  result.erase(result.find_last_not_of('-') + 1);
  result.erase(0, result.find_first_not_of('-'));
  return result.empty() ? "x" : result;
}

/// A table's name has no hyphen, so only a hashed one can be 63 bytes long.
std::string table_slug(std::string_view table) {
  auto plain = slug_of(table, longest_label - 1);
  if (plain == replace_all(table, "_", "-"))
    return plain;
  plain.resize(longest_label - 24, '-');
  return plain + hash_of(table);
}

/// The fleet's records are one group. So are those of each semaphore or shared
/// lock, whose work IDs are equal up to their first '#'.
std::string group_of(std::string_view work_id) {
  if (work_id.starts_with(reserved_prefix))
    return "fleet";
  auto end = work_id.find('#');
  return end == work_id.npos ? "" : hash_of(work_id.substr(0, end));
}

// -- the record's annotation --------------------------------------------------

std::string to_base64(std::string_view bytes) {
  std::string result((bytes.size() + 2) / 3 * 4 + 1, '\0');
  EVP_EncodeBlock(bytes_of(result), bytes_of(bytes),
                  static_cast<int>(bytes.size()));
  result.pop_back();
  return result;
}

std::string from_base64(std::string_view text) {
  std::string result(text.size(), '\0');
  auto size = EVP_DecodeBlock(bytes_of(result), bytes_of(text),
                              static_cast<int>(text.size()));
  size -= (text.ends_with("=") ? 1 : 0) + (text.ends_with("==") ? 1 : 0);
  result.resize(static_cast<std::size_t>(std::max(size, 0)));
  return result;
}

std::string annotation_of(const lease_object& x) {
  return join({"1", x.awaits_token ? "drawn" : "stored", hex_digits(x.write_id),
               std::to_string(x.lasts_us), std::to_string(x.ends_us),
               to_base64(to_bytes(x.rec))},
              " ");
}

bool read_annotation(const std::string& text, lease_object& to) {
  // No sum of these times and a ttl overflows.
  auto is_time
    = [](std::int64_t x) { return x / (std::int64_t{1} << 60) == 0; };
  auto words = split(text, ' ');
  if (words.size() != 6 || words[0] != "1"
      || !is_one_of(words[1], {"drawn", "stored"}))
    return false;
  auto write_id = parse_number<std::uint64_t>(words[2], 16);
  auto lasts_us = parse_number<std::int64_t>(words[3]);
  auto ends_us = parse_number<std::int64_t>(words[4]);
  auto rec = backend::record_from(from_base64(words[5]));
  if (!write_id || !lasts_us || !ends_us || !rec || !is_time(*lasts_us)
      || !is_time(*ends_us) || !is_time(rec->expires_us))
    return false;
  to.awaits_token = words[1] == "drawn";
  to.write_id = *write_id;
  to.lasts_us = *lasts_us;
  to.ends_us = *ends_us;
  to.rec = std::move(*rec);
  return to.awaits_token || to.rec.exists();
}

// -- JSON ---------------------------------------------------------------------

/// Removes a member from an object. Null if there is no such member.
json take_member(json& from, const char* key) {
  json result;
  if (auto pos = from.find(key); pos != from.end()) {
    result = std::move(*pos);
    from.erase(pos);
  }
  return result;
}

std::string take_text(json& from, const char* key) {
  auto value = take_member(from, key);
  auto* text = value.get_ptr<std::string*>();
  return text != nullptr ? std::move(*text) : "";
}

json take_object(json& from, const char* key) {
  auto value = take_member(from, key);
  return value.is_object() ? value : json::object();
}

/// `printable` would cut a name that the user has to type.
std::string whole_name(const std::string& name) {
  auto is_plain
    = [](char c) { return is_alphanumeric(c) || c == '-' || c == '.'; };
  return std::ranges::all_of(name, is_plain) ? '"' + name + '"'
                                             : printable(name);
}

lease_object read_lease(json& lease) {
  lease_object x;
  auto metadata = take_object(lease, "metadata");
  auto annotations = take_object(metadata, "annotations");
  x.name = take_text(metadata, "name");
  auto version = take_text(metadata, "resourceVersion");
  x.uid = take_text(metadata, "uid");
  x.version = parse_number<std::int64_t>(version).value_or(0);
  x.work_id = take_text(annotations, work_annotation);
  if (!read_annotation(take_text(annotations, record_annotation), x)
      || x.work_id.empty())
    x.damage = "the Lease " + whole_name(x.name)
               + " holds no record that this version can read; if it is "
                 "damaged, remove it with kubectl delete lease";
  else if (metadata.contains("deletionTimestamp"))
    x.damage = "the Lease " + whole_name(x.name)
               + " is deleted, but waits for a finalizer; remove that";
  else if (x.version <= 0 || x.uid.empty())
    x.damage = "the API server gives the Lease " + printable(x.name)
               + " the resourceVersion " + printable(version)
               + ", which cannot be a token; use another store";
  // The API server keeps these by itself if a write leaves them out.
  take_member(metadata, "managedFields");
  metadata["annotations"] = std::move(annotations);
  metadata["labels"] = take_object(metadata, "labels");
  x.foreign = metadata.dump();
  return x;
}

std::string micro_time(std::int64_t time_us) {
  auto text = rfc3339(time_us);
  return text.insert(text.size() - 1, "000");
}

} // namespace

std::string name_of(std::string_view table, std::string_view work_id) {
  auto slug = slug_of(work_id, longest_label);
  return table_slug(table) + '.' + slug
         + (slug == work_id ? "" : '.' + hash_of(work_id));
}

std::string selector_of(std::string_view table, std::string_view prefix) {
  auto result = std::string{table_label} + '=' + table_slug(table);
  if (auto group = group_of(prefix); !group.empty())
    result.append(",").append(group_label).append("=").append(group);
  return result;
}

std::string to_json(std::string_view table, const lease_object& x) {
  json lease;
  auto& metadata = lease["metadata"];
  if (!x.uid.empty()) {
    metadata = json::parse(x.foreign);
    // Without the uid, a write would bring a deleted Lease back.
    metadata["uid"] = x.uid;
    metadata["resourceVersion"] = std::to_string(x.version);
  }
  metadata["name"] = name_of(table, x.work_id);
  metadata["labels"][table_label] = table_slug(table);
  if (auto group = group_of(x.work_id); !group.empty())
    metadata["labels"][group_label] = group;
  metadata["annotations"][work_annotation] = x.work_id;
  metadata["annotations"][record_annotation] = annotation_of(x);
  // The spec is for people. The store never reads it.
  if (!x.rec.released()) {
    auto& spec = lease["spec"];
    spec["holderIdentity"] = x.rec.holder_id;
    spec["acquireTime"] = micro_time(x.rec.acquired_us);
    spec["renewTime"] = micro_time(x.rec.updated_us);
    spec["leaseDurationSeconds"] = std::clamp<std::int64_t>(
      (x.rec.expires_us - x.rec.updated_us + 999'999) / 1'000'000, 1,
      INT32_MAX);
  }
  lease["apiVersion"] = "coordination.k8s.io/v1";
  lease["kind"] = "Lease";
  return lease.dump();
}

std::string deletion_of(const lease_object& x) {
  json options;
  options["preconditions"]["uid"] = x.uid;
  options["preconditions"]["resourceVersion"] = std::to_string(x.version);
  return options.dump();
}

api_answer read_answer(std::string_view body) {
  // Nothing deeper is kept, because copying and writing JSON are recursive.
  auto is_shallow = [](int depth, auto, auto&) { return depth < 16; };
  auto all = json::parse(std::string{body}, is_shallow, false);
  auto kind = take_text(all, "kind");
  // The Status with which the server ends a request that is late has no kind.
  api_answer result{is_one_of(kind, {"Lease", "LeaseList", "Status"})
                    || take_text(all, "status") == "Failure"};
  if (kind == "Lease")
    result.leases.push_back(read_lease(all));
  for (auto& item : take_member(all, "items"))
    result.leases.push_back(read_lease(item));
  auto metadata = take_object(all, "metadata");
  auto details = take_object(all, "details");
  result.next_page = take_text(metadata, "continue");
  result.message = take_text(all, "message");
  result.reason = take_text(all, "reason");
  result.names_lease = take_text(details, "kind") == "leases";
  return result;
}

} // namespace leasehold::internal::kubernetes
