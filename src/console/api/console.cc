#include "console/api/console.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <set>
#include <thread>

#include "base/human_readable.h"
#include "base/version.h"
#include "console/api/access.h"
#include "console/api/handlers.h"
#include "console/api/history.h"
#include "console/api/lockouts.h"
#include "console/api/page_files.h"
#include "console/api/record_json.h"
#include "console/api/report_cache.h"
#include "console/api/sessions.h"
#include "runtime/real/environment.h"
#include "runtime/semaphore.h"
#include "security/tls/context.h"
#include "serde/isolated_codec.h"

namespace moldau::console {

using client::Error;
using http::HttpRequest;
using http::HttpResponse;

namespace {

constexpr int64_t client_timeout_ms = 8'000;
constexpr size_t login_max_bytes = 16 << 10;
constexpr size_t json_expansion_factor =
    32;  // memory per byte of JSON: the two bytes `0,` take 24 bytes on the parser stack and 24 in the array

HttpResponse json_response(int status, const boost::json::value& body) {
  return {.status = status, .content_type = "application/json", .body = to_utf8(boost::json::serialize(body))};
}

HttpResponse error_response(int status, std::string_view message, std::string_view advice = {}) {
  return json_response(status, boost::json::object{{"error", message}, {"advice", advice}});
}

HttpResponse error_response(const Error& error) {
  const auto status = [&] {
    if (error.kind == Error::Kind::invalid) return 400;
    if (error.kind != Error::Kind::server) return 502;
    if (error.code == protocol::ErrorCode::unknown_topic_or_partition ||
        error.code == protocol::ErrorCode::group_id_not_found)
      return 404;
    return 409;
  }();
  // The client's own advice is about the options of the command line.
  if (error.kind == Error::Kind::cannot_connect)
    return error_response(status, error.message, "A broker may be down, and others will take over from it");
  return error_response(status, error.message, error.advice);
}

HttpResponse page_response(std::string_view path) {
  const PageFile* file = find_page_file(path);
  if (file == nullptr) return {.status = 404, .body = "Page not found.\n"};
  return {.content_type = std::string(file->content_type),
          .body = std::string(file->gzipped),
          .headers = {{"Content-Encoding", "gzip"}}};
}

client_result<> parse_body(std::string_view text, ApiRequest& api_request) {
  if (text.empty()) return {};
  boost::system::error_code error;
  boost::json::value body = boost::json::parse(text, error);
  if (error || !body.is_object()) return fail(bad_request("the body is not a JSON object"));
  api_request.body = std::move(body.get_object());
  return {};
}

// Returns the bootstrap address that CLI commands should use from the browser's host.
std::string bootstrap_for(const HttpRequest& request, const Access& access) {
  return (request.is_local() ? access.address : runtime::Address{request.host, access.address.port}).to_string();
}

class Console final : public http::PageHandler {
 public:
  Console(server::Node& node, const metadata::ConfigMap& config)
      : node_(node),
        started_ms_(node.broker().replicas.environment.uptime_ms()),
        codec_(codec_options_of(config), {"moldau", "server", "--decode-records"}) {
    if (node.broker().config.is_broker) start_thread();
  }

  ~Console() override {
    if (!thread_.joinable()) return;
    codec_.stop();
    shard().post([this] {
      is_stopping_ = true;
      for (client::Cluster* cluster : active_clients_) cluster->cancel();
      stopping_.notify_all();
    });
    thread_.join();
  }

  void handle(HttpRequest request, ResponseCallback callback) override {
    if (!request.is_for_api())
      return callback(request.is_read_only() ? page_response(request.path())
                                             : HttpResponse{.status = 405, .body = "Method not allowed.\n"});
    if (!node_.is_ready()) return callback(error_response(503, "the node is not ready: " + node_.not_ready_reason()));
    const auto listeners = node_.listeners();
    auto access = decide_access(*listeners, request);
    if (!access) return callback(error_response(403, access.error().message, access.error().advice));
    if (const auto& certificates = listeners->certificates[access->listener_index])
      access->tls = certificates->make_client_context();
    if (!thread_.joinable()) start_thread();
    shard().post(
        [this, request = std::move(request), access = *std::move(access), callback = std::move(callback)]() mutable {
          requests_.spawn(serve(std::move(request), std::move(access), std::move(callback)));
        });
  }

 private:
  void start_thread() {
    environment_ = runtime::make_real_environment({.io_threads = 2});
    thread_ = std::thread([this] { environment_->run([this] { return run_until_stopped(); }); });
  }

  // --- on the console's own thread ---

  [[nodiscard]] runtime::Shard& shard() { return *environment_->shards().front(); }

  task<void> run_until_stopped() {
    constexpr int64_t startup_poll_ms = 1000;
    while (!is_stopping_) {
      const bool is_ready = node_.is_ready();
      if (is_ready && keeps_history()) request_sample();
      const int64_t wait_ms = is_ready ? history_.interval_ms() : startup_poll_ms;
      co_await stopping_.wait_until(shard().now_us() + 1000 * wait_ms);
    }
    co_await requests_.join();
  }

