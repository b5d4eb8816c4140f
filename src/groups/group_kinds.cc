#include "groups/group_kinds.h"

#include "base/assert.h"
#include "groups/consumer/consumer_group_records.h"
#include "groups/group_records.h"

namespace moldau::groups {
namespace {

// Overload set for std::visit, with one function per group type.
template <class... Functions>
struct Overloaded : Functions... {
  using Functions::operator()...;
};

}  // namespace

GroupType type_of(const Group& group) {
  return std::visit(Overloaded{[](const ClassicGroup&) { return GroupType::classic; },
                               [](const ConsumerGroup&) { return GroupType::consumer; },
                               [](const ShareGroup&) { return GroupType::share; },
                               [](const StreamsGroup&) { return GroupType::streams; }},
                    group.kind);
}

std::string_view type_name(GroupType type) {
  switch (type) {
    case GroupType::classic:
      return "classic";
    case GroupType::consumer:
      return "consumer";
    case GroupType::share:
      return "share";
    case GroupType::streams:
      return "streams";
  }
  MOLDAU_UNREACHABLE("invalid group type");
}

std::string_view state_name(const Group& group) {
  return std::visit(Overloaded{[](const ClassicGroup& classic) { return state_name(classic.state); },
                               [](const ConsumerGroup& consumer) { return state_name(consumer); },
                               [](const ShareGroup& share) { return state_name(share); },
                               [](const StreamsGroup& streams) { return state_name(streams); }},
                    group.kind);
}

bool is_empty(const Group& group) {
  return std::visit(Overloaded{[](const ClassicGroup& classic) { return classic.state == ClassicState::empty; },
                               [](const ConsumerGroup& consumer) { return consumer.members().empty(); },
                               [](const ShareGroup& share) { return share.members.empty(); },
                               [](const StreamsGroup& streams) { return streams.members.empty(); }},
                    group.kind);
}

bool is_subscribed(const Group& group, std::string_view topic) {
  return std::visit(Overloaded{[&](const ClassicGroup& classic) { return is_subscribed(classic, topic); },
                               [&](const ConsumerGroup& consumer) { return consumer.is_subscribed(topic); },
                               [](const ShareGroup&) { return false; },  // has no committed offsets
                               [&](const StreamsGroup& streams) { return is_subscribed(streams, topic); }},
                    group.kind);
}

template <class Change, class Kind>
static void add_tombstones(const Group& group, const Kind& kind, std::vector<CoordinatorRecord>& records) {
  Change change(group.id, kind);
  change.delete_group();
  for (CoordinatorRecord& record : change.take_records()) records.push_back(std::move(record));
}

void add_group_tombstones(const Group& group, std::vector<CoordinatorRecord>& records) {
  std::visit(
      Overloaded{[&](const ClassicGroup&) { records.push_back(group_tombstone(group.id)); },
                 [&](const ConsumerGroup& consumer) { add_tombstones<ConsumerGroupChange>(group, consumer, records); },
                 [&](const ShareGroup& share) { add_tombstones<ShareGroupChange>(group, share, records); },
                 [&](const StreamsGroup& streams) { add_tombstones<StreamsGroupChange>(group, streams, records); }},
      group.kind);
}

}  // namespace moldau::groups
