#include "serde/isolated_codec.h"

#include <fmt/format.h>
#include <pthread.h>
#include <spawn.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstring>
#include <fstream>

#include "base/text.h"
#include "serde/connect_json.h"
#include "serde/kafka_types.h"

namespace moldau::serde {

namespace {

constexpr size_t child_memory_bytes = 128 << 20;
constexpr int child_cpu_seconds = 5;    // for one request
constexpr int child_wait_seconds = 20;  // it also waits for the registry
constexpr int out_of_memory_status = 3;
constexpr uint32_t max_message_bytes = 32 << 20;

// A message is its length and its fields, each with its length too.
bool send_fields(int socket, const std::vector<std::string_view>& fields) {
  std::string message(sizeof(uint32_t), 0);
  for (const std::string_view field : fields) {
    const auto size = static_cast<uint32_t>(field.size());
    message.append(reinterpret_cast<const char*>(&size), sizeof size).append(field);
  }
  const auto size = static_cast<uint32_t>(message.size() - sizeof(uint32_t));
  std::memcpy(message.data(), &size, sizeof size);
  return send(socket, message.data(), message.size(), MSG_NOSIGNAL) == std::ssize(message);
}

// Returns no fields after any error.
std::vector<std::string> receive_fields(int socket) {
  uint32_t size = 0;
  if (recv(socket, &size, sizeof size, MSG_WAITALL) != sizeof size || size > max_message_bytes) return {};
  std::string message(size, 0);
  if (recv(socket, message.data(), size, MSG_WAITALL) != size) return {};
  std::vector<std::string> fields;
  for (size_t at = 0; at + sizeof size <= message.size(); at += sizeof size + size) {
    std::memcpy(&size, &message[at], sizeof size);
    fields.push_back(message.substr(at + sizeof size, size));
  }
  return fields;
}

// A request is an operation, a topic, a side, and the operation's arguments. A response starts with an error.
std::vector<std::string> serve_codec_request(RecordCodec& codec, const std::vector<std::string>& request) {
  const Side side = request.at(2) == name_of(Side::key) ? Side::key : Side::value;
  if (request[0] == "guess") {
    Decoded decoded{.format = request.at(4), .payload = as_bytes(request.at(3))};
    if (!request.at(5).empty()) decoded.id.emplace();
    return {"", codec.guess(decoded).value_or("")};
  }
  if (request[0] == "encode") {
    const auto encoder = codec.make_encoder(request[1], side, {request.at(3), request.at(4)}, false);
    if (!encoder || request.size() == 5) return {encoder ? "" : encoder.error(), ""};
    const auto bytes = encoder->encode(request[5]);
    return {bytes ? "" : bytes.error(), bytes ? std::string(as_text(*bytes)) : ""};
  }
  std::vector<std::pair<std::string, std::optional<Bytes>>> headers;
  for (size_t i = 6; i + 1 < request.size(); i += 2) headers.emplace_back(request[i], to_bytes(request[i + 1]));
  Decoded decoded =
      codec.decode(request[1], side, as_bytes(request.at(3)), headers, request.at(4).size(), request.at(5));
  return {decoded.error, std::move(decoded.json), decoded.file, std::string(decoded.format),
          decoded.type,  decoded.id ? "id" : ""};
}

}  // namespace

int serve_isolated_codec() {
  closefrom(STDERR_FILENO + 1);
  pthread_setname_np(pthread_self(), "moldau-decoder");
  std::ofstream("/proc/self/oom_score_adj") << 1000;  // if memory runs out, the kernel ends this process first
  size_t data_pages = 0;
  std::ifstream sizes("/proc/self/statm");
  for (int field = 0; field < 6; ++field) sizes >> data_pages;
  const rlim_t data_bytes = data_pages * static_cast<size_t>(getpagesize()) + child_memory_bytes;
  const rlimit memory{data_bytes, data_bytes}, no_core{0, 0};
  if (setrlimit(RLIMIT_DATA, &memory) != 0 || setrlimit(RLIMIT_CORE, &no_core) != 0) return 1;
  std::set_new_handler([] { _exit(out_of_memory_status); });

  const std::vector<std::string> options = receive_fields(STDIN_FILENO);
  if (options.size() != 5) return 1;
  RecordCodec codec({.registry = {.url = options[0], .user_info = options[1], .trusted_certificates = options[2]},
                     .directory = options[3],
                     .max_bytes = parse_number<size_t>(options[4]).value_or(0)});
  for (std::vector<std::string> request; !(request = receive_fields(STDIN_FILENO)).empty();) {
    const itimerval limit{.it_value = {.tv_sec = child_cpu_seconds}};
    setitimer(ITIMER_PROF, &limit, nullptr);
    const std::vector<std::string> response = serve_codec_request(codec, request);
    if (!send_fields(STDIN_FILENO, {response.begin(), response.end()})) break;
  }
  return 0;
}

result<void, std::string> IsolatedCodec::start_child() {
  const std::scoped_lock lock(socket_mutex_);
  if (is_stopped_) return fail(std::string("the node is stopping"));
  int sockets[2];
  int error = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) == 0 ? 0 : errno;
  if (error == 0) {
    std::vector<char*> argv;
    for (std::string& argument : arguments_) argv.push_back(argument.data());
    argv.push_back(nullptr);
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, sockets[1], STDIN_FILENO);
    error = posix_spawn(&child_, "/proc/self/exe", &actions, nullptr, argv.data(), environ);
    posix_spawn_file_actions_destroy(&actions);
    close(sockets[1]);
    if (error != 0) close(sockets[0]);
  }
  if (error != 0) return fail(fmt::format("the decoder process cannot be started: {}", strerrordesc_np(error)));
  socket_ = sockets[0];
  const timeval timeout{.tv_sec = child_wait_seconds};
  for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO}) setsockopt(socket_, SOL_SOCKET, option, &timeout, sizeof timeout);
  const RegistryOptions& registry = options().registry;
  (void)send_fields(socket_, {registry.url, registry.user_info, registry.trusted_certificates, options().directory,
                              std::to_string(options().max_bytes)});
  return {};
}

