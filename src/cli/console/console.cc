#include "cli/console/console.h"

#include <fmt/format.h>
#include <unistd.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <set>
#include <thread>

#include "base/letter_case.h"
#include "base/version.h"
#include "cli/console/door.h"
#include "cli/console/handlers.h"
#include "cli/console/page_files.h"
#include "cli/console/sessions.h"
#include "cli/units.h"
#include "runtime/address_bytes.h"
#include "runtime/real/environment.h"
#include "tls/context.h"

namespace moldau::cli::console {

using admin::HttpAnswer;
using admin::HttpRequest;
using client::Error;

namespace {

constexpr int64_t patience_ms = 8'000;

HttpAnswer json_answer(int status, const boost::json::value& body) {
  return {.status = status, .content_type = "application/json", .body = boost::json::serialize(body)};
}

HttpAnswer error_answer(int status, std::string_view message, std::string_view advice = {}) {
  return json_answer(status, boost::json::object{{"error", message}, {"advice", advice}});
}

HttpAnswer error_answer(const Error& error) {
  const auto status = [&] {
    if (error.kind == Error::Kind::invalid) return 400;
    if (error.kind != Error::Kind::server) return 502;
    if (error.code == protocol::ErrorCode::unknown_topic_or_partition ||
        error.code == protocol::ErrorCode::group_id_not_found)
      return 404;
    return 409;
  }();
  return error_answer(status, error.message, error.advice);
}

HttpAnswer page_answer(std::string_view path) {
  const PageFile* file = find_page_file(path);
  if (file == nullptr) return {.status = 404, .body = "There is no such page.\n"};
  return {.content_type = std::string(file->content_type),
          .body = std::string(file->gzipped),
          .headers = {{"Content-Encoding", "gzip"},
                      {"Content-Security-Policy", "default-src 'self'; frame-ancestors 'none'; base-uri 'none'"},
                      {"X-Content-Type-Options", "nosniff"},
                      {"Referrer-Policy", "no-referrer"}}};
}

// Where commands reach the node from the machine that shows the page.
std::string bootstrap_for(const HttpRequest& request, const Door& door) {
  if (request.is_from_this_machine) return door.address.to_string();
  return runtime::Address{parse_host_port(request.host).value_or(HostPort{}).host, door.address.port}.to_string();
}

class Console final : public admin::Pages {
 public:
  Console(server::Node& node, const metadata::LoadedConfig& config) : node_(node), config_(config) {
    char name[256] = "";
    (void)gethostname(name, sizeof name - 1);
    own_names_ = {"localhost", lower_case(name)};
    for (const auto& listener : config_.node.network.advertised_listeners) own_names_.insert(lower_case(listener.host));
  }

  ~Console() override {
    if (!thread_.joinable()) return;
    shard().post([this] {
      is_stopping_ = true;
      for (client::Cluster* cluster : asked_) cluster->give_up();
      stopping_.notify_all();
    });
    thread_.join();
  }

  void answer(HttpRequest request, Tell tell) override {
    const std::string path = request.target.substr(0, request.target.find('?'));
    if (!path.starts_with("/api/")) {
      const bool reads = request.method == "GET" || request.method == "HEAD";
      return tell(reads ? page_answer(path) : HttpAnswer{.status = 405, .body = "Pages can only be read.\n"});
    }
    const std::string host = parse_host_port(request.host).value_or(HostPort{}).host;
    // Otherwise a foreign page could point a name of its own at this address, and read the answers.
    if (!own_names_.contains(lower_case(host)) && runtime::address_bytes(host).empty())
      return tell(error_answer(421, fmt::format("this node is not called {}", host),
                               "Open the page by the node's address, or let the proxy send one of its names as Host"));
    if (request.method != "GET" && !request.is_from_page)
      return tell(error_answer(403, "the header X-Moldau is missing", "Send X-Moldau: 1 with each change"));
    auto question = read_question(request.method, request.target);
    if (!request.body.empty()) {
      boost::system::error_code error;
      const boost::json::value body = boost::json::parse(request.body, error);
      if (error || !body.is_object()) return tell(error_answer(400, "the body is not a JSON object"));
      question->body = body.get_object();
    }
    if (!thread_.joinable()) {
      environment_ = runtime::make_real_environment({.io_threads = 2});
      thread_ = std::thread([this] { environment_->run([this] { return live(); }); });
    }
    shard().post(
        [this, request = std::move(request), question = *std::move(question), tell = std::move(tell)]() mutable {
          questions_.spawn(serve(std::move(request), std::move(question), std::move(tell)));
        });
  }

 private:
  // --- on the console's own thread ---

  [[nodiscard]] runtime::Shard& shard() { return *environment_->shards().front(); }

  task<void> live() {
    while (!is_stopping_) co_await stopping_.wait();
    co_await questions_.join();
  }

  task<void> serve(HttpRequest request, Question question, Tell tell) {
    if (is_stopping_) co_return;
    tell(co_await answer_question(request, question));
  }

