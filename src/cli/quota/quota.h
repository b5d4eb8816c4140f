// `moldau quota`, and the options that select a quota entity: --user, --client and --ip, or the corresponding default
// entities (--every-user and so on).
#pragma once

#include <optional>
#include <string>

#include "cli/arguments.h"
#include "cli/context.h"
#include "client/admin/quotas.h"

namespace moldau::cli {

struct QuotaEntityOptions {
  std::string user;
  std::string client;
  std::string ip;
  bool every_user = false;
  bool every_client = false;
  bool every_ip = false;
};

void add_quota_entity_options(Command command, QuotaEntityOptions& options);
// Prints an error and returns null if the options conflict or select no entity.
[[nodiscard]] std::optional<client::QuotaEntity> quota_entity(const Context& context,
                                                              const QuotaEntityOptions& options);
// Formats a quota entity for display, such as "user ann, every client".
[[nodiscard]] std::string describe_quota_entity(const client::QuotaEntity& entity);

void add_quota(Command app, Context& context);  // registers `moldau quota`

}  // namespace moldau::cli
