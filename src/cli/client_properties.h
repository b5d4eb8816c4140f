// Kafka's client properties (--command-config): how to connect to a cluster that protects itself. Keys that have no
// meaning for this program are ignored, so that one file serves all of Kafka's tools too.
#pragma once

#include <string>
#include <vector>

#include "client/error.h"
#include "client/security.h"
#include "metadata/config/config_map.h"
#include "metadata/config/security_protocol.h"
#include "runtime/environment.h"

namespace moldau::cli {

class ClientProperties {
 public:
  // Plain text.
  ClientProperties() = default;
  // The error names the file, the line or the key.
  [[nodiscard]] static client::client_result<ClientProperties> read(const std::string& path);

  // Null if the key is not set.
  [[nodiscard]] const std::string* find(std::string_view key) const { return metadata::find_given(given_, key); }

  // What no client of Kafka's understands, a sentence for each.
  [[nodiscard]] const std::vector<std::string>& faults() const { return faults_; }

  // Reads the certificates.
  [[nodiscard]] runtime::task<client::client_result<client::SecurityPtr>> load_security(
      runtime::Environment& environment) const;

 private:
  [[nodiscard]] result<client::Credentials, std::string> load_credentials() const;

  std::string path_;
  metadata::ConfigMap given_;
  std::vector<std::string> faults_;
  metadata::SecurityProtocol protocol_ = metadata::SecurityProtocol::plaintext;
};

}  // namespace moldau::cli
