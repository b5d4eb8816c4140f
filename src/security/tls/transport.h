// Transport: an in-memory BIO that OpenSSL uses instead of a socket. Owned by a Connection, which moves bytes between
// the Transport and the network.
#pragma once

#include <memory>
#include <utility>

#include "base/bytes.h"
#include "security/tls/openssl.h"

namespace moldau::tls {

class Transport {
 public:
  Transport() = default;
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  // Installs this Transport as the BIO of `ssl`. The Transport must outlive `ssl`.
  void attach(SSL& ssl);

  // Returns the buffer for the next network read. All earlier input must have been consumed. The buffer grows and
  // shrinks with the read size, so an idle connection uses little memory.
  [[nodiscard]] MutableByteView input_buffer();
  void commit_input(size_t size_bytes);
  [[nodiscard]] ByteView pending_input() const { return {input_.get() + begin_, end_ - begin_}; }

  // Removes and returns the output that is waiting to be sent.
  [[nodiscard]] Bytes take_output() { return std::exchange(output_, {}); }
  [[nodiscard]] size_t unsent_bytes() const { return output_.size(); }

 private:
  static int read(BIO* bio, char* into, size_t size, size_t* transferred);
  static int write(BIO* bio, const char* from, size_t size, size_t* transferred);
  static long control(BIO* bio, int command, long number, void* pointer);
  static BIO_METHOD* method();

  std::unique_ptr<std::byte[]> input_;
  size_t capacity_ = 0;
  size_t target_capacity_ = 0;
  size_t begin_ = 0;
  size_t end_ = 0;
  Bytes output_;
};

}  // namespace moldau::tls
