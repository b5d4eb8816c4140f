#include "tls/explain.h"

#include <fmt/format.h>
#include <openssl/err.h>

namespace moldau::tls {

// What the other side's alert means. OpenSSL's text says which one it was.
static std::string explain_alert(const SSL& ssl, std::string_view reason) {
  // Java calls a certificate that it did not get a bad one.
  const bool lacks_certificate = SSL_get_certificate(&ssl) == nullptr && reason.contains("certificate");
  if (lacks_certificate || reason.contains("certificate required"))
    return "the other side wants a certificate, and got none: set ssl.keystore.location";
  if (reason.contains("unknown ca") || reason.contains("bad certificate") || reason.contains("certificate unknown"))
    return "the other side does not trust this certificate";
  if (reason.contains("certificate expired")) return "the other side says that this certificate has expired";
  if (reason.contains("handshake failure"))
    return "the other side found no common cipher suite, or wants a certificate (ssl.keystore.location)";
  if (reason.contains("protocol version")) return "the other side has no common version of TLS";
  return fmt::format("the other side ended TLS ({})", reason);
}

// Which setting may help.
static std::string_view cure_for(long refusal) {
  switch (refusal) {
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return "; connect to a name that it has";
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
      return "; set ssl.truststore.location to a file that holds its authority";
    default:
      return "";
  }
}

std::string explain_failure(const SSL& ssl) {
  const unsigned long code = ERR_peek_last_error();
  const int reason_code = ERR_GET_REASON(code);
  const std::string reason = take_openssl_error();
  if (const long verified = SSL_get_verify_result(&ssl); verified != X509_V_OK)
    return fmt::format("the certificate of the other side is refused: {}{}", X509_verify_cert_error_string(verified),
                       cure_for(verified));
  if (reason.contains("alert")) return explain_alert(ssl, reason);
  if (reason_code == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
    return "the client gave no certificate, which ssl.client.auth=required asks for";
  return reason;
}

bool is_tls(ByteView first_bytes) {
  constexpr std::byte handshake{22};
  constexpr std::byte alert{21};
  return !first_bytes.empty() && (first_bytes.front() == handshake || first_bytes.front() == alert);
}

std::string describe_plaintext(ByteView first_bytes, bool is_server) {
  const std::string_view text = as_text(first_bytes);
  if (!is_server) return "it does not speak TLS; is this port one in plain text?";
  if (text.starts_with("GET ") || text.starts_with("POST") || text.starts_with("HEAD"))
    return "HTTP on a listener with TLS";
  return "plain text on a listener with TLS: set security.protocol=SSL or SASL_SSL in the client";
}

}  // namespace moldau::tls
