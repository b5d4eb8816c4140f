// SimulatedBucket: an object store in memory, with injected faults, for the nodes of a simulated World.
//
// The test owns the bucket, which must outlive every run of the world, and may read or change its public members at any
// time. Each process calls connect(). An operation takes effect halfway through its latency, so a node that is killed
// meanwhile may or may not have changed the bucket. There are no retries: each operation is one request.
#pragma once

#include <algorithm>
#include <functional>
#include <map>

#include "objects/object_store.h"
#include "runtime/simulated/world.h"

namespace moldau::objects {

enum class RequestKind : uint8_t { put, get, head, list, remove };

// Probabilities are per operation.
struct BucketFaults {
  int64_t min_latency_ms = 1;
  int64_t max_latency_ms = 20;
  bool is_down = false;    // everything fails with `unavailable`
  bool is_full = false;    // put fails with `full`
  bool is_denied = false;  // everything fails with `misconfigured`
  double fail_before = 0;  // `unavailable`, without an effect
  double fail_after = 0;   // `unavailable`, after the effect
  double late = 0;         // put or remove reports `unavailable`, and takes effect up to max_late_ms later
  int64_t max_late_ms = 30'000;
  double short_body = 0;    // get succeeds with too few bytes
  double damaged_body = 0;  // get succeeds with one flipped bit
};

class SimulatedBucket {
 public:
  struct Object {
    Bytes bytes;
    int64_t modified_ms = 0;  // by the wall clock of the node that wrote it
    bool is_late = false;     // it appeared after its put had failed
  };

  SimulatedBucket(runtime::simulated::World& world, uint64_t seed) : world_(world), random_(seed) {}
  SimulatedBucket(const SimulatedBucket&) = delete;
  SimulatedBucket& operator=(const SimulatedBucket&) = delete;

  std::map<std::string, Object> objects;
  BucketFaults faults;
  RequestCounts counts;  // of all nodes
  // Called on the requesting node when a request arrives, before any fault applies; `key` is the prefix for a list. A
  // returned error fails the request without an effect.
  std::function<std::optional<Error>(RequestKind kind, const std::string& key)> on_request;

  [[nodiscard]] StorePtr connect(runtime::Environment& environment) {
    return std::make_shared<Handle>(*this, environment);
  }
  // Late puts and removes that have not yet taken effect.
  [[nodiscard]] int late_requests() const { return late_requests_; }

 private:
  class Handle final : public ObjectStore {
   public:
    Handle(SimulatedBucket& bucket, runtime::Environment& environment) : bucket_(bucket), environment_(environment) {}

    runtime::task<store_result<>> put(std::string key, Body body) override {
      if (const auto* const source = std::get_if<FilePrefix>(&body)) {
        Bytes bytes(source->size_bytes);
        const auto read = co_await source->file->read_at(0, bytes);
        if (!read || *read < bytes.size())
          co_return fail(failure(ErrorKind::unavailable, key, "cannot read " + source->file->path()));
        body = std::move(bytes);
      }
      MOLDAU_CO_CHECK(co_await arrive(RequestKind::put, &RequestCounts::puts, key));
      count(&RequestCounts::uploaded_bytes, std::get<Bytes>(body).size());
      Object object{std::get<Bytes>(std::move(body)), environment_.wall_clock_ms()};
      co_return co_await change(key, std::move(object));
    }

    runtime::task<store_result<Bytes>> get(std::string key, ByteRange range) override {
      MOLDAU_CO_CHECK(co_await arrive(RequestKind::get, &RequestCounts::gets, key));
      std::optional<Bytes> bytes = bucket_.read(key, range);
      MOLDAU_CO_CHECK(co_await respond(key));
      if (!bytes) co_return fail(failure(ErrorKind::not_found, key, "no such object"));
      count(&RequestCounts::downloaded_bytes, bytes->size());
      co_return std::move(*bytes);
    }

    runtime::task<store_result<ObjectInfo>> head(std::string key) override {
      MOLDAU_CO_CHECK(co_await arrive(RequestKind::head, &RequestCounts::heads, key));
      std::optional<ObjectInfo> info;
      if (const auto found = bucket_.objects.find(key); found != bucket_.objects.end())
        info = ObjectInfo{key, found->second.bytes.size(), found->second.modified_ms};
      MOLDAU_CO_CHECK(co_await respond(key));
      if (!info) co_return fail(failure(ErrorKind::not_found, key, "no such object"));
      co_return std::move(*info);
    }

    runtime::task<store_result<Listing>> list(std::string prefix, ListDepth depth) override {
      MOLDAU_CO_CHECK(co_await arrive(RequestKind::list, &RequestCounts::lists, prefix));
      Listing listing = bucket_.list(prefix, depth);
      MOLDAU_CO_CHECK(co_await respond(prefix));
      co_return listing;
    }

    runtime::task<store_result<>> remove(std::string key) override {
      MOLDAU_CO_CHECK(co_await arrive(RequestKind::remove, &RequestCounts::deletes, key));
      co_return co_await change(key, std::nullopt);
    }

