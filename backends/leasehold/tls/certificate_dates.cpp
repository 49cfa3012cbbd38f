// SPDX-License-Identifier: Apache-2.0
#include "leasehold/tls/certificate_dates.hpp"

#include "leasehold/duration.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <optional>
#include <utility>

namespace leasehold::internal {

namespace {

using dated = certificate_dates::entry;

std::time_t seconds_of(const ASN1_TIME* x) {
  std::tm parts{};
  ASN1_TIME_to_tm(x, &parts);
  return ::timegm(&parts);
}

std::vector<dated> read_dates(const std::string& path) {
  // Only regular files are read. A pipe would block, or lose the data that its
  // real reader needs.
  if (std::error_code why; !std::filesystem::is_regular_file(path, why))
    return {};
  std::unique_ptr<FILE, int (*)(FILE*)> file{std::fopen(path.c_str(), "re"),
                                             std::fclose};
  if (!file)
    return {};
  auto no_passphrase = [](char*, int, int, void*) { return -1; };
  std::vector<dated> result;
  while (auto* x
         = PEM_read_X509_AUX(file.get(), nullptr, no_passphrase, nullptr)) {
    std::unique_ptr<X509, void (*)(X509*)> owner{x, X509_free};
    result.push_back({X509_subject_name_hash(x), X509_issuer_name_hash(x),
                      seconds_of(X509_get0_notBefore(x)),
                      seconds_of(X509_get0_notAfter(x))});
  }
  ERR_clear_error();
  return result;
}

validity validity_of(const dated& x, std::time_t now) {
  constexpr auto month = std::time_t{30} * 24 * 3600;
  if (now >= x.until)
    return validity::expired;
  if (now < x.from)
    return validity::early;
  return x.until - now < std::min(month, (x.until - x.from) / 5)
           ? validity::expiring
           : validity::valid;
}

bool is_better(const dated& a, const dated& b, std::time_t now) {
  return std::pair{validity_of(a, now), -a.until}
         < std::pair{validity_of(b, now), -b.until};
}

const dated* best_of(const std::vector<dated>& all, std::time_t now,
                     std::optional<unsigned long> subject = {}) {
  const dated* result = nullptr;
  for (auto& x : all)
    if (x.subject == subject.value_or(x.subject)
        && (result == nullptr || is_better(x, *result, now)))
      result = &x;
  return result;
}

std::string date_text(std::time_t x) {
  auto text = rfc3339(x * 1'000'000);
  return text.substr(0, 10) + ' ' + text.substr(11, 8) + " UTC";
}

std::string verdict_on(const dated& x, validity state) {
  switch (state) {
    case validity::expired:
      return " has expired; renew it (it ended " + date_text(x.until) + ")";
    case validity::early:
      return " is not valid before " + date_text(x.from)
             + "; wait, or correct the clock of this machine";
    case validity::expiring:
      return " expires " + date_text(x.until) + "; renew it";
    default:
      return " is valid until " + date_text(x.until);
  }
}

} // namespace

std::string stamp_of(const tls_files& files) {
  std::string result;
  for (auto* path : {&files.ca, &files.certificate, &files.key}) {
    struct stat info {};

    ::stat(path->c_str(), &info);
    result += std::to_string(info.st_ino) + ' ' + std::to_string(info.st_size)
              + ' ' + std::to_string(info.st_ctim.tv_sec) + ' '
              + std::to_string(info.st_ctim.tv_nsec) + ';';
  }
  return result;
}

certificate_dates::certificate_dates(tls_files files)
  : files_(std::move(files)), authorities_(read_dates(files_.ca)),
    chain_(read_dates(files_.certificate)) {
  // nop
}

// Follows the chain as a verifier does: it prefers issuers in the CA file, and
// ignores a root or an unused certificate in the chain.
const dated& certificate_dates::worst_link(std::time_t now) const {
  auto* link = &chain_.front();
  auto* worst = link;
  for (auto left = chain_.size(); left > 0; --left) {
    if (auto* anchor = best_of(authorities_, now, link->issuer))
      return is_better(*worst, *anchor, now) ? *anchor : *worst;
    link = best_of(chain_, now, link->issuer);
    if (link == nullptr || link->subject == link->issuer)
      break;
    if (is_better(*worst, *link, now))
      worst = link;
  }
  return *worst;
}

std::vector<certificate_term> certificate_dates::terms() const {
  auto now = std::time(nullptr);
  std::vector<certificate_term> result;
  auto add = [&](bool is_ca, const dated& x, const std::string& name) {
    auto state = validity_of(x, now);
    result.push_back(
      {is_ca, x.from, x.until, state, name + verdict_on(x, state)});
  };
  if (auto* best = best_of(authorities_, now))
    add(true, *best, "the TLS CA " + files_.ca);
  if (!chain_.empty()) {
    auto& worst = worst_link(now);
    std::string start = &worst == &chain_.front() ? "" : "an issuer of ";
    add(false, worst, start + "the TLS certificate " + files_.certificate);
  }
  return result;
}

} // namespace leasehold::internal