void IsolatedCodec::stop() {
  const std::scoped_lock lock(socket_mutex_);
  is_stopped_ = true;
  if (socket_ >= 0) shutdown(socket_, SHUT_RDWR);
}

std::string IsolatedCodec::end_child() {
  if (socket_ < 0) return "";
  int status = 0;
  kill(child_, SIGKILL);  // a process that is already exiting keeps its status
  waitpid(child_, &status, 0);
  const std::scoped_lock lock(socket_mutex_);
  close(std::exchange(socket_, -1));
  if (WIFEXITED(status) && WEXITSTATUS(status) == out_of_memory_status)
    return fmt::format("decoding needs more than {} MiB of memory", child_memory_bytes >> 20);
  if (WIFEXITED(status)) return fmt::format("the decoder process exited with code {}", WEXITSTATUS(status));
  if (WTERMSIG(status) == SIGPROF) return fmt::format("decoding takes more than {} s", child_cpu_seconds);
  if (WTERMSIG(status) == SIGKILL) return "the decoder process was killed, or did not respond in time";
  return fmt::format("the decoder process crashed with SIG{}", sigabbrev_np(WTERMSIG(status)));
}

result<std::vector<std::string>, std::string> IsolatedCodec::call(const std::vector<std::string_view>& request,
                                                                  size_t count) {
  const std::scoped_lock lock(child_mutex_);
  if (char unused = 0; socket_ >= 0 && recv(socket_, &unused, 1, MSG_DONTWAIT) >= 0)
    (void)end_child();  // it ended while idle
  if (socket_ < 0) MOLDAU_CHECK(start_child());
  std::vector<std::string> response;
  if (send_fields(socket_, request)) response = receive_fields(socket_);
  if (response.size() < count) return fail(end_child());
  return response;
}

Decoded IsolatedCodec::decode(std::string_view topic, Side side, ByteView bytes, Headers headers, size_t omitted_bytes,
                              std::string_view type) {
  if (!find_kafka_type(type).empty()) return decode_as(type, bytes);
  const std::optional<Frame> frame = read_frame(side, bytes, headers);
  Decoded decoded{.payload = frame ? frame->payload : bytes, .codec = this};
  if (frame) decoded.id = frame->id;
  if (options().directory.empty() && type.empty() &&
      (frame ? options().registry.url.empty() : !as_text(bytes).starts_with(connect_json_prefix)))
    return decoded;
  std::vector<std::string_view> request{"decode", topic, name_of(side), as_text(bytes), omitted_bytes > 0 ? "cut" : "",
                                        type};
  for (const auto& [name, value] : headers)
    if (value) request.insert(request.end(), {name, as_text(*value)});
  auto response = call(request, 6);
  decoded.error = response ? (*response)[0] : response.error();
  if (!response) return decoded;
  decoded.json = std::move((*response)[1]);
  decoded.file = (*response)[2];
  decoded.format = find_kafka_type((*response)[3]);
  for (const std::string_view format : {"avro", "protobuf", "json", "connect"})
    if (format == (*response)[3]) decoded.format = format;
  decoded.type = (*response)[4];
  if ((*response)[5].empty()) {
    decoded.id.reset();
    decoded.payload = bytes;
  }
  return decoded;
}

result<Encoder, std::string> IsolatedCodec::make_encoder(std::string_view topic, Side side, const SchemaChoice& choice,
                                                         bool) {
  // Without a value, the child only looks up the schema.
  const auto encode = [this, topic = std::string(topic), side,
                       choice](std::optional<std::string_view> json) -> result<Bytes, std::string> {
    std::vector<std::string_view> request{"encode", topic, name_of(side), choice.schema, choice.type};
    if (json) request.push_back(*json);
    MOLDAU_TRY(const auto response, call(request, 2));
    if (!response[0].empty()) return fail(response[0]);
    return to_bytes(response[1]);
  };
  MOLDAU_CHECK(encode(std::nullopt));
  return Encoder{encode};
}

std::optional<std::string> IsolatedCodec::guess(const Decoded& decoded) {
  if (!may_be_guessed(decoded)) return std::nullopt;
  const auto response = call({"guess", "", "", as_text(decoded.payload), decoded.format, decoded.id ? "id" : ""}, 2);
  return !response || (*response)[1].empty() ? std::nullopt : std::optional((*response)[1]);
}

}  // namespace moldau::serde