    void stop() override { is_stopped_ = true; }
    [[nodiscard]] RequestCounts request_counts() const override { return counts_; }
    [[nodiscard]] std::string location() const override { return "s3://simulated/"; }

   private:
    void count(uint64_t RequestCounts::* counter, uint64_t amount = 1) {
      counts_.*counter += amount;
      bucket_.counts.*counter += amount;
    }

    Error failure(ErrorKind kind, const std::string& key, const std::string& reason) {
      if (kind != ErrorKind::not_found && kind != ErrorKind::canceled) count(&RequestCounts::failures);
      return {kind, "cannot access " + location() + key + ": " + reason};
    }

    // One way through the network. Sleeps in slices, to notice stop().
    runtime::task<store_result<>> travel(const std::string& key, int64_t rounding_ms) {
      const int64_t max_ms = std::max(bucket_.faults.min_latency_ms, bucket_.faults.max_latency_ms);
      int64_t left_ms = (bucket_.random_.between(bucket_.faults.min_latency_ms, max_ms) + rounding_ms) / 2;
      for (; left_ms > 0 && !is_stopped_; left_ms -= 100) co_await runtime::sleep_ms(std::min<int64_t>(left_ms, 100));
      if (is_stopped_) co_return fail(failure(ErrorKind::canceled, key, "the store is stopped"));
      co_return store_result<>{};
    }

    runtime::task<store_result<>> arrive(RequestKind kind, uint64_t RequestCounts::* counter, const std::string& key) {
      MOLDAU_CO_CHECK(co_await travel(key, 1));
      count(counter);
      if (const auto hook = bucket_.on_request) {  // a copy, because the hook may replace itself
        if (const std::optional<Error> error = hook(kind, key))
          co_return fail(failure(error->kind, key, error->message));
      }
      if (bucket_.faults.is_down || bucket_.random_.chance(bucket_.faults.fail_before))
        co_return fail(failure(ErrorKind::unavailable, key, "connection refused"));
      if (bucket_.faults.is_denied) co_return fail(failure(ErrorKind::misconfigured, key, "access denied"));
      if (bucket_.faults.is_full && kind == RequestKind::put)
        co_return fail(failure(ErrorKind::full, key, "the store is full"));
      co_return store_result<>{};
    }

    runtime::task<store_result<>> respond(const std::string& key) {
      MOLDAU_CO_CHECK(co_await travel(key, 0));
      if (bucket_.random_.chance(bucket_.faults.fail_after))
        co_return fail(failure(ErrorKind::unavailable, key, "connection reset"));
      co_return store_result<>{};
    }

    runtime::task<store_result<>> change(const std::string& key, std::optional<Object> object) {
      if (bucket_.random_.chance(bucket_.faults.late)) {
        bucket_.apply_later(key, std::move(object));
        co_return fail(failure(ErrorKind::unavailable, key, "timed out"));
      }
      bucket_.apply(key, std::move(object));
      co_return co_await respond(key);
    }

    SimulatedBucket& bucket_;
    runtime::Environment& environment_;
    RequestCounts counts_;
    bool is_stopped_ = false;
  };

  void apply(const std::string& key, std::optional<Object> object) {
    if (object)
      objects[key] = std::move(*object);
    else
      objects.erase(key);
  }

  // The world runs the job, so that it survives the node.
  void apply_later(const std::string& key, std::optional<Object> object) {
    ++late_requests_;
    if (object) object->is_late = true;
    world_.after(random_.between(1, faults.max_late_ms) * 1000, [this, key, object = std::move(object)]() mutable {
      --late_requests_;
      apply(key, std::move(object));
    });
  }

  std::optional<Bytes> read(const std::string& key, ByteRange range) {
    const auto found = objects.find(key);
    if (found == objects.end()) return std::nullopt;
    const ByteView whole = found->second.bytes;
    const ByteView rest = whole.subspan(std::min<size_t>(range.position, whole.size()));
    Bytes bytes = to_bytes(rest.first(std::min<size_t>(range.size_bytes, rest.size())));
    if (!bytes.empty() && random_.chance(faults.short_body)) bytes.resize(random_.below(bytes.size()));
    if (!bytes.empty() && random_.chance(faults.damaged_body)) {
      const uint64_t bit = random_.below(bytes.size() * 8);
      bytes[bit / 8] ^= std::byte{1} << (bit % 8);
    }
    return bytes;
  }

  [[nodiscard]] Listing list(const std::string& prefix, ListDepth depth) const {
    Listing listing;
    for (auto each = objects.lower_bound(prefix); each != objects.end() && each->first.starts_with(prefix); ++each) {
      const auto& [key, object] = *each;
      const size_t slash = depth == ListDepth::one_level ? key.find('/', prefix.size()) : std::string::npos;
      if (slash == std::string::npos)
        listing.objects.push_back({key, object.bytes.size(), object.modified_ms});
      else if (listing.prefixes.empty() || !key.starts_with(listing.prefixes.back()))
        listing.prefixes.push_back(key.substr(0, slash + 1));
    }
    return listing;
  }

  runtime::simulated::World& world_;
  runtime::simulated::Random random_;
  int late_requests_ = 0;
};

}  // namespace moldau::objects
