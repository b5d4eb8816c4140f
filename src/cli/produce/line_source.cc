#include "cli/produce/line_source.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <condition_variable>
#include <deque>
#include <mutex>

#include "base/assert.h"

namespace moldau::cli {

namespace {

constexpr size_t chunk_bytes = 64 * 1024;
constexpr size_t max_chunks = 8;

}  // namespace

struct LineSource::SharedState {
  std::mutex mutex;
  std::condition_variable has_space;
  std::deque<std::string> chunks;
  bool is_eof = false;
  bool is_closing = false;  // the LineSource is being destroyed
  runtime::Shard* shard = nullptr;
  StopRequest* stop = nullptr;
};

LineSource::LineSource(int descriptor, StopRequest& stop) : stop_(stop), shared_(std::make_shared<SharedState>()) {
  shared_->shard = &runtime::Shard::current();
  shared_->stop = &stop;
  MOLDAU_ASSERT(::pipe(wake_pipe_) == 0);
  thread_ = std::thread(&LineSource::read_all, shared_, descriptor, wake_pipe_[0]);
}

LineSource::~LineSource() {
  {
    const std::scoped_lock lock(shared_->mutex);
    shared_->is_closing = true;
    shared_->has_space.notify_all();
  }
  ::close(wake_pipe_[1]);
  thread_.join();
  ::close(wake_pipe_[0]);
}

void LineSource::read_all(std::shared_ptr<SharedState> shared, int descriptor, int wake_descriptor) {
  while (true) {
    pollfd poll_fds[2] = {{descriptor, POLLIN, 0}, {wake_descriptor, POLLIN, 0}};
    if (::poll(poll_fds, 2, -1) < 0 && errno == EINTR) continue;
    if (poll_fds[1].revents != 0) return;
    std::string chunk(chunk_bytes, '\0');
    const ssize_t bytes_read = ::read(descriptor, chunk.data(), chunk.size());
    if (bytes_read < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    chunk.resize(bytes_read > 0 ? static_cast<size_t>(bytes_read) : 0);
    std::unique_lock lock(shared->mutex);
    shared->has_space.wait(lock, [&] { return shared->chunks.size() < max_chunks || shared->is_closing; });
    if (shared->is_closing) return;
    if (bytes_read > 0)
      shared->chunks.push_back(std::move(chunk));
    else
      shared->is_eof = true;
    shared->shard->post([stop = shared->stop] { stop->changed.notify_all(); });
    if (bytes_read <= 0) return;
  }
}

task<std::optional<std::string>> LineSource::next() {
  while (!stop_.is_requested) {
    const size_t end = buffer_.find('\n', scan_position_);
    if (end != std::string::npos) {
      std::string line = buffer_.substr(line_start_, end - line_start_);
      line_start_ = scan_position_ = end + 1;
      co_return line;
    }
    buffer_.erase(0, line_start_);
    line_start_ = 0;
    scan_position_ = buffer_.size();
    bool is_eof = false;
    bool has_more = false;
    {
      const std::scoped_lock lock(shared_->mutex);
      has_more = !shared_->chunks.empty();
      if (has_more) {
        buffer_ += shared_->chunks.front();
        shared_->chunks.pop_front();
        shared_->has_space.notify_all();
      }
      is_eof = shared_->is_eof && !has_more;
    }
    if (has_more) continue;
    if (is_eof) {
      if (buffer_.empty()) co_return std::nullopt;
      std::string line = std::exchange(buffer_, {});
      scan_position_ = 0;
      co_return line;
    }
    co_await stop_.changed.wait();
  }
  co_return std::nullopt;
}

}  // namespace moldau::cli