  // A sample asks every broker. So that this work grows only linearly with them, a few sample all the time, and the
  // others while somebody uses their console.
  [[nodiscard]] bool keeps_history() const {
    constexpr int64_t day_ms = 24 * 3'600'000;
    constexpr int always_sampling_brokers = 3;
    if (used_ms_ && environment_->uptime_ms() - *used_ms_ < day_ms) return true;
    int lower_brokers = 0;
    const metadata::MetadataImagePtr image = node_.image();
    for (const auto& [id, broker] : image->brokers)
      lower_brokers += !broker->fenced && id < node_.broker().config.node_id.value();
    return lower_brokers < always_sampling_brokers;
  }

  void request_sample() {
    if (is_sampling_ || node_.listeners()->config.get<"moldau.console.access">() == "none") return;
    is_sampling_ = true;
    node_.sample_offsets([this, time_ms = environment_->uptime_ms()](server::OffsetSample sample) {
      shard().post([this, time_ms, sample = std::move(sample)]() mutable {
        history_.record(std::move(sample), time_ms);
        is_sampling_ = false;
      });
    });
  }

  task<void> serve(HttpRequest request, Access access, ResponseCallback callback) {
    if (is_stopping_) co_return;
    callback(co_await respond(request, access));
  }

  task<HttpResponse> respond(const HttpRequest& request, const Access& access) {
    ApiRequest api_request = *parse_api_request(request.method, request.target);
    api_request.canceled = request.canceled;
    const bool needs_login = !access.mechanisms.empty();
    const std::string resource = api_request.path.empty() ? "" : api_request.path.front();
    const int64_t now_ms = environment_->uptime_ms();
    used_ms_ = now_ms;
    api_request.node = &node_;
    api_request.codec = &codec_;
    api_request.history = &history_;
    api_request.node_uptime_ms = now_ms - started_ms_;
    if (resource == "login" && api_request.method == "POST") {
      if (request.body.size() > login_max_bytes) co_return error_response(413, "the username or password is too long");
      if (const auto parsed = parse_body(request.body, api_request); !parsed) co_return error_response(parsed.error());
      co_return co_await log_in(access, api_request, now_ms);
    }
    if (resource == "login" && api_request.method == "DELETE") {
      sessions_.end(request.cookie);
      co_return json_response(200, boost::json::object{});
    }
    const Session* session = needs_login ? sessions_.find(request.cookie, now_ms) : nullptr;
    if (resource == "session")
      co_return json_response(
          200, boost::json::object{
                   {"version", program_version},
                   {"needs_login", needs_login},
                   {"read_only", access.is_read_only},
                   {"has_store", has_store(node_)},
                   {"has_schemas", codec_.options().has_schemas()},
                   {"has_authorizer", node_.listeners()->node.authorizer.has_value()},
                   {"bootstrap", bootstrap_for(request, access)},
                   {"user", session == nullptr ? boost::json::value(nullptr) : boost::json::value(session->user)}});
    if (needs_login && session == nullptr) co_return error_response(401, "login required");
    if (access.is_read_only && !request.is_read_only())
      co_return error_response(403, "the console is read-only",
                               "Use the command line, or see moldau.console.access and moldau.console.remote.access");
    const std::shared_ptr<client::Credentials> credentials = session == nullptr ? nullptr : session->credentials;
    if (session != nullptr) api_request.user = session->user;
    api_request.client_host = access.address.host;
    const Route* route = find_route(api_request);
    if (route == nullptr || route->handler != run_doctor ||
        history_.topics().size() + history_.groups().size() <= ReportCache::min_topics_and_groups)
      co_return co_await execute_with_retry(access, credentials, api_request, request);
    // The page changes the query when a broker fails or returns, to get a new report.
    const std::string reader =
        fmt::format("{} {} {}", access.listener_index, request.target, api_request.user.value_or(""));
    const auto lock = co_await reports_.mutex.lock();
    if (auto report = reports_.find(reader, environment_->uptime_ms())) co_return *std::move(report);
    HttpResponse report = co_await execute_with_retry(access, credentials, api_request, request);
    if (report.status == 200) reports_.store(reader, report, environment_->uptime_ms());
    co_return report;
  }

  task<HttpResponse> execute_with_retry(const Access& access, std::shared_ptr<client::Credentials> credentials,
                                        const ApiRequest& api_request, const HttpRequest& request) {
    auto response = co_await execute(access, credentials, api_request, request.body, default_response_max_bytes);
    if (!response && response.error().code == protocol::ErrorCode::sasl_authentication_failed) {
      sessions_.end(request.cookie);  // the user was deleted, or the password has changed
      co_return error_response(401, "login required");
    }
    // If a broker response exceeded the default limit, for example because of a very large record batch, retry the read
    // with the console's whole memory budget.
    if (!response && response.error().code == protocol::ErrorCode::message_too_large && request.is_read_only())
      response = co_await execute(access, credentials, api_request, request.body,
                                  request_memory_bytes - decoded_records_bytes);
    co_return response ? *std::move(response) : error_response(response.error());
  }

