#include "tiers/catalog/block_checker.h"

#include <fmt/format.h>

#include <algorithm>

namespace moldau::tiers {

static constexpr uint32_t mark_interval_bytes = 32 << 10;

std::optional<BlockContents::Run> BlockContents::run_from(Offset offset) const {
  auto mark = std::ranges::upper_bound(marks, offset, {}, &Mark::first_offset);
  if (mark != marks.begin()) --mark;
  if (mark == marks.end() || mark->is_corrupt) return std::nullopt;
  const auto corrupt = std::find_if(mark, marks.end(), [](const Mark& later) { return later.is_corrupt; });
  if (corrupt == marks.end()) return Run{mark->position, size_bytes, end_offset};
  return Run{mark->position, corrupt->position, corrupt->first_offset};
}

BlockChecker::BlockChecker(const RemoteSegment& segment, const BlockBounds& bounds, bool is_dense)
    : segment_(segment), bounds_(bounds), is_dense_(is_dense), position_(bounds.position()) {
  contents_.size_bytes = bounds.size_bytes();
  start_at(bounds.points.front());
}

void BlockChecker::start_at(const IndexPoint& point) {
  start_ = point;
  is_offset_unconfirmed_ = false;
  // The CRC covers neither offsets nor leader epochs. In a dense segment, the verifier checks both exactly.
  const storage::BatchVerifier::Bounds bounds{
      .start_position = point.position,
      .stop_position = bounds_.end_position,
      .file_size = bounds_.end_position,
      .min_offset = contents_.marks.empty() ? segment_.base_offset : contents_.marks.back().first_offset,
      .offset_limit = bounds_.offset_limit,
      .is_min_offset_exact = !is_dense_ || point.position == 0,
      .epochs = is_dense_ ? &segment_.epochs : nullptr};
  verifier_.emplace(bounds, [this](const auto& header, uint64_t position) { on_batch(header, position); });
}

void BlockChecker::on_batch(const protocol::RecordBatchHeader& header, uint64_t position) {
  const bool is_first = position == start_.position;
  // Readers would skip records if they trusted such an index entry. Before magic 2, the header has the last offset.
  if (is_first && position > 0 && header.base_offset > start_.offset) contradicts_index_ = true;
  is_offset_unconfirmed_ = is_dense_ && is_first && position > 0 && header.last_offset() != start_.offset;
  const auto relative = static_cast<uint32_t>(position - bounds_.position());
  if (is_first || relative - contents_.marks.back().position >= mark_interval_bytes)
    contents_.marks.push_back({is_first || header.magic >= 2 ? header.base_offset : contents_.end_offset, relative});
  contents_.end_offset = header.next_offset();
  contents_.has_transactions = contents_.has_transactions || header.is_transactional();
}

void BlockChecker::mark_corrupt(uint64_t position, Offset first_offset, const std::string& reason) {
  const auto relative = static_cast<uint32_t>(position - bounds_.position());
  std::erase_if(contents_.marks, [relative](const auto& mark) { return mark.position >= relative; });
  if (contents_.marks.empty() || !contents_.marks.back().is_corrupt)
    contents_.marks.push_back({first_offset, relative, true});
  contents_.end_offset = bounds_.offset_limit;
  if (contents_.corruption.empty()) contents_.corruption = fmt::format("{} at position {}", reason, position);
  verifier_.reset();
}

void BlockChecker::check_verifier() {
  if (std::exchange(contradicts_index_, false) || (is_offset_unconfirmed_ && verifier_->is_corrupt()))
    mark_corrupt(start_.position, segment_.base_offset, "a batch that contradicts the offset index");
  else if (verifier_->is_corrupt())
    mark_corrupt(verifier_->valid_end(), verifier_->next_offset(), verifier_->corruption());
}

void BlockChecker::consume(ByteView bytes) {
  const uint64_t begin = std::exchange(position_, position_ + bytes.size());
  for (uint64_t from = begin; from < position_;) {
    if (!verifier_) {
      const uint64_t corrupt_from = uint64_t{bounds_.position()} + contents_.marks.back().position;
      const uint64_t earliest = std::max({begin, corrupt_from + 1, uint64_t{start_.position} + 1});
      const auto point = std::ranges::lower_bound(bounds_.points, earliest, {}, &IndexPoint::position);
      if (point == bounds_.points.end() || point->position >= position_) return;
      start_at(*point);
      from = point->position;
    }
    (void)verifier_->consume(bytes.subspan(from - begin));
    check_verifier();
    if (verifier_) return;
  }
}

BlockContents BlockChecker::finish() && {
  if (verifier_) {
    verifier_->finish();
    check_verifier();
  }
  if (verifier_ && (contents_.end_offset <= start_.offset || is_offset_unconfirmed_))
    mark_corrupt(start_.position, segment_.base_offset, "a batch that contradicts the offset index");
  return std::move(contents_);
}

}  // namespace moldau::tiers
