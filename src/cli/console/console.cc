#include "cli/console/console.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <set>
#include <thread>

#include "base/readable.h"
#include "base/version.h"
#include "cli/console/access.h"
#include "cli/console/handlers.h"
#include "cli/console/page_files.h"
#include "cli/console/request_budget.h"
#include "cli/console/sessions.h"
#include "runtime/real/environment.h"
#include "tls/context.h"

namespace moldau::cli::console {

using admin::HttpAnswer;
using admin::HttpRequest;
using client::Error;

namespace {

constexpr int64_t patience_ms = 8'000;
constexpr size_t login_max_bytes = 16 << 10;
constexpr size_t json_expansion =
    32;  // once parsed, the two bytes `0,` take 24 bytes on the parser stack and 24 in the array

HttpAnswer json_answer(int status, const boost::json::value& body) {
  return {.status = status, .content_type = "application/json", .body = to_utf8(boost::json::serialize(body))};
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
  if (file == nullptr) return {.status = 404, .body = "Page not found.\n"};
  return {.content_type = std::string(file->content_type),
          .body = std::string(file->gzipped),
          .headers = {{"Content-Encoding", "gzip"}}};
}

client_result<> parse_body(std::string_view text, Question& question) {
  if (text.empty()) return {};
  boost::system::error_code error;
  boost::json::value body = boost::json::parse(text, error);
  if (error || !body.is_object()) return fail(invalid_question("the body is not a JSON object"));
  question.body = std::move(body.get_object());
  return {};
}

// Returns the bootstrap address that CLI commands should use from the browser's host.
std::string bootstrap_for(const HttpRequest& request, const Access& access) {
  return (request.is_local() ? access.address : runtime::Address{request.host, access.address.port}).to_string();
}

class Console final : public admin::Pages {
 public:
  Console(server::Node& node, const metadata::LoadedConfig& config) : node_(node), config_(config) {}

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
    if (!request.is_for_api())
      return tell(request.only_reads() ? page_answer(request.path())
                                       : HttpAnswer{.status = 405, .body = "Method not allowed.\n"});
    if (!node_.is_ready()) return tell(error_answer(503, "the node is not ready: " + node_.obstacle()));
    const auto listeners = node_.listeners();
    auto access = decide_access(*listeners, request);
    if (!access) return tell(error_answer(403, access.error().message, access.error().advice));
    if (const auto& certificates = listeners->certificates[access->listener])
      access->tls = certificates->make_client_context();
    if (!thread_.joinable()) {
      environment_ = runtime::make_real_environment({.io_threads = 2});
      thread_ = std::thread([this] { environment_->run([this] { return live(); }); });
    }
    shard().post([this, request = std::move(request), access = *std::move(access), tell = std::move(tell)]() mutable {
      questions_.spawn(serve(std::move(request), std::move(access), std::move(tell)));
    });
  }

 private:
  // --- on the console's own thread ---

  [[nodiscard]] runtime::Shard& shard() { return *environment_->shards().front(); }

  task<void> live() {
    while (!is_stopping_) co_await stopping_.wait();
    co_await questions_.join();
  }

  task<void> serve(HttpRequest request, Access access, Tell tell) {
    if (is_stopping_) co_return;
    tell(co_await respond(request, access));
  }

  task<HttpAnswer> respond(const HttpRequest& request, const Access& access) {
    Question question = *read_question(request.method, request.target);
    question.cancelled = request.cancelled;
    const bool needs_login = !access.mechanisms.empty();
    const std::string what = question.path.empty() ? "" : question.path.front();
    const int64_t now_ms = environment_->uptime_ms();
    if (what == "login" && question.method == "POST") {
      if (request.body.size() > login_max_bytes) co_return error_answer(413, "the username or password is too long");
      if (const auto parsed = parse_body(request.body, question); !parsed) co_return error_answer(parsed.error());
      co_return co_await log_in(access, question, now_ms);
    }
    if (what == "login" && question.method == "DELETE") {
      sessions_.end(request.cookie);
      co_return json_answer(200, boost::json::object{});
    }
    const Session* session = needs_login ? sessions_.find(request.cookie, now_ms) : nullptr;
    if (what == "session")
      co_return json_answer(200, boost::json::object{{"version", program_version},
                                                     {"needs_login", needs_login},
                                                     {"read_only", access.is_read_only},
                                                     {"bootstrap", bootstrap_for(request, access)},
                                                     {"user", session == nullptr ? boost::json::value(nullptr)
                                                                                 : boost::json::value(session->user)}});
    if (needs_login && session == nullptr) co_return error_answer(401, "login required");
    if (access.is_read_only && !request.only_reads())
      co_return error_answer(403, "the console is read-only",
                             "Use the command line, or see moldau.console.access and moldau.console.remote.access");
    const std::shared_ptr<client::Credentials> credentials = session == nullptr ? nullptr : session->credentials;
    auto answer = co_await ask(access, credentials, question, request.body, usual_response_max_bytes);
    // A very large batch needs the whole budget.
    if (!answer && answer.error().code == protocol::ErrorCode::message_too_large && request.only_reads())
      answer =
          co_await ask(access, credentials, question, request.body, RequestBudget::total_bytes - decoded_records_bytes);
    co_return answer ? *std::move(answer) : error_answer(answer.error());
  }

