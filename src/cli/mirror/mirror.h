// What the subcommands of `moldau mirror` share.
#pragma once

#include "cli/arguments.h"
#include "cli/session.h"
#include "client/admin/mirrors.h"

namespace moldau::cli {

void add_mirror_create(Command mirror, Context& context);    // also adds `alter`
void add_mirror_describe(Command mirror, Context& context);  // also adds `list`
void add_mirror_stop(Command mirror, Context& context);
void add_mirror_verify(Command mirror, Context& context);
void add_mirror_recover(Command mirror, Context& context);

// A mirror, and some or all of its topics.
struct MirrorSelection {
  std::string name;
  std::vector<std::string> topics;

  void add_to(Command command);
  [[nodiscard]] bool has(const std::string& topic) const {
    return topics.empty() || std::ranges::count(topics, topic) > 0;
  }
  [[nodiscard]] protocol::AlterMirrorRequest request() const;
  // The selected topics only. Fails if the mirror lacks one.
  [[nodiscard]] task<client::client_result<client::MirrorStatus>> describe(client::Cluster& cluster) const;
};

// How to reach and log in to the source.
struct SourceArguments {
  std::string config_file;
  std::vector<std::string> settings;

  void add_to(Command command);
  [[nodiscard]] bool is_given() const { return !config_file.empty() || !settings.empty(); }
  [[nodiscard]] client::client_result<ClientProperties> read(const Context& context) const;
};

void print_mirror_notes(const std::vector<std::string>& notes);
// Prints "VERB N topics" and the notes.
void print_mirror_change(const Context& context, std::string_view verb, const protocol::AlterMirrorResponse& response);

}  // namespace moldau::cli
