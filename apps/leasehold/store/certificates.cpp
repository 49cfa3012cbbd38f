// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/certificates.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/tls/tls.hpp"
#include "leasehold/url/url_login.hpp"

namespace leasehold::app {

namespace {

void require_usable(const internal::certificate_dates& dates) {
  for (auto& x : dates.terms()) {
    if (!x.is_usable())
      fail(exit_code::bad_config, x.text);
    if (x.state == internal::validity::expiring)
      print_diagnostic("warning: " + x.text);
  }
}

} // namespace

tls_files certificates_of(const backend::store_source& source) {
  tls_files result;
  for (auto& [key, value] : internal::parts_of(source.display()).query) {
    if (key == "sslmode" && value == "disable")
      return {};
    if (key == "ssl-ca" || key == "sslrootcert")
      result.ca = value;
    else if (key == "ssl-cert" || key == "sslcert")
      result.certificate = value;
  }
  return result;
}

void explain_certificates(const backend::store_source& source,
                          std::string_view error) {
  for (auto& x : internal::certificate_dates{certificates_of(source)}.terms())
    if (!x.is_usable() && error.find(x.text) == error.npos)
      print_diagnostic(x.text);
}

void require_certificates(const backend::store_source& source,
                          const config::network_options& network) {
  require_usable(internal::certificate_dates{certificates_of(source)});
  if (network.listen.empty() || network.certificate.empty())
    return;
  try {
    internal::tls_context node{{network.ca, network.certificate, network.key},
                               internal::tls_role::server};
    require_usable(node.dates());
  } catch (const internal::certificate_error& x) {
    fail(exit_code::bad_config, x.what());
  }
}

} // namespace leasehold::app
