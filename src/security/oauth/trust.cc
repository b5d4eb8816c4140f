#include "security/oauth/trust.h"

#include <fmt/format.h>
#include <openssl/pem.h>

#include "security/tls/store.h"

namespace moldau::oauth {

using runtime::task;
using Pem = result<std::string, std::string>;

Trust read_trust(const sasl::LoginModule& login) {
  const auto text = [&](std::string_view option) { return std::string(login.option(option).value_or("")); };
  return {.location = text("ssl.truststore.location"),
          .password = text("ssl.truststore.password"),
          .certificates = text("ssl.truststore.certificates")};
}

static std::string pem_of(const tls::Certificates& certificates) {
  const tls::BioPtr text(BIO_new(BIO_s_mem()));
  for (const tls::CertificatePtr& certificate : certificates) PEM_write_bio_X509(text.get(), certificate.get());
  char* data = nullptr;
  const long size = BIO_get_mem_data(text.get(), &data);
  return {data, static_cast<size_t>(size)};
}

task<Pem> load_trust(runtime::FileSystem& files, Trust trust) {
  const std::string option = trust.certificates.empty() ? "ssl.truststore.location in sasl.jaas.config"
                                                        : "ssl.truststore.certificates in sasl.jaas.config";
  tls::TrustResult trusted;
  if (!trust.certificates.empty()) {
    trusted = tls::read_pem_trust(trust.certificates);
  } else if (!trust.location.empty()) {
    const auto bytes = co_await files.read_external(trust.location, 16 << 20);
    if (!bytes) co_return fail(fmt::format("{}: {}", option, bytes.error().message()));
    trusted = tls::read_trust_store(*bytes, trust.password);
  } else {
    co_return Pem();
  }
  if (!trusted) co_return fail(fmt::format("{}: {} {}", option, trust.location, trusted.error().detail));
  if (trusted->empty()) co_return fail(fmt::format("{}: {} contains no trusted certificates", option, trust.location));
  co_return pem_of(*trusted);
}

}  // namespace moldau::oauth
