#include "tiers/context.h"

#include "base/events.h"
#include "base/log.h"

namespace moldau::tiers {

using runtime::Shard;
using runtime::task;

void Problems::report(const std::string& subject, std::string message) {
  constexpr int64_t log_interval_ms = 60'000;
  const int64_t now_ms = Shard::current().now_ms();
  const auto [found, is_new] = by_subject_.try_emplace(subject, Problem{.since_ms = now_ms});
  Problem& problem = found->second;
  problem.message = std::move(message);
  if (!is_new && now_ms - problem.logged_ms < log_interval_ms) return;
  problem.logged_ms = now_ms;
  log_error("tiered storage: {}: {}", subject, problem.message);
}

void Problems::report_briefly(const std::string& subject, std::string message) {
  constexpr int64_t lifetime_ms = 120'000;  // longer than a request to a store that hangs
  report(subject, std::move(message));
  by_subject_[subject].expires_ms = Shard::current().now_ms() + lifetime_ms;
}

void Problems::clear(const std::string& subject) {
  if (by_subject_.erase(subject) > 0) log_info("tiered storage: {}: the error has cleared", subject);
}

void Problems::update(const std::string& subject, const log_result<>& outcome) {
  if (outcome)
    clear(subject);
  else if (outcome.error().code != interrupted_error().code)
    report(subject, outcome.error().message);
}

// A store that is down fails the same action for every partition. One message stands for all of them.
void Problems::publish() {
  constexpr int64_t min_duration_ms = 5'000;
  const int64_t now_ms = Shard::current().now_ms();
  std::erase_if(by_subject_, [now_ms](const auto& entry) { return entry.second.expires_ms <= now_ms; });
  std::map<std::string, std::pair<std::string, size_t>> by_action;  // the first message, and how many there are
  events::TieringHealth health;
  for (const auto& [subject, problem] : by_subject_) {
    if (now_ms - problem.since_ms < min_duration_ms) continue;
    if (problem.expires_ms == INT64_MAX) health.lasting_problem = problem.message;
    auto& [message, count] = by_action[subject.substr(0, subject.rfind(' '))];
    if (++count == 1) message = fmt::format("tiered storage: {}: {}", subject, problem.message);
  }
  events::emit(health);
  std::vector<std::string> messages;
  for (const auto& [action, group] : by_action)
    messages.push_back(group.second == 1 ? group.first
                                         : fmt::format("{} (and {} more like it)", group.first, group.second - 1));
  summary_.with([&](std::vector<std::string>& summary) { summary = std::move(messages); });
}

std::vector<std::string> Problems::summary() const {
  return summary_.with([](const std::vector<std::string>& summary) { return summary; });
}

bool Context::is_image_current() const {
  return replicas.metadata_caught_up_us >= now_us() - int64_t{replicas.config.quorum.broker_session_timeout_ms} * 1000;
}

task<bool> Context::throttle(replicas::IoThrottle& limit, uint64_t bytes) {
  const replicas::IoThrottle::Delay delay = limit.delay_for(bytes, now_us());
  while (!stop.is_stopping() && !is_making_final_point && !limit.has_elapsed(delay, now_us()))
    (void)co_await interrupted.wait_until(delay.until_us);
  co_return !stop.is_stopping();
}

storage::Error interrupted_error() {
  return {protocol::ErrorCode::not_leader_or_follower, "the node is stopping, or the replica's role has changed"};
}

}  // namespace moldau::tiers
