#include "security/tls/distinguished_name.h"

#include <openssl/objects.h>

#include <array>
#include <string_view>
#include <utility>

#include "base/bytes.h"

namespace moldau::tls {
namespace {

// The attribute types that Java has keywords for. Others are printed as an OID with a hex value.
constexpr std::array<std::pair<int, std::string_view>, 9> keywords{{{NID_commonName, "CN"},
                                                                    {NID_countryName, "C"},
                                                                    {NID_localityName, "L"},
                                                                    {NID_stateOrProvinceName, "ST"},
                                                                    {NID_organizationName, "O"},
                                                                    {NID_organizationalUnitName, "OU"},
                                                                    {NID_streetAddress, "STREET"},
                                                                    {NID_domainComponent, "DC"},
                                                                    {NID_userId, "UID"}}};

std::string_view keyword_of(const ASN1_OBJECT* type) {
  const int nid = OBJ_obj2nid(type);
  for (const auto& [keyword_nid, keyword] : keywords)
    if (keyword_nid == nid) return keyword;
  return {};
}

std::string oid_of(const ASN1_OBJECT* type) {
  std::string text(static_cast<size_t>(OBJ_obj2txt(nullptr, 0, type, 1)) + 1, '\0');
  OBJ_obj2txt(text.data(), static_cast<int>(text.size()), type, 1);
  text.pop_back();
  return text;
}

std::string escaped(std::string_view value) {
  std::string text;
  const size_t first = value.find_first_not_of(' ');
  const size_t last = value.find_last_not_of(' ');
  for (size_t i = 0; i < value.size(); ++i) {
    const char c = value[i];
    if (c == '\0') {
      text += "\\00";
      continue;
    }
    const bool is_outer_space = c == ' ' && (first == std::string_view::npos || i < first || i > last);
    if (is_outer_space || std::string_view(",=+<>#;\"\\").contains(c)) text += '\\';
    text += c;
  }
  return text;
}

std::string value_of(const ASN1_STRING* value) {
  unsigned char* utf8 = nullptr;
  const int size = ASN1_STRING_to_UTF8(&utf8, value);
  if (size < 0) return {};
  std::string text = escaped({reinterpret_cast<const char*>(utf8), static_cast<size_t>(size)});
  OPENSSL_free(utf8);
  return text;
}

std::string hex_encoded_der(const ASN1_STRING* value) {
  ASN1_TYPE type{};
  type.type = ASN1_STRING_type(value);
  type.value.asn1_string = const_cast<ASN1_STRING*>(value);
  unsigned char* der = nullptr;
  const int size = i2d_ASN1_TYPE(&type, &der);
  if (size < 0) return "#";
  std::string text = "#" + to_hex(std::as_bytes(std::span(der, static_cast<size_t>(size))));
  OPENSSL_free(der);
  return text;
}

std::string format_attribute(const X509_NAME_ENTRY* entry) {
  const ASN1_OBJECT* type = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING* value = X509_NAME_ENTRY_get_data(entry);
  if (const std::string_view keyword = keyword_of(type); !keyword.empty())
    return std::string(keyword) + "=" + value_of(value);
  return oid_of(type) + "=" + hex_encoded_der(value);
}

}  // namespace

// RDNs are printed in reverse order, but the attributes within an RDN keep their order.
std::string subject_of(const X509& certificate) {
  const X509_NAME* name = X509_get_subject_name(&certificate);
  std::string text;
  int rdn_index = -1;
  std::string rdn;
  for (int i = 0; i < X509_NAME_entry_count(name); ++i) {
    const X509_NAME_ENTRY* entry = X509_NAME_get_entry(name, i);
    if (X509_NAME_ENTRY_set(entry) == rdn_index) {
      rdn += "+" + format_attribute(entry);
      continue;
    }
    if (!rdn.empty()) text = text.empty() ? rdn : rdn + "," + text;
    rdn_index = X509_NAME_ENTRY_set(entry);
    rdn = format_attribute(entry);
  }
  if (text.empty()) return rdn;
  return rdn + "," + text;
}

}  // namespace moldau::tls
