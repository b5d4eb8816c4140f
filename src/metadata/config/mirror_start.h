// Whether `moldau mirror start` may turn a writable topic into a copy of the source's. The controller decides by it,
// and a mirror's status advises by it. No I/O; usable on any thread.
#pragma once

#include <optional>
#include <string>

#include "metadata/config/mirror_settings.h"
#include "protocol/messages/alter_mirror_request.h"

namespace moldau::metadata {

// Both return the reason for a refusal, with what to do.
[[nodiscard]] std::optional<std::string> check_source_epoch(const protocol::AlterMirrorRequest::Topic& source);
[[nodiscard]] std::optional<std::string> check_mirror_start(const MetadataImage& image, const MirrorSettings& mirror,
                                                            const Topic& topic,
                                                            const protocol::AlterMirrorRequest::Topic& source);

}  // namespace moldau::metadata
