#include "security/sasl/gssapi.h"

#include <array>
#include <utility>

#include "base/text.h"
#include "security/sasl/gssapi_library.h"
#include "security/sasl/jaas.h"
#include "security/sasl/kerberos_short_namer.h"

namespace moldau::sasl {
namespace {

// The final messages start with a security layer bit mask and a maximum buffer size (RFC 4752, section 3.1).
constexpr std::byte no_security_layer{1};
constexpr size_t layer_message_bytes = 4;

Failure gssapi_failure(std::string log_message) {
  return {"Authentication failed during authentication due to invalid credentials with SASL mechanism GSSAPI",
          std::move(log_message)};
}

// The keytab and ticket cache locations to pass to the Kerberos library. The strings must outlive this object.
class CredentialStore {
 public:
  void add(const char* key, const char* value) { elements_[set_.count++] = {key, value}; }
  [[nodiscard]] gss_const_key_value_set_t get() const { return &set_; }

 private:
  std::array<gss_key_value_element_desc, 3> elements_{};
  gss_key_value_set_desc set_{0, elements_.data()};
};

result<void, std::string> acquire_credential(GssCredential& credential, const std::string& principal,
                                             gss_cred_usage_t usage, const CredentialStore& store) {
  GssName name;
  if (!principal.empty()) MOLDAU_CHECK(name.import(principal, krb5_principal_name()));
  gss_OID_set_desc mechanisms{1, krb5_mechanism()};
  OM_uint32 minor = 0;
  const OM_uint32 major = gss().acquire_cred_from(&minor, name.get(), GSS_C_INDEFINITE, &mechanisms, usage, store.get(),
                                                  credential.address(), nullptr, nullptr);
  if (major != GSS_S_COMPLETE) return fail(gss_error_message(major, minor));
  return {};
}

struct Acceptor final : GssapiAcceptor, std::enable_shared_from_this<Acceptor> {
  explicit Acceptor(KerberosShortNamer rules) : short_namer(std::move(rules)) {}
  [[nodiscard]] std::unique_ptr<ServerExchange> begin() const override;

  GssCredential credential;
  KerberosShortNamer short_namer;
};

class GssapiServer final : public ServerExchange {
 public:
  explicit GssapiServer(std::shared_ptr<const Acceptor> acceptor) : acceptor_(std::move(acceptor)) {}
  [[nodiscard]] bool may_block() const override { return true; }

  result<ServerStep, Failure> step(ByteView client_response) override {
    switch (state_) {
      case State::establishing:
        return establish_context(client_response);
      case State::established:
        return offer_security_layers();
      case State::security_layers_offered:
        return finish(client_response);
      case State::ended:
        break;
    }
    return fail(gssapi_failure("the exchange has ended"));
  }

 private:
  enum class State { establishing, established, security_layers_offered, ended };

  result<ServerStep, Failure> establish_context(ByteView token) {
    gss_buffer_desc input{token.size(), const_cast<void*>(static_cast<const void*>(token.data()))};
    GssBuffer output;
    OM_uint32 minor = 0;
    const OM_uint32 major = gss().accept_sec_context(&minor, context_.address(), acceptor_->credential.get(), &input,
                                                     GSS_C_NO_CHANNEL_BINDINGS, client_name_.address(), nullptr,
                                                     output.get(), nullptr, nullptr, nullptr);
    if (GSS_ERROR(major)) {
      state_ = State::ended;
      return fail(gssapi_failure(gss_error_message(major, minor)));
    }
    if (major == GSS_S_COMPLETE) state_ = State::established;
    if (major == GSS_S_COMPLETE && output.bytes().empty()) return offer_security_layers();
    return ServerStep{to_bytes(output.bytes()), std::nullopt};
  }

  result<ServerStep, Failure> offer_security_layers() {
    auto offer = context_.wrap(std::array{no_security_layer, std::byte{0}, std::byte{0}, std::byte{0}});
    state_ = offer ? State::security_layers_offered : State::ended;
    if (!offer) return fail(gssapi_failure(std::move(offer).error()));
    return ServerStep{std::move(*offer), std::nullopt};
  }

  result<ServerStep, Failure> finish(ByteView token) {
    state_ = State::ended;
    const auto choice = context_.unwrap(token);
    if (!choice) return fail(gssapi_failure(choice.error()));
    if (choice->size() < layer_message_bytes || choice->front() != no_security_layer)
      return fail(
          gssapi_failure("the client requested a GSSAPI security layer, which is not supported; use TLS instead"));
    const auto principal = client_name_.text();
    if (!principal) return fail(gssapi_failure(principal.error()));
    // The rest of the message is the authorization id, which is ignored, as in Kafka.
    auto user = acceptor_->short_namer.short_name(*principal);
    if (!user)
      return fail(gssapi_failure("principal " + *principal + " cannot be mapped to a user name: " + user.error()));
    return ServerStep{{}, Identity{.user = std::move(*user), .expires_at_ms = std::nullopt}};
  }

  std::shared_ptr<const Acceptor> acceptor_;
  State state_ = State::establishing;
  GssContext context_;
  GssName client_name_;
};

std::unique_ptr<ServerExchange> Acceptor::begin() const { return std::make_unique<GssapiServer>(shared_from_this()); }

class GssapiClient final : public ClientExchange {
 public:
  GssapiClient(KerberosLogin login, std::string server) : login_(std::move(login)), server_(std::move(server)) {}
  [[nodiscard]] bool may_block() const override { return true; }

