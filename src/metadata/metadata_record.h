// A record of the metadata log: a message type of Kafka 4.4 and the version in which it is written.
//
// The log record has a null key; its value starts with a frame header (protocol/record_frame.h), followed by the
// message. An unknown type or version, as written by a newer Kafka, is an error, because skipping the record would
// leave this node with incorrect metadata.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/messages/abort_transaction_record.h"
#include "protocol/messages/access_control_entry_record.h"
#include "protocol/messages/begin_transaction_record.h"
#include "protocol/messages/broker_registration_change_record.h"
#include "protocol/messages/clear_elr_record.h"
#include "protocol/messages/client_quota_record.h"
#include "protocol/messages/config_record.h"
#include "protocol/messages/delegation_token_record.h"
#include "protocol/messages/end_transaction_record.h"
#include "protocol/messages/feature_level_record.h"
#include "protocol/messages/fence_broker_record.h"
#include "protocol/messages/no_op_record.h"
#include "protocol/messages/partition_change_record.h"
#include "protocol/messages/partition_record.h"
#include "protocol/messages/producer_ids_record.h"
#include "protocol/messages/register_broker_record.h"
#include "protocol/messages/register_controller_record.h"
#include "protocol/messages/remove_access_control_entry_record.h"
#include "protocol/messages/remove_delegation_token_record.h"
#include "protocol/messages/remove_topic_record.h"
#include "protocol/messages/remove_user_scram_credential_record.h"
#include "protocol/messages/topic_record.h"
#include "protocol/messages/unfence_broker_record.h"
#include "protocol/messages/unregister_broker_record.h"
#include "protocol/messages/unregister_controller_record.h"
#include "protocol/messages/user_scram_credential_record.h"
#include "protocol/messages/zk_migration_state_record.h"

namespace moldau::metadata {

struct MetadataRecord {
  using Message =
      std::variant<protocol::RegisterBrokerRecord, protocol::UnregisterBrokerRecord, protocol::TopicRecord,
                   protocol::PartitionRecord, protocol::ConfigRecord, protocol::PartitionChangeRecord,
                   protocol::FenceBrokerRecord, protocol::UnfenceBrokerRecord, protocol::RemoveTopicRecord,
                   protocol::DelegationTokenRecord, protocol::UserScramCredentialRecord, protocol::FeatureLevelRecord,
                   protocol::ClientQuotaRecord, protocol::ProducerIdsRecord, protocol::BrokerRegistrationChangeRecord,
                   protocol::AccessControlEntryRecord, protocol::RemoveAccessControlEntryRecord, protocol::NoOpRecord,
                   protocol::ZkMigrationStateRecord, protocol::RemoveUserScramCredentialRecord,
                   protocol::BeginTransactionRecord, protocol::EndTransactionRecord, protocol::AbortTransactionRecord,
                   protocol::RemoveDelegationTokenRecord, protocol::RegisterControllerRecord, protocol::ClearElrRecord,
                   protocol::UnregisterControllerRecord>;

  // The special member functions are defined out of line, because instantiating them for this large variant in every
  // translation unit slows down compilation.
  MetadataRecord();
  MetadataRecord(Message record_message, int16_t record_version);
  MetadataRecord(const MetadataRecord&);
  MetadataRecord(MetadataRecord&&) noexcept;
  MetadataRecord& operator=(const MetadataRecord&);
  MetadataRecord& operator=(MetadataRecord&&) noexcept;
  ~MetadataRecord();

  Message message;
  int16_t version = 0;

  bool operator==(const MetadataRecord&) const;
};
using MetadataRecords = std::vector<MetadataRecord>;

// Returns the value of the log record; empty if the record cannot be encoded (protocol::Writer::failed()).
[[nodiscard]] Bytes encode_record(const MetadataRecord& record);
// The error names the unsupported type or version, or says why the bytes are invalid.
[[nodiscard]] result<MetadataRecord, std::string> decode_record(ByteView value);

// Kafka's name for the record type, for logs and errors.
[[nodiscard]] std::string_view record_name(const MetadataRecord& record);

}  // namespace moldau::metadata
