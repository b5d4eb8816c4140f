// Lets commands that work on both a store and a cluster return one kind of error.
#pragma once

#include "client/error.h"
#include "storage/error.h"

namespace moldau::tiers {

// A missing object counts as CORRUPT_MESSAGE.
template <class T>
client::client_result<T> to_client_result(storage::log_result<T> outcome) {
  if (!outcome)
    return fail(client::Error{
        .kind = client::Error::Kind::server,
        .code = outcome.error().io_error_number == ENOENT ? protocol::ErrorCode::corrupt_message : outcome.error().code,
        .message = std::move(outcome.error().message)});
  if constexpr (std::is_void_v<T>)
    return {};
  else
    return std::move(*outcome);
}

}  // namespace moldau::tiers