  result<ClientStep, std::string> step(ByteView challenge) override {
    switch (state_) {
      case State::initial:
        MOLDAU_CHECK(log_in());
        state_ = State::establishing;
        return establish_context(challenge);
      case State::establishing:
        return establish_context(challenge);
      case State::established:
        return select_security_layer(challenge);
      case State::security_layer_selected:
        return ClientStep{.response = {}, .is_done = true};
    }
    return fail(std::string("unreachable"));
  }

 private:
  enum class State { initial, establishing, established, security_layer_selected };

  // With a keytab, tickets go into an in-memory cache that later connections reuse.
  result<void, std::string> log_in() {
    if (!gss().load_error.empty()) return fail(std::string(gss().load_error));
    const std::string cache =
        login_.keytab.empty() ? login_.ticket_cache : "MEMORY:" + login_.principal + login_.keytab;
    CredentialStore store;
    if (!login_.keytab.empty()) store.add("client_keytab", login_.keytab.c_str());
    if (!cache.empty()) store.add("ccache", cache.c_str());
    if (auto acquired = acquire_credential(credential_, login_.principal, GSS_C_INITIATE, store); !acquired)
      return fail("Kerberos login failed for this client: " + acquired.error());
    if (auto imported = target_.import(server_, host_based_service_name()); !imported)
      return fail("'" + server_ + "' is not a valid Kerberos service name: " + imported.error());
    return {};
  }

  result<ClientStep, std::string> establish_context(ByteView challenge) {
    gss_buffer_desc input{challenge.size(), const_cast<void*>(static_cast<const void*>(challenge.data()))};
    GssBuffer output;
    OM_uint32 minor = 0;
    const OM_uint32 major =
        gss().init_sec_context(&minor, credential_.get(), context_.address(), target_.get(), krb5_mechanism(),
                               GSS_C_MUTUAL_FLAG | GSS_C_SEQUENCE_FLAG | GSS_C_INTEG_FLAG, 0, GSS_C_NO_CHANNEL_BINDINGS,
                               challenge.empty() ? GSS_C_NO_BUFFER : &input, nullptr, output.get(), nullptr, nullptr);
    if (GSS_ERROR(major))
      return fail("Kerberos authentication failed for service " + server_ + ": " + gss_error_message(major, minor));
    if (major == GSS_S_COMPLETE) state_ = State::established;
    return ClientStep{.response = to_bytes(output.bytes()), .is_done = false};
  }

  result<ClientStep, std::string> select_security_layer(ByteView challenge) {
    const auto offer = context_.unwrap(challenge);
    if (!offer) return fail("invalid final GSSAPI message from the server: " + offer.error());
    if (offer->size() != layer_message_bytes || (offer->front() & no_security_layer) == std::byte{0})
      return fail(std::string("the server requires a GSSAPI security layer, which is not supported; use TLS instead"));
    MOLDAU_TRY(auto choice, context_.wrap(std::array{no_security_layer, std::byte{0}, std::byte{0}, std::byte{0}}));
    state_ = State::security_layer_selected;
    return ClientStep{.response = std::move(choice), .is_done = false};
  }

  KerberosLogin login_;
  std::string server_;  // "kafka@host"
  State state_ = State::initial;
  GssCredential credential_;
  GssName target_;
  GssContext context_;
};

}  // namespace

result<KerberosLogin, std::string> read_kerberos_login(const LoginModule& module, bool is_server) {
  const auto text = [&](std::string_view key) { return std::string(module.option(key).value_or("")); };
  KerberosLogin login{.principal = text("principal"), .keytab = {}, .ticket_cache = {}};
  if (login.principal == "*") login.principal.clear();
  if (lower_case(text("useKeyTab")) == "true") {
    login.keytab = text("keyTab");
    if (login.keytab.starts_with("file:")) login.keytab.erase(0, 5);
    if (login.keytab.empty()) return fail(std::string("Krb5LoginModule needs the option keyTab=\"/path/to/keytab\""));
    if (login.principal.empty() && !is_server)
      return fail(std::string("Krb5LoginModule needs the option principal=\"name@REALM\""));
  } else if (is_server) {
    return fail(std::string("Krb5LoginModule needs the options useKeyTab=true and keyTab=\"/path/to/keytab\""));
  } else {
    login.ticket_cache = text("ticketCache");
  }
  return login;
}

result<std::shared_ptr<const GssapiAcceptor>, std::string> make_gssapi_acceptor(const KerberosLogin& login,
                                                                                const std::vector<std::string>& rules) {
  if (!gss().load_error.empty()) return fail(std::string(gss().load_error));
  auto short_namer = KerberosShortNamer::parse(rules, gss().default_realm);
  if (!short_namer) return fail("sasl.kerberos.principal.to.local.rules: " + short_namer.error());
  const auto acceptor = std::make_shared<Acceptor>(std::move(*short_namer));
  CredentialStore store;
  store.add("keytab", login.keytab.c_str());
  // No replay cache is needed, which saves a disk write per authentication: an attacker who replays the first message
  // cannot complete the exchange without the ticket's session key.
  store.add("rcache", "none:");
  if (auto acquired = acquire_credential(acceptor->credential, login.principal, GSS_C_ACCEPT, store); !acquired)
    return fail("keyTab " + login.keytab + " cannot be used for " +
                (login.principal.empty() ? "any principal" : login.principal) + ": " + acquired.error());
  return acceptor;
}

std::unique_ptr<ClientExchange> make_gssapi_client(KerberosLogin login, const std::string& service,
                                                   const std::string& host) {
  return std::make_unique<GssapiClient>(std::move(login), service + "@" + host);
}

}  // namespace moldau::sasl
