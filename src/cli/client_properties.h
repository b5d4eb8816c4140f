// Kafka client properties (--command-config) for connecting to a secured cluster. Keys that this program does not use
// are ignored, so that the same file also works with Kafka's tools.
#pragma once

#include <string>
#include <vector>

#include "client/error.h"
#include "client/security.h"
#include "metadata/config/config_map.h"
#include "runtime/environment.h"

namespace moldau::cli {

class ClientProperties {
 public:
  // Uses the PLAINTEXT security protocol.
  ClientProperties() = default;
  // Reads and parses the properties file. Errors name the file and, where applicable, the offending line or key.
  // An empty `file` stands for an empty file. `settings` override the file; see client_settings.h.
  [[nodiscard]] static client::client_result<ClientProperties> read(const std::string& file,
                                                                    const std::vector<std::string>& settings = {});

  // Null if the key is not set.
  [[nodiscard]] const std::string* find(std::string_view key) const { return metadata::find_raw_value(values_, key); }
  [[nodiscard]] const metadata::ConfigMap& values() const { return values_; }

  // One warning for each unknown key.
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }

  // Loads the TLS certificates and SASL credentials. Returns null for PLAINTEXT.
  [[nodiscard]] runtime::task<client::client_result<client::SecurityPtr>> load_security(
      runtime::Environment& environment) const;

 private:
  std::string path_;
  metadata::ConfigMap values_;
  std::vector<std::string> warnings_;
};

// Reads a properties file without resolving its ${provider:...} variables, which may stand for secrets.
[[nodiscard]] client::client_result<metadata::ConfigMap> read_unresolved_properties(const std::string& path);

}  // namespace moldau::cli
