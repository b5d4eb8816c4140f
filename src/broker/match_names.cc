#include "broker/match_names.h"

#include "broker/api_shard.h"
#include "broker/broker.h"
#include "metadata/client_regex.h"

namespace moldau::broker {

// A step is one regex instruction applied to one character. Step counts are worst-case estimates; most patterns need
// far fewer.
static constexpr size_t steps_per_slice = size_t{1} << 22;
static constexpr size_t max_steps_per_name = size_t{1} << 25;  // enough for any pattern on a topic name

runtime::task<std::optional<std::vector<std::string>>> match_names(const RequestContext& context,
                                                                   std::string_view pattern, NameSupplier next) {
  std::unique_ptr<const re2::RE2> expression;
  std::optional<std::vector<std::string>> matches(std::in_place);
  // Returns true if more names remain.
  const auto match_slice = [&] {
    if (expression == nullptr) expression = metadata::compile_client_regex(pattern);
    for (size_t steps = 0; expression != nullptr;) {
      if (steps >= steps_per_slice) return true;
      const std::string* const name = next();
      if (name == nullptr) return false;
      const size_t name_steps = name->size() * static_cast<size_t>(expression->ProgramSize());
      if (name_steps > max_steps_per_name) break;
      steps += name_steps;
      if (re2::RE2::FullMatch(*name, *expression)) matches->push_back(*name);
    }
    matches.reset();
    return false;
  };
  const ClientConnection& connection = context.connection;
  RequestMemory::Charge memory;
  for (bool is_first = true;; is_first = false) {
    const runtime::Mutex::Guard lock = co_await context.shard.regex_mutex.lock();
    if (connection.watch != nullptr && connection.watch->closed()) co_return std::nullopt;
    co_await context.broker.replicas.environment.run_off_shard([&] {
      if (!match_slice()) expression = nullptr;
    });
    if (expression == nullptr) co_return matches;
    if (is_first && connection.memory != nullptr)
      memory = RequestMemory::Charge(*connection.memory, metadata::max_client_regex_bytes);
  }
}

}  // namespace moldau::broker
