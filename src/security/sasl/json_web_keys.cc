#include "security/sasl/json_web_keys.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/system/error_code.hpp>
#include <utility>

#include "base/assert.h"
#include "base/base64.h"
#include "security/sasl/openssl_free.h"

namespace moldau::sasl {
namespace {

constexpr std::array signature_algorithms{
    SignatureAlgorithm{"RS256", SignatureScheme::rsa_pkcs1, "SHA256", ""},
    SignatureAlgorithm{"RS384", SignatureScheme::rsa_pkcs1, "SHA384", ""},
    SignatureAlgorithm{"RS512", SignatureScheme::rsa_pkcs1, "SHA512", ""},
    SignatureAlgorithm{"PS256", SignatureScheme::rsa_pss, "SHA256", ""},
    SignatureAlgorithm{"PS384", SignatureScheme::rsa_pss, "SHA384", ""},
    SignatureAlgorithm{"PS512", SignatureScheme::rsa_pss, "SHA512", ""},
    SignatureAlgorithm{"ES256", SignatureScheme::ecdsa, "SHA256", "P-256"},
    SignatureAlgorithm{"ES384", SignatureScheme::ecdsa, "SHA384", "P-384"},
    SignatureAlgorithm{"ES512", SignatureScheme::ecdsa, "SHA512", "P-521"},
};

struct Curve {
  std::string_view name;
  std::size_t coordinate_bytes;
};
constexpr std::array curves{Curve{"P-256", 32}, Curve{"P-384", 48}, Curve{"P-521", 66}};

const Curve* find_curve(std::string_view name) {
  const auto* found = std::ranges::find(curves, name, &Curve::name);
  return found == curves.end() ? nullptr : found;
}

// The minimum required by RFC 7518, section 3.3. Kafka's JWT library, jose4j, also rejects shorter keys.
constexpr int min_rsa_bits = 2048;

using BigNumber = std::unique_ptr<BIGNUM, OpensslFree<BN_free>>;
using KeyContext = std::unique_ptr<EVP_PKEY_CTX, OpensslFree<EVP_PKEY_CTX_free>>;
using ParameterBuilder = std::unique_ptr<OSSL_PARAM_BLD, OpensslFree<OSSL_PARAM_BLD_free>>;
using Parameters = std::unique_ptr<OSSL_PARAM, OpensslFree<OSSL_PARAM_free>>;

const unsigned char* unsigned_data(ByteView bytes) { return reinterpret_cast<const unsigned char*>(bytes.data()); }

BigNumber big_number(ByteView bytes) {
  return BigNumber(BN_bin2bn(unsigned_data(bytes), static_cast<int>(bytes.size()), nullptr));
}

std::shared_ptr<void> public_key(const char* type, OSSL_PARAM_BLD* builder) {
  const Parameters parameters(OSSL_PARAM_BLD_to_param(builder));
  const KeyContext context(EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr));
  EVP_PKEY* key = nullptr;
  if (!parameters || !context || EVP_PKEY_fromdata_init(context.get()) <= 0 ||
      EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get()) <= 0)
    return nullptr;
  return {key, [](void* owned) { EVP_PKEY_free(static_cast<EVP_PKEY*>(owned)); }};
}

// JWS encodes an ECDSA signature as R and S concatenated (RFC 7518, section 3.4); OpenSSL expects DER.
std::optional<std::vector<unsigned char>> ecdsa_der(ByteView signature, std::string_view curve) {
  const std::size_t component_bytes = find_curve(curve)->coordinate_bytes;
  if (signature.size() != 2 * component_bytes) return std::nullopt;
  const std::unique_ptr<ECDSA_SIG, OpensslFree<ECDSA_SIG_free>> ecdsa_signature(ECDSA_SIG_new());
  auto r = big_number(signature.first(component_bytes));
  auto s = big_number(signature.subspan(component_bytes));
  if (!ecdsa_signature || !r || !s || ECDSA_SIG_set0(ecdsa_signature.get(), r.get(), s.get()) != 1) return std::nullopt;
  (void)r.release();
  (void)s.release();
  std::vector<unsigned char> der(static_cast<std::size_t>(std::max(0, i2d_ECDSA_SIG(ecdsa_signature.get(), nullptr))));
  auto* end = der.data();
  if (i2d_ECDSA_SIG(ecdsa_signature.get(), &end) <= 0) return std::nullopt;
  return der;
}

std::string_view text_member(const boost::json::object& object, std::string_view name) {
  const auto* value = object.if_contains(name);
  if (!value || !value->is_string()) return {};
  return {value->get_string().data(), value->get_string().size()};
}

}  // namespace