  task<client_result<HttpResponse>> execute(const Access& access, std::shared_ptr<client::Credentials> credentials,
                                            ApiRequest api_request, std::string_view body, size_t response_max_bytes) {
    client::Security security{.tls = access.tls, .credentials = std::move(credentials)};
    client::Cluster cluster(*environment_,
                            {.bootstrap = {access.address},
                             .connection = {.client_id = std::string(console_client_id),
                                            .connect_timeout_ms = client_timeout_ms,
                                            .request_timeout_ms = client_timeout_ms,
                                            .response_max_bytes = static_cast<uint32_t>(response_max_bytes),
                                            .security = std::make_shared<const client::Security>(std::move(security))},
                             .retry_timeout_ms = client_timeout_ms,
                             .max_group_description_bytes = node_.memory_limit_bytes() / 16});
    if (is_stopping_) cluster.cancel();
    active_clients_.insert(&cluster);
    auto response = co_await run_handler(cluster, std::move(api_request), body);
    active_clients_.erase(&cluster);
    co_await cluster.close();
    co_return response;
  }

  task<client_result<HttpResponse>> run_handler(client::Cluster& cluster, ApiRequest api_request,
                                                std::string_view body) {
    const Route* route = find_route(api_request);
    if (route == nullptr) co_return fail(bad_request("unknown API endpoint"));
    if (route->long_poll != nullptr) co_await route->long_poll(cluster, api_request);
    const size_t extra_bytes = cluster.options().connection.response_max_bytes - default_response_max_bytes +
                               json_expansion_factor * body.size();
    const auto reservation = co_await request_memory_.acquire(route->memory_bytes + extra_bytes);
    // Skip a read if the client has disconnected. Writes are still applied, because the client may only have
    // half-closed the connection.
    if (api_request.method == "GET" && api_request.canceled.stop_requested())
      co_return fail(bad_request("the client has closed the connection"));
    MOLDAU_CO_CHECK(parse_body(body, api_request));
    MOLDAU_CO_TRY(const auto outcome, co_await route->handler(cluster, api_request));
    co_return json_response(200, outcome);
  }

  // Tries each SASL mechanism in turn, because a user may have credentials for only some mechanisms.
  task<HttpResponse> log_in(const Access& access, const ApiRequest& api_request, int64_t now_ms) {
    const std::string user = api_request.body_string("user").value_or("");
    const std::string password = api_request.body_string("password").value_or("");
    Error last_error = bad_request("this node does not require a login");
    const ApiRequest probe{.method = "GET", .path = {"cluster"}};  // requires no ACL
    for (const std::string& mechanism : access.mechanisms) {
      const std::string module = mechanism == "PLAIN" ? "PlainLoginModule" : "ScramLoginModule";
      auto credentials = client::make_credentials(
          mechanism, {.name = module, .options = {{"username", user}, {"password", password}}});
      if (!credentials) {
        last_error = bad_request(credentials.error());
        continue;
      }
      const auto shared_credentials = std::make_shared<client::Credentials>(*std::move(credentials));
      const auto outcome = co_await execute(access, shared_credentials, probe, {}, default_response_max_bytes);
      if (outcome) {
        const std::string secret =
            sessions_.create({.user = user, .credentials = shared_credentials, .last_used_ms = now_ms});
        HttpResponse response = json_response(200, boost::json::object{{"user", user}});
        response.headers = {{"Set-Cookie", fmt::format("moldau={}; Path=/; HttpOnly; SameSite=Strict", secret)}};
        co_return response;
      }
      last_error = outcome.error();
    }
    if (last_error.code == protocol::ErrorCode::sasl_authentication_failed)
      co_return error_response(401, "invalid username or password");
    co_return error_response(401, last_error.message, last_error.advice);
  }

  server::Node& node_;
  const int64_t started_ms_;  // on the clock of uptime_ms()
  serde::IsolatedCodec codec_;
  std::unique_ptr<runtime::RealEnvironment> environment_;
  std::thread thread_;
  // Accessed only on the console thread:
  bool is_stopping_ = false;
  std::optional<int64_t> used_ms_;  // the latest API request, by the uptime
  runtime::Signal stopping_;
  runtime::Scope requests_;
  std::set<client::Cluster*> active_clients_;
  Sessions sessions_;
  History history_;
  bool is_sampling_ = false;
  runtime::Semaphore request_memory_{request_memory_bytes};  // each request reserves the most that its route can use
  ReportCache reports_;
};

}  // namespace

std::unique_ptr<http::PageHandler> make_console(server::Node& node, const metadata::ConfigMap& config) {
  return std::make_unique<Console>(node, config);
}

}  // namespace moldau::console
