// Formats the doctor's findings as text or JSON.
#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "doctor/detectors/detectors.h"

namespace moldau::tooling {

[[nodiscard]] std::string doctor_report(const doctor::ClusterSnapshot& snapshot, const doctor::Findings& findings);
[[nodiscard]] boost::json::object doctor_json(const doctor::ClusterSnapshot& snapshot,
                                              const doctor::Findings& findings);

}  // namespace moldau::tooling
