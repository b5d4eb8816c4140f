#include "security/tls/transport.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::tls {

static constexpr size_t input_min_bytes = 4 << 10;
static constexpr size_t input_max_bytes = 128 << 10;
static constexpr size_t full_tls_record_bytes = 16 << 10;  // a full TLS record suggests that more will follow
static constexpr size_t output_reserve_bytes = 68 << 10;   // holds the TLS records for one chunk of a large write

void Transport::attach(SSL& ssl) {
  BIO* const bio = BIO_new(method());
  MOLDAU_ASSERT(bio != nullptr);
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(&ssl, bio, bio);
}

MutableByteView Transport::input_buffer() {
  MOLDAU_ASSERT(begin_ == end_);
  begin_ = end_ = 0;
  target_capacity_ = std::clamp(target_capacity_, input_min_bytes, input_max_bytes);
  if (capacity_ != target_capacity_) {
    input_ = std::make_unique_for_overwrite<std::byte[]>(target_capacity_);
    capacity_ = target_capacity_;
  }
  return {input_.get(), capacity_};
}

void Transport::commit_input(size_t size_bytes) {
  MOLDAU_ASSERT(size_bytes <= capacity_);
  end_ = size_bytes;
  if (size_bytes == capacity_)
    target_capacity_ = capacity_ * 4;
  else if (size_bytes < capacity_ / 4)
    target_capacity_ = capacity_ / 2;
}

int Transport::read(BIO* bio, char* into, size_t size, size_t* transferred) {
  auto& self = *static_cast<Transport*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  *transferred = std::min(size, self.end_ - self.begin_);
  if (*transferred == 0) {
    BIO_set_retry_read(bio);
    return 0;
  }
  std::memcpy(into, self.input_.get() + self.begin_, *transferred);
  self.begin_ += *transferred;
  return 1;
}

int Transport::write(BIO* bio, const char* from, size_t size, size_t* transferred) {
  auto& self = *static_cast<Transport*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  const ByteView bytes = std::as_bytes(std::span(from, size));
  if (self.output_.empty() && size >= full_tls_record_bytes) self.output_.reserve(output_reserve_bytes);
  self.output_.insert(self.output_.end(), bytes.begin(), bytes.end());
  *transferred = size;
  return 1;
}

long Transport::control(BIO* /*bio*/, int command, long /*number*/, void* /*pointer*/) {
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

BIO_METHOD* Transport::method() {
  static BIO_METHOD* const instance = [] {
    BIO_METHOD* const bio_method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "moldau");
    BIO_meth_set_read_ex(bio_method, read);
    BIO_meth_set_write_ex(bio_method, write);
    BIO_meth_set_ctrl(bio_method, control);
    return bio_method;
  }();
  return instance;
}

}  // namespace moldau::tls
