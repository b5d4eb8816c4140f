#include "cli/tiers/store_config.h"

#include <chrono>

#include "cli/units.h"
#include "client/admin/configs.h"
#include "client/admin/nodes.h"
#include "objects/open_store.h"

namespace moldau::cli {

std::optional<StoreConfig> load_store_config(const Context& context, const ConfigSource& source,
                                             std::string_view advice) {
  auto node = load_config(source);
  if (!node) return std::nullopt;
  metadata::TieringConfig tiering = metadata::tiering_config(node->static_config).value();  // loading has checked it
  if (tiering.store) return StoreConfig{std::move(*node), std::move(tiering)};
  print_error(context, source.file.empty() ? "no store is given" : source.file + " names no store", advice);
  return std::nullopt;
}

void add_store_options(Command& command, StoreArguments& arguments) {
  command.add_option("--store", arguments.store,
                     "The store: s3://BUCKET/PREFIX/ or a directory (default: the cluster's)");
  command.add_option("-c,--config FILE", arguments.config.file,
                     "A broker's configuration file, for the store, its endpoint and its credentials");
}

static task<client::client_result<metadata::RemoteStoreConfig>> store_of(client::Cluster& cluster) {
  MOLDAU_CO_TRY(const client::ClusterDescription description, co_await client::describe_cluster(cluster));
  const auto broker = std::ranges::find(description.brokers, false, &client::BrokerDescription::is_fenced);
  metadata::ConfigMap settings;
  if (broker != description.brokers.end()) {
    MOLDAU_CO_TRY(const client::ConfigEntries entries,
                  co_await client::describe_broker_configs(cluster, broker->id, std::nullopt));
    for (const auto& [name, entry] : entries)
      if (name.starts_with("moldau.remote.store") && entry.value) settings[name] = *entry.value;
  }
  const auto tiering = metadata::tiering_config(settings);
  if (tiering && tiering->store) co_return *tiering->store;
  co_return fail(
      client::Error{.message = "the cluster names no store",
                    .advice = "Use --store s3://BUCKET/PREFIX/, or -c with the configuration file of a broker"});
}

static task<ExitCode> open_store_and_run(const Context& context, std::optional<metadata::RemoteStoreConfig> store,
                                         client::Cluster& cluster, const StoreWork& work) {
  if (!store) {
    auto found = co_await store_of(cluster);
    if (!found) co_return fail_with(context, found.error());
    store = std::move(*found);
  }
  co_return co_await work(cluster, objects::open_store(cluster.environment(), *store));
}

ExitCode run_with_store(const Context& context, StoreArguments arguments, const StoreWork& work) {
  std::optional<metadata::RemoteStoreConfig> store;
  if (!arguments.store.empty()) arguments.config.overrides.push_back("moldau.remote.store=" + arguments.store);
  if (!arguments.store.empty() || !arguments.config.file.empty()) {
    const auto config = load_store_config(context, arguments.config, "Set moldau.remote.store there, or use --store");
    if (!config) return ExitCode::usage;
    store = config->tiering.store;
  }
  return run_with_cluster(context,
                          [&](client::Cluster& cluster) { return open_store_and_run(context, store, cluster, work); });
}

result<std::optional<int64_t>, std::string> parse_point_time(const std::string& text) {
  if (text.empty()) return std::nullopt;
  if (const std::optional<int64_t> time_ms = parse_instant_ms(text)) return time_ms;
  const std::optional<int64_t> age_ms =
      std::isalpha(static_cast<unsigned char>(text.back())) != 0 ? parse_duration_ms(text) : std::nullopt;
  if (!age_ms || *age_ms < 0)
    return fail(fmt::format("invalid --at '{}': use a time such as 2027-03-01T12:00:00Z, or an age such as 2h", text));
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1) - *age_ms;
}

}  // namespace moldau::cli
