// The values of ManageBackupRequest::action.
#pragma once

#include <cstdint>

namespace moldau::protocol {

enum class BackupAction : int8_t {
  describe = 0,
  make_point = 1,        // also checks that the store still has every object
  purge = 2,             // like make_point; then deletes all earlier points
  make_final_point = 3,  // for a broker that is stopping
};

}  // namespace moldau::protocol