  task<HttpAnswer> answer_question(const HttpRequest& request, const Question& question) {
    if (!node_.is_ready()) co_return error_answer(503, "the node is not ready: " + node_.obstacle());
    const auto door = choose_door(config_.node, config_.given, node_.addresses());
    if (!door)
      co_return error_answer(
          403, "no listener of this node takes a name and a password",
          "Each one needs a certificate or a ticket. Add a listener with SCRAM, on 127.0.0.1 perhaps");
    const bool needs_login = !door->mechanisms.empty();
    const std::string what = question.path.empty() ? "" : question.path.front();
    if (!request.is_from_this_machine && (needs_login || !door->is_open_to_all))
      co_return error_answer(403, "the console serves only this machine",
                             needs_login ? "Passwords would cross the network in plain text. Use a tunnel (ssh -L "
                                           "9644:127.0.0.1:9644), or a proxy on this machine that encrypts"
                                         : "Its listener serves only this machine too. Use a tunnel: ssh -L "
                                           "9644:127.0.0.1:9644");
    const int64_t now_ms = environment_->uptime_ms();
    if (what == "login" && question.method == "POST") co_return co_await log_in(*door, question, now_ms);
    if (what == "login" && question.method == "DELETE") {
      sessions_.end(request.cookie);
      co_return json_answer(200, boost::json::object{});
    }
    const Session* session = needs_login ? sessions_.find(request.cookie, now_ms) : nullptr;
    if (what == "session")
      co_return json_answer(200, boost::json::object{{"version", program_version},
                                                     {"needs_login", needs_login},
                                                     {"bootstrap", bootstrap_for(request, *door)},
                                                     {"user", session == nullptr ? boost::json::value(nullptr)
                                                                                 : boost::json::value(session->user)}});
    if (needs_login && session == nullptr) co_return error_answer(401, "log in first");
    const std::shared_ptr<client::Credentials> credentials = session == nullptr ? nullptr : session->credentials;
    const Reply reply = co_await ask(*door, credentials, question);
    co_return reply ? json_answer(200, *reply) : error_answer(reply.error());
  }

  task<Reply> ask(const Door& door, std::shared_ptr<client::Credentials> credentials, const Question& question) {
    client::Security security{.tls = door.has_tls ? tls::Context::of_own_process() : nullptr,
                              .credentials = std::move(credentials)};
    client::Cluster cluster(*environment_,
                            {.bootstrap = {door.address},
                             .connection = {.client_id = "moldau-console",
                                            .connect_timeout_ms = patience_ms,
                                            .request_timeout_ms = patience_ms,
                                            .security = std::make_shared<const client::Security>(std::move(security))},
                             .retry_timeout_ms = patience_ms});
    asked_.insert(&cluster);
    Reply reply = co_await console::answer(cluster, question);
    asked_.erase(&cluster);
    co_await cluster.close();
    co_return reply;
  }

  // A user may have a password for some mechanisms only.
  task<HttpAnswer> log_in(const Door& door, const Question& question, int64_t now_ms) {
    const std::string user = question.text("user").value_or("");
    const std::string password = question.text("password").value_or("");
    Error refused = invalid_question("this node asks for no password");
    const Question first{.method = "GET", .path = {"cluster"}};  // everybody may ask it
    for (const std::string& mechanism : door.mechanisms) {
      const std::string module = mechanism == "PLAIN" ? "PlainLoginModule" : "ScramLoginModule";
      auto credentials = client::make_credentials(
          mechanism, {.name = module, .options = {{"username", user}, {"password", password}}});
      if (!credentials) {
        refused = invalid_question(credentials.error());
        continue;
      }
      const auto shared = std::make_shared<client::Credentials>(*std::move(credentials));
      const Reply reply = co_await ask(door, shared, first);
      if (reply) {
        const std::string secret = sessions_.begin({.user = user, .credentials = shared, .used_ms = now_ms});
        HttpAnswer answer = json_answer(200, boost::json::object{{"user", user}});
        answer.headers = {{"Set-Cookie", fmt::format("moldau={}; Path=/; HttpOnly; SameSite=Strict", secret)}};
        co_return answer;
      }
      refused = reply.error();
    }
    if (refused.code == protocol::ErrorCode::sasl_authentication_failed)
      co_return error_answer(401, "wrong user or password");
    co_return error_answer(401, refused.message, refused.advice);
  }

  server::Node& node_;
  metadata::LoadedConfig config_;
  std::set<std::string, std::less<>> own_names_;
  std::unique_ptr<runtime::RealEnvironment> environment_;
  std::thread thread_;
  // On its thread:
  bool is_stopping_ = false;
  runtime::Signal stopping_;
  runtime::Scope questions_;
  std::set<client::Cluster*> asked_;
  Sessions sessions_;
};

}  // namespace

std::unique_ptr<admin::Pages> make_console(server::Node& node, const metadata::LoadedConfig& config) {
  return std::make_unique<Console>(node, config);
}

}  // namespace moldau::cli::console
