// NamedNumber: a strongly typed integer, so that the compiler can distinguish an offset from an epoch or a producer id.
//
// Conversions to and from the plain integer are explicit, and only numbers of the same type are comparable.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <compare>
#include <cstddef>
#include <functional>

namespace moldau {

template <class Number, class Tag>
class NamedNumber {
 public:
  using value_type = Number;
  constexpr NamedNumber() = default;
  constexpr explicit NamedNumber(Number value) : value_(value) {}
  [[nodiscard]] constexpr Number value() const { return value_; }
  friend constexpr auto operator<=>(NamedNumber, NamedNumber) = default;

  // Arithmetic; meaningful for offsets and epochs, but not for ids.
  friend constexpr Number operator-(NamedNumber a, NamedNumber b) { return a.value_ - b.value_; }
  friend constexpr NamedNumber operator+(NamedNumber a, Number n) {
    return NamedNumber(static_cast<Number>(a.value_ + n));
  }
  friend constexpr NamedNumber operator-(NamedNumber a, Number n) {
    return NamedNumber(static_cast<Number>(a.value_ - n));
  }
  constexpr NamedNumber& operator++() {
    ++value_;
    return *this;
  }

 private:
  Number value_{};
};

}  // namespace moldau

template <class Number, class Tag>
struct std::hash<moldau::NamedNumber<Number, Tag>> {
  std::size_t operator()(moldau::NamedNumber<Number, Tag> n) const { return std::hash<Number>{}(n.value()); }
};

// Formats the underlying integer. Reusing fmt's integer formatter would pull an expensive header into every source
// file.
template <class Number, class Tag>
struct fmt::formatter<moldau::NamedNumber<Number, Tag>> {
  constexpr auto parse(fmt::format_parse_context& context) { return context.begin(); }
  auto format(moldau::NamedNumber<Number, Tag> n, fmt::format_context& context) const {
    char digits[24];
    const auto end = std::to_chars(digits, digits + sizeof digits, n.value()).ptr;
    return std::copy(static_cast<const char*>(digits), static_cast<const char*>(end), context.out());
  }
};
