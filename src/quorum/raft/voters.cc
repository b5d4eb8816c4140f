#include "quorum/raft/voters.h"

#include <algorithm>

namespace moldau::raft {

const VoterEndpoint* find_endpoint(const std::vector<VoterEndpoint>& endpoints, std::string_view name) {
  const auto found = std::ranges::find(endpoints, name, &VoterEndpoint::name);
  if (found != endpoints.end()) return &*found;
  return endpoints.empty() ? nullptr : &endpoints.front();
}

protocol::VotersRecord voters_record(const std::vector<Voter>& voters) {
  protocol::VotersRecord record;
  for (const Voter& voter : voters) {
    protocol::VotersRecord::Voter entry;
    entry.voter_id = voter.id;
    entry.voter_directory_id = voter.directory_id;
    for (const VoterEndpoint& endpoint : voter.endpoints)
      entry.endpoints.push_back({endpoint.name, endpoint.host, endpoint.port, {}});
    entry.kraft_version_feature.min_supported_version = min_kraft_version;
    entry.kraft_version_feature.max_supported_version = max_kraft_version;
    record.voters.push_back(std::move(entry));
  }
  return record;
}

std::vector<Voter> voters_of(const protocol::VotersRecord& record) {
  std::vector<Voter> voters;
  for (const auto& entry : record.voters) {
    Voter voter{entry.voter_id, entry.voter_directory_id, {}};
    for (const auto& endpoint : entry.endpoints)
      voter.endpoints.push_back({endpoint.name, endpoint.host, endpoint.port});
    voters.push_back(std::move(voter));
  }
  return voters;
}

}  // namespace moldau::raft
