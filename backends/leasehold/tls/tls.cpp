// SPDX-License-Identifier: Apache-2.0
#include "leasehold/tls/tls.hpp"

#include "leasehold/support/descriptor.hpp"
#include "leasehold/support/no_fork.hpp"
#include "leasehold/support/system_authorities.hpp"
#include "leasehold/support/transient_error.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <new>
#include <system_error>
#include <utility>
#include <vector>

namespace leasehold::internal {

namespace {

constexpr int record_bytes = 16384;

[[noreturn]] void bad_file(const std::string& role, const std::string& path,
                           const std::string& why) {
  ERR_clear_error();
  // Someone may have pasted a key in place of its file name.
  auto is_pem = path.contains("-----");
  throw certificate_error{
    "the TLS " + role
    + (is_pem ? " must be the name of a file" : " " + path + " " + why)};
}

void check_readable(const std::string& role, const std::string& path) {
  if (path.empty())
    throw certificate_error{"the TLS " + role
                            + " is missing; mutual TLS needs a CA, a "
                              "certificate and a key"};

  struct stat info {};

  if (::stat(path.c_str(), &info) != 0 || ::access(path.c_str(), R_OK) != 0)
    bad_file(role, path,
             "cannot be read: " + std::generic_category().message(errno));
  if (!S_ISREG(info.st_mode))
    bad_file(role, path, "is not a regular file");
  // Detects a shortage of descriptors or memory, which OpenSSL would report
  // like a file without a certificate.
  if (!descriptor{::open(path.c_str(), O_RDONLY | O_CLOEXEC)}
      && is_transient_error(errno))
    throw std::system_error{errno, std::generic_category(), path};
}

/// Throws if a `fresh` certificate has expired. It also throws if one is not
/// valid yet, provided that the `old` certificates are still usable instead.
void check_dates(const certificate_dates& fresh, const certificate_dates& old) {
  auto before = old.terms();
  auto can_wait = !before.empty()
                  && std::ranges::all_of(before, &certificate_term::is_usable);
  for (auto& x : fresh.terms())
    if (x.state == validity::expired || (!x.is_usable() && can_wait))
      throw certificate_error{x.text};
}

void load_identity(SSL_CTX* ctx, const tls_files& files, bool is_server) {
  if (SSL_CTX_use_PrivateKey_file(ctx, files.key.c_str(), SSL_FILETYPE_PEM)
      != 1)
    bad_file("key", files.key,
             "is not a private key in PEM format without a passphrase");
  if (SSL_CTX_use_certificate_chain_file(ctx, files.certificate.c_str()) != 1)
    bad_file("certificate", files.certificate,
             "has no usable certificate in PEM format");
  if (SSL_CTX_check_private_key(ctx) != 1)
    bad_file("key", files.key,
             "does not belong to the certificate " + files.certificate);
  auto purpose = is_server ? X509_PURPOSE_SSL_SERVER : X509_PURPOSE_SSL_CLIENT;
  if (X509_check_purpose(SSL_CTX_get0_certificate(ctx), purpose, 0) != 1)
    bad_file("certificate", files.certificate,
             is_server ? "is not for servers; it needs the usage serverAuth"
                       : "is not for clients; it needs the usage clientAuth");
}

/// Loads the system's CA certificates. OpenSSL knows only the paths of the
/// system that it was built for, so the usual others are tried too.
void trust_the_system(SSL_CTX* ctx) {
  SSL_CTX_set_default_verify_paths(ctx);
  if (::secure_getenv("SSL_CERT_FILE") != nullptr
      || ::secure_getenv("SSL_CERT_DIR") != nullptr
      || ::access(X509_get_default_cert_file(), F_OK) == 0)
    return;
  for (auto* file : system_authority_files)
    if (SSL_CTX_load_verify_locations(ctx, file, nullptr) == 1)
      break;
  SSL_CTX_load_verify_locations(ctx, nullptr, "/etc/ssl/certs");
  ERR_clear_error();
}

/// Whether any list of its issuer revokes the current certificate. OpenSSL
/// reads only one list, and prefers an older one to a newer one that has
/// expired.
bool is_on_any_list(X509_STORE_CTX* check) {
  auto* own = X509_STORE_CTX_get_current_cert(check);
  auto* issuer = X509_STORE_CTX_get0_current_issuer(check);
  if (issuer == nullptr)
    return false;
  auto* all = X509_STORE_CTX_get1_crls(check, X509_get_issuer_name(own));
  auto result = false;
  for (int i = 0; i < sk_X509_CRL_num(all); ++i) {
    auto* list = sk_X509_CRL_value(all, i);
    result |= X509_CRL_get0_by_cert(list, nullptr, own) == 1
              && X509_CRL_verify(list, X509_get0_pubkey(issuer)) == 1;
    X509_CRL_free(list);
  }
  sk_X509_CRL_free(all);
  return result;
}

/// A verification callback that accepts an issuer without a revocation list. A
/// list that is out of date is still applied.
int apply_revocation_lists(int is_ok, X509_STORE_CTX* check) {
  if (is_ok != 0 && is_on_any_list(check)) {
    X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
    return 0;
  }
  auto error = X509_STORE_CTX_get_error(check);
  if (is_ok != 0
      || (error != X509_V_ERR_UNABLE_TO_GET_CRL
          && error != X509_V_ERR_CRL_HAS_EXPIRED
          && error != X509_V_ERR_CRL_NOT_YET_VALID))
    return is_ok;
  X509_STORE_CTX_set_error(check, X509_V_OK);
  return 1;
}

bool has_revocation_list(SSL_CTX* ctx) {
  auto* all = X509_STORE_get0_objects(SSL_CTX_get_cert_store(ctx));
  for (int i = 0; i < sk_X509_OBJECT_num(all); ++i)
    if (X509_OBJECT_get_type(sk_X509_OBJECT_value(all, i)) == X509_LU_CRL)
      return true;
  return false;
}

std::shared_ptr<SSL_CTX> load_files(const tls_files& files, tls_role role) {
  std::shared_ptr<SSL_CTX> result{SSL_CTX_new(TLS_method()), SSL_CTX_free};
  auto* ctx = result.get();
  if (ctx == nullptr)
    throw std::bad_alloc{};
  SSL_CTX_set_min_proto_version(
    ctx, role == tls_role::store_client ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                     nullptr);
  // Sessions are never resumed, so that every connection has to show a
  // certificate that is valid now.
  SSL_CTX_set_num_tickets(ctx, 0);
  SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);
  // Lets the CA file hold an intermediate CA alone, so that not everything
  // under its root must be trusted.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ctx),
                              X509_V_FLAG_PARTIAL_CHAIN);
  // Without this callback, OpenSSL would ask for a passphrase on the terminal.
  SSL_CTX_set_default_passwd_cb(ctx, [](char*, int, int, void*) { return -1; });
  if (files.ca.empty())
    trust_the_system(ctx);
  else if (SSL_CTX_load_verify_locations(ctx, files.ca.c_str(), nullptr) != 1)
    bad_file("CA", files.ca, "has no certificate in PEM format");
  if (!files.ca.empty() && has_revocation_list(ctx)) {
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ctx),
                                X509_V_FLAG_CRL_CHECK
                                  | X509_V_FLAG_CRL_CHECK_ALL);
    SSL_CTX_set_verify(ctx, SSL_CTX_get_verify_mode(ctx),
                       apply_revocation_lists);
  }
  if (!files.certificate.empty())
    load_identity(ctx, files, role == tls_role::server);
  return result;
}

} // namespace

