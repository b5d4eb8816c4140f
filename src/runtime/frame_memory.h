// Memory for coroutine frames: thread-local free lists, one per size class. Frames are allocated and freed constantly,
// and a general-purpose allocator is several times slower. Each list has a maximum length, because a thread that frees
// other threads' frames would otherwise accumulate them without bound.
//
// Sanitizer builds use the general-purpose allocator, so that the sanitizer sees every use after free. With
// AddressSanitizer, the frames of a simulated process are also kept in a linked list for the leak checker
// (simulated/process_frames.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <new>

namespace moldau::runtime::internal {

#if __has_feature(address_sanitizer)
// A list node stored before each coroutine frame. Outside a simulated process, the node links only to itself.
struct FrameLink {
  FrameLink* previous = this;
  FrameLink* next = this;
};
static_assert(sizeof(FrameLink) % __STDCPP_DEFAULT_NEW_ALIGNMENT__ == 0);
// Head of the list that tracks this thread's new frames, or null.
inline constinit thread_local FrameLink* current_process_frames = nullptr;

inline void* allocate_frame(std::size_t size) {
  auto* const link = new (::operator new(sizeof(FrameLink) + size)) FrameLink;
  if (current_process_frames != nullptr) {
    link->previous = current_process_frames;
    link->next = current_process_frames->next;
    link->next->previous = link->previous->next = link;
  }
  return link + 1;
}

inline void free_frame(void* frame, std::size_t size) noexcept {
  FrameLink* const link = static_cast<FrameLink*>(frame) - 1;
  link->previous->next = link->next;
  link->next->previous = link->previous;
  ::operator delete(link, sizeof(FrameLink) + size);
}
#elif __has_feature(thread_sanitizer)
inline void* allocate_frame(std::size_t size) { return ::operator new(size); }
inline void free_frame(void* frame, std::size_t size) noexcept { ::operator delete(frame, size); }
#else

inline constexpr std::size_t frame_class_bytes = 64;
inline constexpr std::size_t frame_classes = 32;    // up to 2 KiB
inline constexpr uint32_t max_cached_frames = 256;  // per size class and thread

struct FrameList {
  struct Free {
    Free* next;
  };
  Free* first = nullptr;
  uint32_t count = 0;
};
inline constinit thread_local FrameList frame_lists[frame_classes];

inline void* allocate_frame(std::size_t size) {
  const std::size_t size_class = (size - 1) / frame_class_bytes;
  if (size_class >= frame_classes) return ::operator new(size);
  FrameList& list = frame_lists[size_class];
  if (list.first == nullptr) return ::operator new((size_class + 1) * frame_class_bytes);
  FrameList::Free* const frame = list.first;
  list.first = frame->next;
  --list.count;
  return frame;
}

inline void free_frame(void* frame, std::size_t size) noexcept {
  const std::size_t size_class = (size - 1) / frame_class_bytes;
  if (size_class >= frame_classes) return ::operator delete(frame);
  FrameList& list = frame_lists[size_class];
  if (list.count == max_cached_frames) return ::operator delete(frame);
  auto* const free = static_cast<FrameList::Free*>(frame);
  free->next = list.first;
  list.first = free;
  ++list.count;
}
#endif

}  // namespace moldau::runtime::internal
