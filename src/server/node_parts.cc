// The one place where a component plugs into the node.
#include "broker/create_missing_topics.h"
#include "broker/write_markers.h"
#include "coordinators/coordinator_lookup.h"
#include "coordinators/group_coordinators.h"
#include "coordinators/remote_verifier.h"
#include "coordinators/share_coordinators.h"
#include "coordinators/transaction_coordinators.h"
#include "replicas/directories/cordoned_directories.h"
#include "replicas/directories/directory_assignments.h"
#include "replicas/fetcher/link_monitor.h"
#include "replicas/fetcher/replica_fetchers.h"
#include "replicas/maintenance/cleaner.h"
#include "replicas/maintenance/repairer.h"
#include "replicas/maintenance/replica_mover.h"
#include "replicas/maintenance/scrubber.h"
#include "server/node.h"
#include "share/share_readers.h"

namespace moldau::server {

Node::Parts::Parts(Node& node, tiers::TieringOptions tiering) {
  using enum Stage;
  replicas::Replicas& local = node.replicas_;
  const auto create_topic = [this](std::string name) {
    return broker::create_missing_topics(*broker, {std::move(name)});
  };
  const auto on_fatal_error = [&node](const std::string& reason) { node.on_fatal_error(reason); };
  const auto find_transaction_coordinator = [&local](std::string_view id) {
    return coordinators::transaction_coordinator_id(local, id);
  };
  const coordinators::TransactionCoordinators::Services transaction_services{
      .new_producer_id = [this] { return broker->producer_ids.next(); },
      .write_markers =
          [this](protocol::WriteTxnMarkersRequest request) {
            return broker::write_markers(*broker, security::Authorized::as_node(), std::move(request));
          }};

  auto& shares = all.add<coordinators::ShareCoordinators>(replication, local, create_topic);
  auto& fetchers = all.add<replicas::ReplicaFetchers>(replication, local);

  auto& verifier =
      all.add<coordinators::RemoteVerifier>(serving, replicas::Peers::of(local), find_transaction_coordinator);
  auto& transactions = all.add<coordinators::TransactionCoordinators>(serving, local, verifier, transaction_services);
  auto& groups = all.add<coordinators::GroupCoordinators>(serving, local, transactions, shares);
  auto& schedules = all.add<schedules::Schedules>(serving, local, groups, shares, create_topic);
  auto& share_readers = all.add<share::ShareReaders>(serving, local, shares);

  auto& scrubber = all.add<replicas::Scrubber>(background, local);
  auto& cleaner = all.add<replicas::Cleaner>(background, local);
  all.add<replicas::Repairer>(background, local, cleaner);
  all.add<replicas::LinkMonitor>(background, local, fetchers, node.lifecycle_);
  all.add<replicas::CordonedDirectories>(background, local, node.lifecycle_);
  auto& assignments = all.add<replicas::DirectoryAssignments>(background, local, node.controller_);
  withdrawals = &all.add<replicas::Withdrawals>(background, local, assignments);
  unclean_shutdown = &all.add<replicas::UncleanShutdown>(background, local);
  auto& mover =
      all.add<replicas::ReplicaMover>(background, local, replicas::MoveDependencies{cleaner, scrubber, assignments});
  directory_failures =
      &all.add<replicas::DirectoryFailures>(background, local, mover, assignments, node.lifecycle_, on_fatal_error);
  tiers = &all.add<tiers::TieredStorage>(background, local, transactions, create_topic, std::move(tiering));
  auto& mirrors = all.add<mirrors::Mirrors>(background, local, node.controller_, groups, shares);

  balancer = &all.add<NodeBalancer>(last, local, node.controller_, node.security_);
  broker = &all.add<broker::Broker>(serving, local, mover, node.controller_, groups, transactions, shares,
                                    share_readers, schedules, *tiers, mirrors);
}

}  // namespace moldau::server
