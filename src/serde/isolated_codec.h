// IsolatedCodec: a RecordCodec whose parsers run in a child process, with limits on its memory and time. The console
// uses it, so that no record or schema can end a node.
//
// The child starts on first use, and again after a failure, which becomes the error of the record that caused it. It
// keeps the schemas and talks to the registry. It ends when its socket closes.
#pragma once

#include <sys/types.h>

#include "serde/record_codec.h"

namespace moldau::serde {

class IsolatedCodec final : public RecordCodec {
 public:
  // `arguments` make this program call serve_isolated_codec(); the first is its name.
  IsolatedCodec(CodecOptions options, std::vector<std::string> arguments)
      : RecordCodec(std::move(options)), arguments_(std::move(arguments)) {}
  ~IsolatedCodec() override { (void)end_child(); }

  Decoded decode(std::string_view topic, Side side, ByteView bytes, Headers headers, size_t omitted_bytes = 0,
                 std::string_view type = "") override;
  // Reads no files but those of the schema directory.
  result<Encoder, std::string> make_encoder(std::string_view topic, Side side, const SchemaChoice& choice,
                                            bool) override;
  std::optional<std::string> guess(const Decoded& decoded) override;
  // Ends the child, which fails the call in progress and all later ones. Thread-safe.
  void stop();

 private:
  // Returns the fields of the response, of which there are at least `count`.
  result<std::vector<std::string>, std::string> call(const std::vector<std::string_view>& request, size_t count);
  result<void, std::string> start_child();
  // Returns why the child has ended.
  std::string end_child();

  std::vector<std::string> arguments_;
  std::mutex child_mutex_;
  std::mutex socket_mutex_;  // for stop(), and for changes of socket_
  bool is_stopped_ = false;
  pid_t child_ = -1;
  int socket_ = -1;
};

// The child's main function. It serves the requests on standard input.
int serve_isolated_codec();

}  // namespace moldau::serde