tls_context::tls_context(tls_files files, tls_role role)
  : files_(std::move(files)), role_(role) {
  refresh();
}

void tls_context::refresh() {
  no_fork scope;
  auto stamps = stamp_of(files_);
  if (native_ && stamps == stamps_)
    return;
  auto needs_all = role_ != tls_role::store_client;
  if (needs_all || !files_.ca.empty())
    check_readable("CA", files_.ca);
  if (needs_all || !files_.certificate.empty()) {
    check_readable("certificate", files_.certificate);
    check_readable("key", files_.key);
  }
  certificate_dates dates{files_};
  check_dates(dates, dates_);
  native_ = load_files(files_, role_);
  dates_ = std::move(dates);
  stamps_ = std::move(stamps);
}

const tls_context& tls_context::current() {
  try {
    refresh();
  } catch (const std::runtime_error&) {
    // The old files stay in use, and the next connection tries to load the new
    // ones again.
  }
  return *this;
}

tls_session::tls_session(const tls_context& context,
                         const std::string& server_name,
                         std::string_view protocol) {
  no_fork scope;
  native_.reset(SSL_new(context.native_.get()), SSL_free);
  auto* ssl = native_.get();
  if (ssl == nullptr)
    throw std::bad_alloc{};
  SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  if (server_name.empty()) {
    SSL_set_accept_state(ssl);
    return;
  }
  if (!protocol.empty()) {
    std::vector<unsigned char> offer{protocol.begin(), protocol.end()};
    offer.insert(offer.begin(), static_cast<unsigned char>(protocol.size()));
    SSL_set_alpn_protos(ssl, offer.data(), static_cast<unsigned>(offer.size()));
  }
  auto name = server_name;
  // Certificates name a host without the dot of an absolute name.
  if (name.size() > 1 && name.ends_with('.'))
    name.pop_back();
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name.c_str()) != 1) {
    if (SSL_set1_host(ssl, name.c_str()) != 1)
      give_up();
    SSL_set_tlsext_host_name(ssl, name.data());
  }
  SSL_connect(ssl);
}

