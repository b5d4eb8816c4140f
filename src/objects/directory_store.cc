#include "objects/directory_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>

#include "objects/object_files.h"
#include "objects/request_counters.h"
#include "runtime/signal.h"

namespace moldau::objects {
namespace {

using runtime::io_result;
using runtime::task;

constexpr int64_t hung_after_ms = 120'000;
constexpr int64_t hung_after_stop_ms = 2'000;

// A coroutine that owns itself. A system call on a hung mount cannot be interrupted, so no Scope could join it.
struct Unowned {
  struct promise_type {
    Unowned get_return_object() noexcept { return {}; }
    std::suspend_never initial_suspend() noexcept { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() noexcept {}
    [[noreturn]] void unhandled_exception() noexcept { MOLDAU_UNREACHABLE("unhandled exception in a task"); }
  };
};

template <class T>
struct Operation {
  std::optional<store_result<T>> outcome;
  runtime::Signal finished;
  bool is_abandoned = false;
};

bool leaves_directory(std::string_view name) { return fmt::format("/{}/", name).contains("/../"); }

class DirectoryStore final : public ObjectStore, public std::enable_shared_from_this<DirectoryStore> {
 public:
  DirectoryStore(runtime::Environment& environment, const metadata::RemoteStoreConfig& config)
      : directory_(config.directory), prefix_(config.prefix), files_(environment, config.directory) {}

  task<store_result<>> put(std::string key, Body body) override {
    ++counters_.puts;
    const auto* const source = std::get_if<FilePrefix>(&body);
    const uint64_t size_bytes = source != nullptr ? source->size_bytes : std::get<Bytes>(body).size();
    MOLDAU_CO_CHECK(co_await run("write", key, files_.write(prefix_ + key, std::move(body))));
    counters_.uploaded_bytes += size_bytes;
    co_return store_result<>{};
  }

  task<store_result<Bytes>> get(std::string key, ByteRange range) override {
    ++counters_.gets;
    auto bytes = co_await run("read", key, files_.read(prefix_ + key, range));
    if (bytes) counters_.downloaded_bytes += bytes->size();
    co_return bytes;
  }

  task<store_result<ObjectInfo>> head(std::string key) override {
    ++counters_.heads;
    MOLDAU_CO_TRY(const runtime::FileStatus found, co_await run("find", key, files_.status(prefix_ + key)));
    co_return ObjectInfo{std::move(key), found.size_bytes, found.modified_ms};
  }

  task<store_result<Listing>> list(std::string prefix, ListDepth depth) override {
    ++counters_.lists;
    MOLDAU_CO_TRY(Listing listing, co_await run("list", prefix, files_.list(prefix_ + prefix, depth)));
    for (ObjectInfo& object : listing.objects) object.key.erase(0, prefix_.size());
    for (std::string& name : listing.prefixes) name.erase(0, prefix_.size());
    std::ranges::sort(listing.objects, {}, &ObjectInfo::key);
    std::ranges::sort(listing.prefixes);
    co_return listing;
  }

  task<store_result<>> remove(std::string key) override {
    ++counters_.deletes;
    co_return co_await run("delete", key, files_.remove(prefix_ + key));
  }

  void stop() override { files_.stop(); }
  [[nodiscard]] RequestCounts request_counts() const override { return counters_.read(); }
  [[nodiscard]] std::string location() const override { return prefix_.empty() ? directory_ : files_.path_of(prefix_); }

 private:
  template <class T>
  task<store_result<T>> run(std::string_view verb, std::string key, task<io_result<T>> work) {
    const std::string name = prefix_ + key;
    store_result<T> outcome = fail(Error{ErrorKind::misconfigured, "the key leads out of the directory"});
    if (!leaves_directory(name)) outcome = co_await supervise(std::move(work));
    if (outcome) co_return outcome;
    Error& error = outcome.error();
    if (error.kind == ErrorKind::not_found && verb != "read" && verb != "find") error.kind = ErrorKind::unavailable;
    error.message = fmt::format("cannot {} {}: {}", verb, files_.path_of(name), error.message);
    counters_.count_failure(error);
    co_return outcome;
  }

  // Waits for `work`, but abandons it if the mount hangs. No further work starts until abandoned work has ended.
  template <class T>
  task<store_result<T>> supervise(task<io_result<T>> work) {
    if (files_.is_stopped() || abandoned_ > 0) co_return fail(interruption());
    const auto operation = std::make_shared<Operation<T>>();
    perform(shared_from_this(), operation, std::move(work));
    const runtime::Shard& shard = runtime::Shard::current();
    int64_t progress_ms = shard.now_ms();
    for (uint64_t steps = files_.steps(); !operation->outcome;) {
      if (steps != files_.steps()) progress_ms = shard.now_ms();
      steps = files_.steps();
      if (shard.now_ms() - progress_ms > (files_.is_stopped() ? hung_after_stop_ms : hung_after_ms)) {
        operation->is_abandoned = true;
        ++abandoned_;
        co_return fail(interruption());
      }
      (void)co_await operation->finished.wait_until(shard.now_us() + 500'000);
    }
    co_return std::move(*operation->outcome);
  }

  template <class T>
  static Unowned perform(std::shared_ptr<DirectoryStore> store, std::shared_ptr<Operation<T>> operation,
                         task<io_result<T>> work) {
    io_result<T> outcome = co_await std::move(work);
    if (!outcome)
      operation->outcome = fail(co_await store->explain(std::move(outcome).error()));
    else if constexpr (std::is_void_v<T>)
      operation->outcome.emplace();
    else
      operation->outcome.emplace(std::move(*outcome));
    if (operation->is_abandoned) --store->abandoned_;
    operation->finished.notify_all();
  }

  [[nodiscard]] Error interruption() const {
    if (files_.is_stopped()) return {ErrorKind::canceled, "the store is stopped"};
    return {ErrorKind::unavailable, "the file system does not respond; check its mount and its server"};
  }

  task<Error> explain(runtime::IoError error) {
    if (is_absent(error)) {
      const io_result<> root = co_await files_.check_root();
      if (root) co_return Error{ErrorKind::not_found, error.message()};
      if (is_absent(root.error()))
        co_return Error{ErrorKind::misconfigured,
                        fmt::format("the directory {} does not exist; mount or create it, or correct "
                                    "moldau.remote.store",
                                    directory_)};
      error = root.error();
    }
    switch (error.error_number) {
      case ECANCELED:
        co_return interruption();
      case ENOSPC:
      case EDQUOT:
        co_return Error{ErrorKind::full, error.message() + "; free some space there, or lower retention"};
      case EACCES:
      case EPERM:
        co_return Error{ErrorKind::misconfigured, error.message() + "; check the permissions"};
      case EROFS:
        co_return Error{ErrorKind::misconfigured,
                        error.message() + "; check the mount options, and ReadWritePaths= of the systemd service"};
      default:
        co_return Error{ErrorKind::unavailable, error.message()};
    }
  }

  const std::string directory_;
  const std::string prefix_;
  ObjectFiles files_;
  RequestCounters counters_;
  std::atomic<int> abandoned_;
};

}  // namespace

StorePtr open_directory_store(runtime::Environment& environment, const metadata::RemoteStoreConfig& config) {
  return std::make_shared<DirectoryStore>(environment, config);
}

}  // namespace moldau::objects
