// SPDX-License-Identifier: Apache-2.0
//
// When the certificates in TLS files are valid.
#pragma once

#include "leasehold/tls_files.hpp"

#include <cstdint>
#include <ctime>
#include <string>
#include <vector>

namespace leasehold::internal {

/// The values are ordered from good to bad.
enum class validity : std::uint8_t { valid, expiring, early, expired };

/// The period in which a TLS file can be used, taken from one certificate.
/// `certificate_dates::terms` says from which.
struct certificate_term {
  bool is_ca = false;
  std::time_t from = 0;
  std::time_t until = 0;
  validity state = validity::valid;
  /// A message that names the file, the date and the next step.
  std::string text;

  bool is_usable() const noexcept {
    return state <= validity::expiring;
  }
};

/// A text that changes whenever one of the files is changed or replaced.
std::string stamp_of(const tls_files& files);

class certificate_dates {
public:
  struct entry {
    /// Hashes of the names of the subject and the issuer.
    unsigned long subject = 0;
    unsigned long issuer = 0;
    std::time_t from = 0;
    std::time_t until = 0;
  };

  /// Reads the dates, and skips files that it cannot read. Calls OpenSSL only
  /// if there is a file.
  explicit certificate_dates(tls_files files = {});

  /// The validity of the CA file, which is that of its best certificate, and of
  /// our certificate, which is that of the worst link of its chain. A
  /// certificate is `expiring` in the last fifth of its life, but for 30 days
  /// at most.
  std::vector<certificate_term> terms() const;

private:
  const entry& worst_link(std::time_t now) const;

  tls_files files_;
  std::vector<entry> authorities_;
  std::vector<entry> chain_;
};

} // namespace leasehold::internal
