#include "quorum/raft/quorum_state.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <limits>

namespace moldau::raft {

namespace {

// Null if `object` is not an object or has no such member.
const boost::json::value* member_of(const boost::json::value& object, std::string_view name) {
  return object.is_object() ? object.get_object().if_contains(name) : nullptr;
}

// Reads an id, epoch or version: an integer from -1 to INT32_MAX.
std::optional<int32_t> number_of(const boost::json::value& object, std::string_view name) {
  const auto* member = member_of(object, name);
  const int64_t* number = member == nullptr ? nullptr : member->if_int64();
  if (number == nullptr || *number < -1 || *number > std::numeric_limits<int32_t>::max()) return std::nullopt;
  return static_cast<int32_t>(*number);
}

}  // namespace

std::string write_quorum_state(const QuorumState& state) {
  if (state.data_version >= 1)
    return fmt::format(R"({{"leaderId":{},"leaderEpoch":{},"votedId":{},"votedDirectoryId":"{}","data_version":1}})",
                       state.leader_id, state.leader_epoch, state.voted_id, state.voted_directory_id.to_string());
  std::string voters;
  for (const int32_t voter : state.current_voters)
    voters += fmt::format(R"({}{{"voterId":{}}})", voters.empty() ? "" : ",", voter);
  return fmt::format(R"({{"clusterId":"{}","leaderId":{},"leaderEpoch":{},"votedId":{},"appliedOffset":{},)"
                     R"("currentVoters":[{}],"data_version":0}})",
                     state.cluster_id, state.leader_id, state.leader_epoch, state.voted_id, state.applied_offset,
                     voters);
}

result<QuorumState, std::string> read_quorum_state(std::string_view text) {
  boost::system::error_code error;
  const boost::json::value object = boost::json::parse(text, error);
  if (error || !object.is_object()) return fail(std::string("quorum-state is not a valid JSON object"));
  const auto version = number_of(object, "data_version");
  if (!version) return fail(std::string("quorum-state has no data_version"));
  if (*version < 0 || *version > 1)
    return fail(fmt::format("quorum-state has data_version {}, but this release reads 0 and 1", *version));
  const auto leader = number_of(object, "leaderId");
  const auto epoch = number_of(object, "leaderEpoch");
  const auto voted = number_of(object, "votedId");
  if (!leader || !epoch || !voted || *epoch < 0)
    return fail(std::string("quorum-state lacks leaderId, leaderEpoch or votedId"));
  QuorumState state;
  state.data_version = static_cast<int16_t>(*version);
  state.leader_id = *leader;
  state.leader_epoch = *epoch;
  state.voted_id = *voted;
  if (const auto* id = member_of(object, "votedDirectoryId")) {
    const auto parsed = id->is_string() ? Uuid::parse(id->get_string()) : std::nullopt;
    if (!parsed) return fail(std::string("quorum-state has an invalid votedDirectoryId"));
    state.voted_directory_id = *parsed;
  }
  if (const auto* id = member_of(object, "clusterId"); id && id->is_string())
    state.cluster_id = std::string_view(id->get_string());
  if (const auto* offset = member_of(object, "appliedOffset"); offset && offset->is_int64())
    state.applied_offset = offset->get_int64();
  if (const auto* voters = member_of(object, "currentVoters"); voters && voters->is_array()) {
    for (const auto& voter : voters->get_array()) {
      const auto id = number_of(voter, "voterId");
      if (!id) return fail(std::string("quorum-state has a voter without an id"));
      state.current_voters.push_back(*id);
    }
  }
  return state;
}

}  // namespace moldau::raft
