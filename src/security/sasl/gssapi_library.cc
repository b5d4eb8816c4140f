#include "security/sasl/gssapi_library.h"

#include <dlfcn.h>
#include <krb5/krb5.h>

#include <type_traits>

namespace moldau::sasl {
namespace {

template <class Function>
void find_function(void* library, const char* name, Function& function, std::string& load_error) {
  function = reinterpret_cast<Function>(dlsym(library, name));
  if (function == nullptr) load_error = std::string("the Kerberos library has no function ") + name;
}

// The default realm from krb5.conf; empty if there is none.
std::string read_default_realm(std::string& load_error) {
  void* library = dlopen("libkrb5.so.3", RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) return {};
  decltype(&krb5_init_context) init_context = nullptr;
  decltype(&krb5_free_context) free_context = nullptr;
  decltype(&krb5_get_default_realm) get_default_realm = nullptr;
  decltype(&krb5_free_default_realm) free_default_realm = nullptr;
  find_function(library, "krb5_init_context", init_context, load_error);
  find_function(library, "krb5_free_context", free_context, load_error);
  find_function(library, "krb5_get_default_realm", get_default_realm, load_error);
  find_function(library, "krb5_free_default_realm", free_default_realm, load_error);
  krb5_context context = nullptr;
  if (!load_error.empty() || init_context(&context) != 0) return {};
  std::string realm;
  if (char* text = nullptr; get_default_realm(context, &text) == 0) {
    realm = text;
    free_default_realm(context, text);
  }
  free_context(context);
  return realm;
}

GssapiLibrary load() {
  GssapiLibrary gss;
  void* library = dlopen("libgssapi_krb5.so.2", RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) {
    gss.load_error = "the Kerberos library cannot be loaded; install the package libgssapi-krb5-2";
    return gss;
  }
  find_function(library, "gss_accept_sec_context", gss.accept_sec_context, gss.load_error);
  find_function(library, "gss_acquire_cred_from", gss.acquire_cred_from, gss.load_error);
  find_function(library, "gss_delete_sec_context", gss.delete_sec_context, gss.load_error);
  find_function(library, "gss_display_name", gss.display_name, gss.load_error);
  find_function(library, "gss_display_status", gss.display_status, gss.load_error);
  find_function(library, "gss_import_name", gss.import_name, gss.load_error);
  find_function(library, "gss_init_sec_context", gss.init_sec_context, gss.load_error);
  find_function(library, "gss_release_buffer", gss.release_buffer, gss.load_error);
  find_function(library, "gss_release_cred", gss.release_cred, gss.load_error);
  find_function(library, "gss_release_name", gss.release_name, gss.load_error);
  find_function(library, "gss_unwrap", gss.unwrap, gss.load_error);
  find_function(library, "gss_wrap", gss.wrap, gss.load_error);
  gss.default_realm = read_default_realm(gss.load_error);
  return gss;
}

gss_buffer_desc as_gss_buffer(ByteView bytes) {
  return {bytes.size(), const_cast<void*>(static_cast<const void*>(bytes.data()))};
}

template <size_t size>
gss_OID_desc object_id(const char (&bytes)[size]) {
  return {size - 1, const_cast<char*>(bytes)};
}

}  // namespace

const GssapiLibrary& gss() {
  static const GssapiLibrary library = load();
  return library;
}

gss_OID krb5_mechanism() {
  static gss_OID_desc id = object_id("\x2a\x86\x48\x86\xf7\x12\x01\x02\x02");
  return &id;
}
gss_OID krb5_principal_name() {
  static gss_OID_desc id = object_id("\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01");
  return &id;
}
gss_OID host_based_service_name() {
  static gss_OID_desc id = object_id("\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04");
  return &id;
}

std::string gss_error_message(OM_uint32 major, OM_uint32 minor) {
  std::string reason;
  for (const auto& [code, type] : {std::pair(major, GSS_C_GSS_CODE), std::pair(minor, GSS_C_MECH_CODE)}) {
    if (code == 0) continue;
    OM_uint32 ignored = 0;
    OM_uint32 more = 0;
    GssBuffer text;
    if (gss().display_status(&ignored, code, type, krb5_mechanism(), &more, text.get()) != GSS_S_COMPLETE) continue;
    if (!reason.empty()) reason += ": ";
    reason += as_text(text.bytes());
  }
  return reason;
}

GssBuffer::~GssBuffer() {
  OM_uint32 minor = 0;
  if (buffer_.value != nullptr) gss().release_buffer(&minor, &buffer_);
}
GssName::~GssName() {
  OM_uint32 minor = 0;
  if (name_ != nullptr) gss().release_name(&minor, &name_);
}
GssCredential::~GssCredential() {
  OM_uint32 minor = 0;
  if (credential_ != nullptr) gss().release_cred(&minor, &credential_);
}
GssContext::~GssContext() {
  OM_uint32 minor = 0;
  if (context_ != nullptr) gss().delete_sec_context(&minor, &context_, GSS_C_NO_BUFFER);
}

result<void, std::string> GssName::import(const std::string& text, gss_OID type) {
  OM_uint32 minor = 0;
  gss_buffer_desc buffer = as_gss_buffer(as_bytes(text));
  const OM_uint32 major = gss().import_name(&minor, &buffer, type, &name_);
  if (major != GSS_S_COMPLETE) return fail(gss_error_message(major, minor));
  return {};
}

result<std::string, std::string> GssName::text() const {
  OM_uint32 minor = 0;
  GssBuffer text;
  const OM_uint32 major = gss().display_name(&minor, name_, text.get(), nullptr);
  if (major != GSS_S_COMPLETE) return fail(gss_error_message(major, minor));
  return std::string(as_text(text.bytes()));
}

result<Bytes, std::string> GssContext::wrap(ByteView message) {
  OM_uint32 minor = 0;
  GssBuffer wrapped;
  gss_buffer_desc input = as_gss_buffer(message);
  const OM_uint32 major = gss().wrap(&minor, context_, 0, GSS_C_QOP_DEFAULT, &input, nullptr, wrapped.get());
  if (major != GSS_S_COMPLETE) return fail(gss_error_message(major, minor));
  return to_bytes(wrapped.bytes());
}

result<Bytes, std::string> GssContext::unwrap(ByteView message) {
  OM_uint32 minor = 0;
  GssBuffer unwrapped;
  gss_buffer_desc input = as_gss_buffer(message);
  const OM_uint32 major = gss().unwrap(&minor, context_, &input, unwrapped.get(), nullptr, nullptr);
  if (major != GSS_S_COMPLETE) return fail(gss_error_message(major, minor));
  return to_bytes(unwrapped.bytes());
}

}  // namespace moldau::sasl