void tls_session::decrypt(std::string_view bytes, std::string& plain) {
  no_fork scope;
  auto* ssl = native_.get();
  ERR_clear_error();
  BIO_write(SSL_get_rbio(ssl), bytes.data(), static_cast<int>(bytes.size()));
  std::array<char, record_bytes> record;
  int got = 0;
  while ((got = SSL_read(ssl, record.data(), record_bytes)) > 0)
    plain.append(record.data(), static_cast<std::size_t>(got));
  if (SSL_get_error(ssl, got) != SSL_ERROR_WANT_READ)
    give_up();
}

bool tls_session::is_established() const {
  return SSL_is_init_finished(native_.get()) == 1;
}

void tls_session::encrypt(std::string_view plain, std::string& out) {
  no_fork scope;
  // Encrypts one TLS record at a time, so that OpenSSL's buffer stays small.
  while (!plain.empty()) {
    auto part = plain.substr(0, record_bytes);
    if (SSL_write(native_.get(), part.data(), static_cast<int>(part.size()))
        <= 0)
      give_up();
    plain.remove_prefix(part.size());
    drain(out);
  }
}

void tls_session::drain(std::string& out) {
  auto* bio = SSL_get_wbio(native_.get());
  auto size = BIO_ctrl_pending(bio);
  out.resize(out.size() + size);
  if (size != 0)
    BIO_read(bio, &out[out.size() - size], static_cast<int>(size));
}

void tls_session::give_up() {
  auto code = ERR_get_error();
  ERR_clear_error();
  auto verdict = SSL_get_verify_result(native_.get());
  if (verdict == X509_V_ERR_HOSTNAME_MISMATCH
      || verdict == X509_V_ERR_IP_ADDRESS_MISMATCH)
    throw certificate_error{
      "its certificate is for another name; add this name to the certificate, "
      "or set the server name (ssl-name in a URL)"};
  if (verdict != X509_V_OK)
    throw certificate_error{std::string{"its certificate is not accepted ("}
                            + X509_verify_cert_error_string(verdict)
                            + "); it must be valid and signed by our CA"};
  auto* text = ERR_reason_error_string(code);
  std::string reason = text != nullptr ? text : "the session was closed";
  if (ERR_GET_REASON(code) == SSL_R_TLSV1_ALERT_UNKNOWN_CA
      || ERR_GET_REASON(code) == SSL_R_TLSV1_ALERT_DECRYPT_ERROR
      || (ERR_GET_REASON(code) > SSL_AD_REASON_OFFSET
          && reason.contains("certificate")))
    throw certificate_error{"it does not accept our certificate (" + reason
                            + "), which must be valid and signed by its CA"};
  if (ERR_GET_REASON(code) == SSL_R_WRONG_VERSION_NUMBER)
    throw std::runtime_error{"it does not use TLS"};
  throw std::runtime_error{"TLS failed: " + reason};
}

} // namespace leasehold::internal
