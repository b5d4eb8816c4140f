// The system's Kerberos library, loaded lazily when GSSAPI is first configured, so that nodes that do not use it start
// faster.
//
// The types come from the MIT Kerberos headers; the functions are called through `gss().name`.
#pragma once

#include <gssapi/gssapi.h>
#include <gssapi/gssapi_ext.h>

#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace moldau::sasl {

struct GssapiLibrary {
  decltype(&gss_accept_sec_context) accept_sec_context = nullptr;
  decltype(&gss_acquire_cred_from) acquire_cred_from = nullptr;
  decltype(&gss_delete_sec_context) delete_sec_context = nullptr;
  decltype(&gss_display_name) display_name = nullptr;
  decltype(&gss_display_status) display_status = nullptr;
  decltype(&gss_import_name) import_name = nullptr;
  decltype(&gss_init_sec_context) init_sec_context = nullptr;
  decltype(&gss_release_buffer) release_buffer = nullptr;
  decltype(&gss_release_cred) release_cred = nullptr;
  decltype(&gss_release_name) release_name = nullptr;
  decltype(&gss_unwrap) unwrap = nullptr;
  decltype(&gss_wrap) wrap = nullptr;
  std::string default_realm;  // from krb5.conf; may be empty
  std::string load_error;     // why the library is unusable; empty if it loaded
};

// Returns the library's function table; check `load_error` before using it. The first call loads the library and reads
// files.
[[nodiscard]] const GssapiLibrary& gss();

// Returns the Kerberos library's error message for a major and minor status code.
[[nodiscard]] std::string gss_error_message(OM_uint32 major, OM_uint32 minor);

// Standard GSSAPI OIDs. They are duplicated here because using the library's exported variables would require linking
// against the library.
[[nodiscard]] gss_OID krb5_mechanism();
[[nodiscard]] gss_OID krb5_principal_name();
[[nodiscard]] gss_OID host_based_service_name();

// RAII wrappers for objects that the library allocates.
class GssBuffer {
 public:
  GssBuffer() = default;
  GssBuffer(const GssBuffer&) = delete;
  GssBuffer& operator=(const GssBuffer&) = delete;
  ~GssBuffer();
  [[nodiscard]] gss_buffer_t get() { return &buffer_; }
  [[nodiscard]] ByteView bytes() const { return {static_cast<const std::byte*>(buffer_.value), buffer_.length}; }

 private:
  gss_buffer_desc buffer_{0, nullptr};
};

class GssName {
 public:
  GssName() = default;
  GssName(const GssName&) = delete;
  GssName& operator=(const GssName&) = delete;
  ~GssName();
  [[nodiscard]] gss_name_t* address() { return &name_; }
  [[nodiscard]] gss_name_t get() const { return name_; }
  [[nodiscard]] result<void, std::string> import(const std::string& text, gss_OID type);
  [[nodiscard]] result<std::string, std::string> text() const;

 private:
  gss_name_t name_ = nullptr;
};

// A GSS credential: a service key or a client ticket. May be used from any thread.
class GssCredential {
 public:
  GssCredential() = default;
  GssCredential(const GssCredential&) = delete;
  GssCredential& operator=(const GssCredential&) = delete;
  ~GssCredential();
  [[nodiscard]] gss_cred_id_t* address() { return &credential_; }
  [[nodiscard]] gss_cred_id_t get() const { return credential_; }

 private:
  gss_cred_id_t credential_ = nullptr;
};

// The GSS security context of a client or a server.
class GssContext {
 public:
  GssContext() = default;
  GssContext(const GssContext&) = delete;
  GssContext& operator=(const GssContext&) = delete;
  ~GssContext();
  [[nodiscard]] gss_ctx_id_t* address() { return &context_; }
  // Provides integrity protection, but not confidentiality.
  [[nodiscard]] result<Bytes, std::string> wrap(ByteView message);
  [[nodiscard]] result<Bytes, std::string> unwrap(ByteView message);

 private:
  gss_ctx_id_t context_ = nullptr;
};

}  // namespace moldau::sasl
