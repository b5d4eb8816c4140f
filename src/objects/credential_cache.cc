#include "objects/credential_cache.h"

#include <algorithm>

namespace moldau::objects {
namespace {

// EC2 offers new credentials at least five minutes before the old ones expire.
constexpr int64_t renewal_margin_ms = 300'000;
constexpr int64_t min_renewal_interval_ms = 10'000;
constexpr int64_t reread_interval_ms = 300'000;  // without an expiry: someone may have rotated a file

bool is_unexpired(const std::optional<Credentials>& credentials, int64_t now_ms) {
  return credentials && credentials->expires_ms.value_or(INT64_MAX) > now_ms;
}

}  // namespace

std::optional<store_result<Credentials>> CredentialCache::cached() {
  const runtime::Environment& environment = sources_.environment;
  return state_.with([&](const State& state) -> std::optional<store_result<Credentials>> {
    const bool is_due = environment.uptime_ms() >= state.renew_uptime_ms;
    if (is_unexpired(state.credentials, environment.wall_clock_ms()) && (!is_due || state.is_renewing))
      return *state.credentials;
    if (!is_due && state.error) return fail(*state.error);
    return std::nullopt;
  });
}

runtime::task<store_result<Credentials>> CredentialCache::get() {
  if (auto known = cached()) co_return std::move(*known);
  co_return co_await runtime::call_on(*sources_.environment.shards()[0], [this] { return renew(); });
}

runtime::task<store_result<Credentials>> CredentialCache::renew() {
  const auto guard = co_await renewal_.lock();
  if (auto known = cached()) co_return std::move(*known);
  state_.with([](State& state) { state.is_renewing = true; });
  store_result<Credentials> found = co_await find_credentials(sources_);
  const int64_t now_ms = sources_.environment.wall_clock_ms();
  if (found && !is_unexpired(*found, now_ms))
    found = fail(Error{ErrorKind::misconfigured, "new credentials have already expired; check this machine's clock"});

  int64_t interval_ms = found ? reread_interval_ms : 0;
  if (found && found->expires_ms) interval_ms = *found->expires_ms - renewal_margin_ms - now_ms;
  co_return state_.with([&](State& state) -> store_result<Credentials> {
    state.is_renewing = false;
    state.renew_uptime_ms = sources_.environment.uptime_ms() + std::max(interval_ms, min_renewal_interval_ms);
    state.error = found ? std::nullopt : std::optional(found.error());
    if (found) state.credentials = *found;
    if (is_unexpired(state.credentials, now_ms)) return *state.credentials;
    return found;
  });
}

void CredentialCache::discard(const Credentials& rejected) {
  state_.with([&](State& state) {
    if (state.credentials && state.credentials->session_token == rejected.session_token) state.credentials.reset();
  });
}

}  // namespace moldau::objects
