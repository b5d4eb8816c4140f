#include "server/network/connection_quotas.h"

#include <algorithm>
#include <cmath>

#include "base/assert.h"

namespace moldau::server {

// Kafka measures over quota.window.num = 11 one-second windows, of which ten are complete.
static constexpr double burst_s = 10;
static constexpr int64_t recheck_us = 1'000'000;  // poll interval while the rate limit is 0, in case it changes

void ConnectionQuotas::Bucket::refill(int32_t rate_per_s, int64_t now_us) {
  const double limit = std::max(rate_per_s * burst_s, 1.0);
  const double gained =
      last_refill_us == INT64_MIN ? limit : static_cast<double>(now_us - last_refill_us) / 1e6 * rate_per_s;
  tokens = std::min(limit, tokens + gained);
  last_refill_us = now_us;
}

int64_t ConnectionQuotas::Bucket::wait_us(int32_t rate_per_s) const {
  if (rate_per_s <= 0) return recheck_us;
  if (tokens >= 1) return 0;
  return static_cast<int64_t>(std::ceil((1 - tokens) * 1e6 / rate_per_s));
}

void ConnectionQuotas::set_limits(ConnectionLimits limits) {
  MOLDAU_ASSERT(limits.listeners.size() >= listeners_.size());
  listeners_.resize(limits.listeners.size());
  limits_ = std::move(limits);
}

bool ConnectionQuotas::is_protected(size_t listener) const {
  return limits_.listeners[listener].is_protected && listeners_.size() > 1;
}

ConnectionQuotas::Wait ConnectionQuotas::wait(size_t listener, int64_t now_us) {
  const ConnectionLimits::ListenerLimits& limits = limits_.listeners[listener];
  if (listeners_[listener].open >= limits.max_connections) return {.limit_kind = LimitKind::listener};
  if (!is_protected(listener) && total_ >= limits_.max_connections) return {.limit_kind = LimitKind::node};
  int64_t delay_us = 0;
  if (limits.max_creation_rate_per_s != no_limit) {
    listeners_[listener].bucket.refill(limits.max_creation_rate_per_s, now_us);
    delay_us = listeners_[listener].bucket.wait_us(limits.max_creation_rate_per_s);
  }
  if (limits_.max_creation_rate_per_s != no_limit && !is_protected(listener)) {
    bucket_.refill(limits_.max_creation_rate_per_s, now_us);
    delay_us = std::max(delay_us, bucket_.wait_us(limits_.max_creation_rate_per_s));
  }
  return {.limit_kind = delay_us > 0 ? LimitKind::rate : LimitKind::none, .delay_us = delay_us};
}

bool ConnectionQuotas::exceeds_ip_rate(std::string_view host, int64_t now_us) {
  const auto ip_override = limits_.max_creation_rate_per_ip_overrides.find(host);
  const int32_t rate = ip_override == limits_.max_creation_rate_per_ip_overrides.end()
                           ? limits_.max_creation_rate_per_ip_per_s
                           : ip_override->second;
  if (rate == no_limit) return false;
  if (buckets_by_host_.size() >= next_sweep_) {
    // A bucket that has been idle for the burst period is full again, so it can be dropped.
    std::erase_if(buckets_by_host_, [&](const auto& entry) {
      return now_us - entry.second.last_refill_us > static_cast<int64_t>(burst_s * 1e6);
    });
    next_sweep_ = std::max<size_t>(1000, buckets_by_host_.size() * 2);
  }
  Bucket& bucket = buckets_by_host_.try_emplace(std::string(host)).first->second;
  bucket.refill(rate, now_us);
  if (bucket.tokens < 1) return true;
  bucket.tokens -= 1;
  return false;
}

bool ConnectionQuotas::admit(size_t listener, std::string_view host, int64_t now_us) {
  if (exceeds_ip_rate(host, now_us)) return false;
  const ConnectionLimits::ListenerLimits& limits = limits_.listeners[listener];
  if (limits.max_creation_rate_per_s != no_limit) {
    listeners_[listener].bucket.refill(limits.max_creation_rate_per_s, now_us);
    listeners_[listener].bucket.tokens -= 1;
  }
  if (limits_.max_creation_rate_per_s != no_limit && !is_protected(listener)) {
    bucket_.refill(limits_.max_creation_rate_per_s, now_us);
    bucket_.tokens -= 1;
  }
  const auto ip_override = limits_.max_connections_per_ip_overrides.find(host);
  const int32_t limit = ip_override == limits_.max_connections_per_ip_overrides.end() ? limits_.max_connections_per_ip
                                                                                      : ip_override->second;
  const auto it = counts_by_host_.find(host);
  if ((it == counts_by_host_.end() ? 0 : it->second) >= limit) return false;
  if (it == counts_by_host_.end())
    counts_by_host_.emplace(host, 1);
  else
    ++it->second;
  ++listeners_[listener].open;
  ++total_;
  return true;
}

void ConnectionQuotas::release(size_t listener, std::string_view host) {
  const auto it = counts_by_host_.find(host);
  MOLDAU_ASSERT(it != counts_by_host_.end() && total_ > 0 && listeners_[listener].open > 0);
  if (--it->second == 0) counts_by_host_.erase(it);
  --listeners_[listener].open;
  --total_;
}

}  // namespace moldau::server
