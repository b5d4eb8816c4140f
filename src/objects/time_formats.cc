#include "objects/time_formats.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdio>

namespace moldau::objects {
namespace {

struct CivilTime {
  unsigned year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0;

  [[nodiscard]] std::optional<int64_t> to_ms() const {
    const auto date = std::chrono::year(static_cast<int>(year)) / std::chrono::month(month) / std::chrono::day(day);
    if (!date.ok() || hour > 23 || minute > 59 || second > 60) return std::nullopt;
    const int64_t days = std::chrono::sys_days(date).time_since_epoch().count();
    return (((days * 24 + hour) * 60 + minute) * 60 + second) * 1000;
  }
};

}  // namespace

std::string to_basic_time(int64_t time_ms) {
  const int64_t seconds = time_ms / 1000;
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(seconds / 86'400))};
  return fmt::format("{:04}{:02}{:02}T{:02}{:02}{:02}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()), seconds / 3600 % 24,
                     seconds / 60 % 60, seconds % 60);
}

std::optional<int64_t> from_iso_time(std::string_view text) {
  CivilTime time;
  const int fields = std::sscanf(std::string(text).c_str(), "%4u-%2u-%2uT%2u:%2u:%2u", &time.year, &time.month,
                                 &time.day, &time.hour, &time.minute, &time.second);
  return fields == 6 ? time.to_ms() : std::nullopt;
}

std::optional<int64_t> from_http_time(std::string_view text) {
  CivilTime time;
  char month[4] = {};
  const int fields = std::sscanf(std::string(text).c_str(), "%*3s, %2u %3s %4u %2u:%2u:%2u", &time.day, month,
                                 &time.year, &time.hour, &time.minute, &time.second);
  const size_t position = std::string_view("JanFebMarAprMayJunJulAugSepOctNovDec").find(month);
  if (fields != 6 || position == std::string_view::npos) return std::nullopt;
  time.month = static_cast<unsigned>(position / 3 + 1);
  return time.to_ms();
}

}  // namespace moldau::objects
