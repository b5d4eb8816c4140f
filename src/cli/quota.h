// `moldau quota`, and whom a quota is for on the command line: --user, --client and --ip, and what stands for each that
// has none of its own.
#pragma once

#include <optional>
#include <string>

#include "cli/arguments.h"
#include "cli/context.h"
#include "client/quotas.h"

namespace moldau::cli {

struct QuotaEntityOptions {
  std::string user;
  std::string client;
  std::string ip;
  bool every_user = false;
  bool every_client = false;
  bool every_ip = false;
};

void add_quota_entity(Command command, QuotaEntityOptions& options);
// Complains and returns null if the options name nobody, or contradict each other.
[[nodiscard]] std::optional<client::QuotaEntity> quota_entity(const Context& context,
                                                              const QuotaEntityOptions& options);
// "user ann, every client"
[[nodiscard]] std::string describe_quota_entity(const client::QuotaEntity& entity);

void add_quota(Command app, Context& context);  // the command `moldau quota`

}  // namespace moldau::cli
