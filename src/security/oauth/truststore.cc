#include "security/oauth/truststore.h"

#include <fmt/format.h>
#include <openssl/pem.h>

#include "security/tls/store.h"

namespace moldau::oauth {

using runtime::task;
using Pem = result<std::string, std::string>;

TruststoreConfig read_truststore_config(const sasl::LoginModule& login) {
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

task<Pem> load_truststore(runtime::FileSystem& files, TruststoreConfig truststore) {
  const std::string option = truststore.certificates.empty() ? "ssl.truststore.location in sasl.jaas.config"
                                                             : "ssl.truststore.certificates in sasl.jaas.config";
  tls::TrustStoreResult trusted;
  if (!truststore.certificates.empty()) {
    trusted = tls::read_pem_trust_store(truststore.certificates);
  } else if (!truststore.location.empty()) {
    const auto bytes = co_await files.read_external(truststore.location, 16 << 20);
    if (!bytes) co_return fail(fmt::format("{}: {}", option, bytes.error().message()));
    trusted = tls::read_trust_store(*bytes, truststore.password);
  } else {
    co_return Pem();
  }
  if (!trusted) co_return fail(fmt::format("{}: {} {}", option, truststore.location, trusted.error().detail));
  if (trusted->empty())
    co_return fail(fmt::format("{}: {} contains no trusted certificates", option, truststore.location));
  co_return pem_of(*trusted);
}

}  // namespace moldau::oauth