const SignatureAlgorithm* find_signature_algorithm(std::string_view name) {
  const auto* found = std::ranges::find(signature_algorithms, name, &SignatureAlgorithm::name);
  return found == signature_algorithms.end() ? nullptr : found;
}

bool JsonWebKey::supports(const SignatureAlgorithm& algorithm) const {
  return curve_ == algorithm.curve && (required_algorithm_.empty() || required_algorithm_ == algorithm.name);
}

bool JsonWebKey::verify(const SignatureAlgorithm& algorithm, ByteView message, ByteView signature) const {
  MOLDAU_ASSERT(supports(algorithm));
  const std::unique_ptr<EVP_MD_CTX, OpensslFree<EVP_MD_CTX_free>> context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* options = nullptr;  // owned by `context`
  if (!context || EVP_DigestVerifyInit_ex(context.get(), &options, algorithm.digest, nullptr, nullptr,
                                          static_cast<EVP_PKEY*>(key_.get()), nullptr) <= 0)
    return false;
  if (algorithm.scheme == SignatureScheme::rsa_pss &&
      (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) <= 0 ||
       EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) <= 0))
    return false;
  if (algorithm.scheme == SignatureScheme::ecdsa) {
    const auto der = ecdsa_der(signature, curve_);
    return der &&
           EVP_DigestVerify(context.get(), der->data(), der->size(), unsigned_data(message), message.size()) == 1;
  }
  return EVP_DigestVerify(context.get(), unsigned_data(signature), signature.size(), unsigned_data(message),
                          message.size()) == 1;
}

class JsonWebKeyReader {
 public:
  // Returns nullopt if the key has an unsupported type, is not for signatures, or is too short.
  static std::optional<JsonWebKey> read(const boost::json::object& json) {
    const auto use = text_member(json, "use");
    if (!use.empty() && use != "sig") return std::nullopt;
    JsonWebKey key;
    if (json.contains("kid")) key.id_ = text_member(json, "kid");
    key.required_algorithm_ = text_member(json, "alg");
    const auto type = text_member(json, "kty");
    if (type == "RSA")
      key.key_ = rsa_key(json);
    else if (type == "EC")
      key.key_ = ec_key(json, key.curve_);
    if (!key.key_) return std::nullopt;
    return key;
  }

 private:
  static std::shared_ptr<void> rsa_key(const boost::json::object& json) {
    const auto modulus = from_base64url(text_member(json, "n"));
    const auto exponent = from_base64url(text_member(json, "e"));
    if (!modulus || !exponent) return nullptr;
    const auto n = big_number(*modulus);
    const auto e = big_number(*exponent);
    const ParameterBuilder builder(OSSL_PARAM_BLD_new());
    if (!n || !e || !builder || BN_num_bits(n.get()) < min_rsa_bits ||
        OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, n.get()) != 1 ||
        OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, e.get()) != 1)
      return nullptr;
    return public_key("RSA", builder.get());
  }

  static std::shared_ptr<void> ec_key(const boost::json::object& json, std::string& name) {
    name = text_member(json, "crv");
    const auto* curve = find_curve(name);
    const auto x = from_base64url(text_member(json, "x"));
    const auto y = from_base64url(text_member(json, "y"));
    if (!curve || !x || !y || x->size() != curve->coordinate_bytes || y->size() != curve->coordinate_bytes)
      return nullptr;
    std::vector<std::byte> point{std::byte{4}};  // uncompressed point format
    point.insert(point.end(), x->begin(), x->end());
    point.insert(point.end(), y->begin(), y->end());
    const ParameterBuilder builder(OSSL_PARAM_BLD_new());
    if (!builder || OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, name.c_str(), 0) != 1 ||
        OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size()) != 1)
      return nullptr;
    return public_key("EC", builder.get());
  }
};

result<JsonWebKeys, std::string> parse_json_web_keys(std::string_view json) {
  boost::system::error_code error;
  const auto document = boost::json::parse(json, error);
  if (error) return fail(std::string("is not JSON"));
  const auto* object = document.if_object();
  const auto* member = object ? object->if_contains("keys") : nullptr;
  const auto* entries = member ? member->if_array() : nullptr;
  if (!entries) return fail(std::string("is not a JSON Web Key Set: it has no `keys` array"));
  JsonWebKeys keys;
  for (const auto& entry : *entries)
    if (const auto* jwk = entry.if_object())
      if (auto key = JsonWebKeyReader::read(*jwk)) keys.push_back(std::move(*key));
  if (keys.empty())
    return fail(std::string("has no usable signature key (RSA of at least 2048 bits, P-256, P-384 or P-521)"));
  return keys;
}

}  // namespace moldau::sasl
