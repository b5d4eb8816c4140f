#include "security/tls/error_messages.h"

#include <fmt/format.h>
#include <openssl/err.h>

namespace moldau::tls {

// Explains an alert from the peer, identified by OpenSSL's reason string.
static std::string explain_alert(const SSL& ssl, std::string_view reason) {
  // Java reports a missing certificate as bad_certificate.
  const bool lacks_certificate = SSL_get_certificate(&ssl) == nullptr && reason.contains("certificate");
  if (lacks_certificate || reason.contains("certificate required"))
    return "the peer requires a certificate, but none was presented: set ssl.keystore.location";
  if (reason.contains("unknown ca") || reason.contains("bad certificate") || reason.contains("certificate unknown"))
    return "the peer does not trust this certificate";
  if (reason.contains("certificate expired")) return "the peer reports that this certificate has expired";
  if (reason.contains("handshake failure"))
    return "no cipher suites in common with the peer, or the peer requires a certificate (ssl.keystore.location)";
  if (reason.contains("protocol version"))
    return "no TLS protocol version in common with the peer; check ssl.enabled.protocols";
  return fmt::format("the peer aborted the TLS connection ({})", reason);
}

// Returns advice for a certificate verification error.
static std::string_view advice_for(long verify_error) {
  switch (verify_error) {
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return "; connect using a host name listed in the certificate";
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
      return "; set ssl.truststore.location to a truststore that contains its CA";
    default:
      return "";
  }
}

std::string explain_failure(const SSL& ssl) {
  const unsigned long code = ERR_peek_last_error();
  const int reason_code = ERR_GET_REASON(code);
  const std::string reason = take_openssl_error();
  if (const long verify_result = SSL_get_verify_result(&ssl); verify_result != X509_V_OK)
    return fmt::format("peer certificate verification failed: {}{}", X509_verify_cert_error_string(verify_result),
                       advice_for(verify_result));
  if (reason.contains("alert")) return explain_alert(ssl, reason);
  if (reason_code == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
    return "the client presented no certificate, but ssl.client.auth=required";
  return reason;
}

bool is_tls(ByteView first_bytes) {
  constexpr std::byte handshake{22};
  constexpr std::byte alert{21};
  return !first_bytes.empty() && (first_bytes.front() == handshake || first_bytes.front() == alert);
}

std::string describe_plaintext(ByteView first_bytes, bool is_server) {
  const std::string_view text = as_text(first_bytes);
  if (!is_server) return "the server does not speak TLS; is this a plaintext listener?";
  if (text.starts_with("GET ") || text.starts_with("POST") || text.starts_with("HEAD")) return "HTTP on a TLS listener";
  return "plaintext on a TLS listener: set security.protocol=SSL or SASL_SSL on the client";
}

}  // namespace moldau::tls
