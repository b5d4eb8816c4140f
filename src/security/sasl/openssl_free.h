// A deleter for OpenSSL objects: std::unique_ptr<BIGNUM, OpensslFree<BN_free>>.
#pragma once

namespace moldau::sasl {

template <auto free>
struct OpensslFree {
  template <class T>
  void operator()(T* object) const {
    free(object);
  }
};

}  // namespace moldau::sasl
