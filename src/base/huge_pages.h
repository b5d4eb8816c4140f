// Huge pages for large tables with random access: with small pages, nearly every access would miss the TLB.
#pragma once

#include <cstddef>

namespace moldau {

// Advises the kernel to back the untouched part of this memory with huge pages. Best effort: the contents do not
// change, and errors are ignored.
void prefer_huge_pages(void* memory, size_t bytes);

}  // namespace moldau
