# Rejects unsupported platforms and compilers early, with advice, instead of failing in the middle of the build.
if(NOT CMAKE_SYSTEM_NAME STREQUAL "Linux" OR NOT CMAKE_SIZEOF_VOID_P EQUAL 8)
  message(FATAL_ERROR "Moldau requires 64-bit Linux. On other systems, build it in a container: see docs/building.md.")
endif()

# Older compilers are not tested, and some miscompile coroutines: GCC 12 destroys temporaries of a co_await twice.
string(COMPARE EQUAL "${CMAKE_CXX_COMPILER_ID}" Clang moldau_is_clang)
if(NOT (moldau_is_clang AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 22) AND
   NOT (CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 16))
  message(FATAL_ERROR "Moldau requires at least Clang 22 or GCC 16, but ${CMAKE_CXX_COMPILER} is "
                      "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}. Install one (docs/building.md), and run: "
                      "CXX=clang++-22 cmake --fresh -B ${CMAKE_BINARY_DIR}")
endif()
