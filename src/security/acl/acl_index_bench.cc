// Benchmarks authorization with 0 to 10,000 ACLs, and rebuilding the index after a change.
//
// Half of the ACLs are literal and half prefixed, across 100 principals; one in ten has a subnet host. The caller is
// allowed by a prefixed ACL.
#include <benchmark/benchmark.h>

#include "metadata/acl_codes.h"
#include "security/acl/acl_authorizer.h"

namespace moldau::security {
namespace {

AclIndex::Acls team_acls(int64_t count) {
  AclIndex::Acls acls;
  for (int64_t i = 0; i < count; ++i) {
    metadata::Acl acl;
    acl.id = Uuid{1, i + 1};
    acl.resource_type = static_cast<int8_t>(ResourceType::topic);
    acl.resource_name = "team-" + std::to_string(i / 10) + ".stream-" + std::to_string(i % 10);
    acl.pattern_type = static_cast<int8_t>(i % 2 == 0 ? metadata::AclPattern::prefixed : metadata::AclPattern::literal);
    acl.principal = "User:service-" + std::to_string(i % 100);
    acl.host = i % 10 == 0 ? "10.0.0.0/8" : "*";
    acl.operation = static_cast<int8_t>(Operation::write);
    acl.permission_type = static_cast<int8_t>(metadata::AclPermission::allow);
    acls.insert_or_assign(acl.id, acl);
  }
  return acls;
}

void decide(benchmark::State& state) {
  AclAuthorizer authorizer({.super_users = {"User:admin"}, .allow_everyone_if_no_acl_found = true}, [] { return 0; });
  authorizer.set_acls(std::make_shared<const AclIndex>(team_acls(state.range(0))));
  const Principal principal{"User", "service-20"};
  const Caller caller{&principal, "10.1.2.3"};
  for ([[maybe_unused]] auto _ : state) {
    const bool is_allowed =
        authorizer.may(caller, {Operation::write, ResourceType::topic, "team-52.stream-0.eu", true});
    if (!is_allowed) state.SkipWithError("denied");
  }
}

void build_index(benchmark::State& state) {
  const AclIndex::Acls acls = team_acls(state.range(0));
  for ([[maybe_unused]] auto _ : state) benchmark::DoNotOptimize(AclIndex(acls));
}

BENCHMARK(decide)->Arg(0)->Arg(100)->Arg(10'000)->Unit(benchmark::kNanosecond);
BENCHMARK(build_index)->Arg(10'000)->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace moldau::security
