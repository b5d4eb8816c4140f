// Smart pointers for OpenSSL objects, and OpenSSL error strings.
#pragma once

#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <memory>
#include <string>
#include <vector>

namespace moldau::tls {

template <auto free>
struct Free {
  template <class T>
  void operator()(T* object) const {
    free(object);
  }
};

using SslPtr = std::unique_ptr<SSL, Free<SSL_free>>;
using SslContextPtr = std::shared_ptr<SSL_CTX>;
using KeyPtr = std::unique_ptr<EVP_PKEY, Free<EVP_PKEY_free>>;
using CertificatePtr = std::unique_ptr<X509, Free<X509_free>>;
using BioPtr = std::unique_ptr<BIO, Free<BIO_free>>;

// Returns this thread's latest OpenSSL error, such as "certificate verify failed", and clears the error queue.
[[nodiscard]] std::string take_openssl_error();

}  // namespace moldau::tls