  task<client_result<HttpAnswer>> ask(const Access& access, std::shared_ptr<client::Credentials> credentials,
                                      Question question, std::string_view body, size_t response_max_bytes) {
    client::Security security{.tls = access.tls, .credentials = std::move(credentials)};
    client::Cluster cluster(*environment_,
                            {.bootstrap = {access.address},
                             .connection = {.client_id = "moldau-console",
                                            .connect_timeout_ms = patience_ms,
                                            .request_timeout_ms = patience_ms,
                                            .response_max_bytes = static_cast<uint32_t>(response_max_bytes),
                                            .security = std::make_shared<const client::Security>(std::move(security))},
                             .retry_timeout_ms = patience_ms,
                             .groups_max_bytes = node_.memory_limit_bytes() / 16});
    if (is_stopping_) cluster.give_up();
    asked_.insert(&cluster);
    auto answer = co_await run_handler(cluster, std::move(question), body);
    asked_.erase(&cluster);
    co_await cluster.close();
    co_return answer;
  }

  task<client_result<HttpAnswer>> run_handler(client::Cluster& cluster, Question question, std::string_view body) {
    const Route* route = find_route(question);
    if (route == nullptr) co_return fail(invalid_question("unknown API endpoint"));
    if (route->wait != nullptr) co_await route->wait(cluster, question);
    const size_t extra_bytes =
        cluster.options().connection.response_max_bytes - usual_response_max_bytes + json_expansion * body.size();
    const auto reservation =
        co_await budget_.reserve(std::min(route->memory_bytes + extra_bytes, RequestBudget::total_bytes));
    // Writes are applied regardless, because the client may only have half-closed the connection.
    if (question.method == "GET" && question.cancelled.stop_requested())
      co_return fail(invalid_question("the client has closed the connection"));
    MOLDAU_CO_CHECK(parse_body(body, question));
    MOLDAU_CO_TRY(const auto reply, co_await route->handler(cluster, question));
    co_return json_answer(200, reply);
  }

  // Tries each mechanism, because a user may have credentials for only some of them.
  task<HttpAnswer> log_in(const Access& access, const Question& question, int64_t now_ms) {
    const std::string user = question.text("user").value_or("");
    const std::string password = question.text("password").value_or("");
    Error refused = invalid_question("this node does not require a login");
    const Question first{.method = "GET", .path = {"cluster"}};  // requires no ACL
    for (const std::string& mechanism : access.mechanisms) {
      const std::string module = mechanism == "PLAIN" ? "PlainLoginModule" : "ScramLoginModule";
      auto credentials = client::make_credentials(
          mechanism, {.name = module, .options = {{"username", user}, {"password", password}}});
      if (!credentials) {
        refused = invalid_question(credentials.error());
        continue;
      }
      const auto shared = std::make_shared<client::Credentials>(*std::move(credentials));
      const auto reply = co_await ask(access, shared, first, {}, usual_response_max_bytes);
      if (reply) {
        const std::string secret = sessions_.begin({.user = user, .credentials = shared, .used_ms = now_ms});
        HttpAnswer answer = json_answer(200, boost::json::object{{"user", user}});
        answer.headers = {{"Set-Cookie", fmt::format("moldau={}; Path=/; HttpOnly; SameSite=Strict", secret)}};
        co_return answer;
      }
      refused = reply.error();
    }
    if (refused.code == protocol::ErrorCode::sasl_authentication_failed)
      co_return error_answer(401, "invalid username or password");
    co_return error_answer(401, refused.message, refused.advice);
  }

  server::Node& node_;
  metadata::LoadedConfig config_;
  std::unique_ptr<runtime::RealEnvironment> environment_;
  std::thread thread_;
  // Accessed only on the console thread:
  bool is_stopping_ = false;
  runtime::Signal stopping_;
  runtime::Scope questions_;
  std::set<client::Cluster*> asked_;
  Sessions sessions_;
  RequestBudget budget_;
};

}  // namespace

std::unique_ptr<admin::Pages> make_console(server::Node& node, const metadata::LoadedConfig& config) {
  return std::make_unique<Console>(node, config);
}

}  // namespace moldau::cli::console
