// Test helper: commits a log as a partition does.
#pragma once

#include "storage/directory/group_commit.h"

namespace moldau::storage::test {

// Returns when the log's present records are durable.
inline runtime::task<log_result<>> commit_log(GroupCommit& commits, Log& log) {
  struct Member : CommitMember {
    explicit Member(Log& target) : log(target) {}
    [[nodiscard]] std::shared_ptr<Log> log_to_commit() override { return {std::shared_ptr<void>(), &log}; }
    void on_commit(const log_result<>& result) override {
      outcome = result;
      done.notify_all();
    }
    Log& log;
    log_result<> outcome;
    runtime::Signal done;
  };
  const auto member = std::make_shared<Member>(log);
  commits.request(member);
  co_await member->done.wait();
  co_return member->outcome;
}

}  // namespace moldau::storage::test
