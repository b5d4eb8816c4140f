# The headers of other people that nearly every source includes, parsed once a build instead of once a source: a sixth of a
# release build's time and half of a sanitizer build's. The debug build has none, and sees that every source includes what it uses.
option(MOLDAU_PRECOMPILED "Precompile the standard library's, fmt's and GoogleTest's headers (Clang only)" OFF)

set(moldau_precompiled_headers
  <algorithm> <array> <atomic> <bit> <chrono> <coroutine> <deque> <expected> <functional> <map> <memory> <mutex>
  <optional> <set> <span> <string> <string_view> <thread> <unordered_map> <utility> <variant> <vector> <fmt/format.h>)

# Without the header itself behind it, as CMake would have it: the compiler cache takes that path as it is, the clone's folder and all.
set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)

# Packages that are installed again give the system's headers other dates, which clang would take for a change.
list(APPEND CMAKE_CXX_COMPILE_OPTIONS_CREATE_PCH -Xclang -fno-pch-timestamp)

# Each kind of target needs headers of its own: libraries and test programs differ in -fPIC and -fPIE, and hot and cold ones
# in their optimization.
set(moldau_test_headers <gmock/gmock.h> <gtest/gtest.h>)
if(CMAKE_BUILD_TYPE MATCHES "Rel")
  set(moldau_options_of_cold -O0)
  set(moldau_options_of_cold_test -O0)
endif()

# moldau_precompile(TARGET KIND): TARGET uses the headers of its kind: hot, cold, hot_test or cold_test.
function(moldau_precompile target kind)
  if(NOT MOLDAU_PRECOMPILED OR NOT moldau_is_clang)
    return()
  endif()
  set(owner moldau_precompiled_${kind})
  if(NOT TARGET ${owner})
    set(headers ${moldau_precompiled_headers})
    set(empty ${CMAKE_BINARY_DIR}/generated/empty.cc)
    file(CONFIGURE OUTPUT ${empty} CONTENT "int main() {}
")
    if(kind MATCHES "_test")
      list(APPEND headers ${moldau_test_headers})
      add_executable(${owner} EXCLUDE_FROM_ALL ${empty})
      target_link_libraries(${owner} PRIVATE GTest::gmock)
    else()
      add_library(${owner} OBJECT EXCLUDE_FROM_ALL ${empty})
    endif()
    target_link_libraries(${owner} PRIVATE moldau_options fmt::fmt)
    target_compile_options(${owner} PRIVATE ${moldau_options_of_${kind}})
    target_precompile_headers(${owner} PRIVATE ${headers})
    moldau_name_precompiled(${owner} ${headers})
  endif()
  target_precompile_headers(${target} REUSE_FROM ${owner})
endfunction()

# A precompiled header holds its folder's name, so that no two clones have the same one. What the compiler cache goes by instead
# (CCACHE_PCH_EXTSUM) is the hash of the text it was made from, taken anew when the system gets other headers.
function(moldau_name_precompiled target)
  list(TRANSFORM ARGN PREPEND "#include " OUTPUT_VARIABLE includes)
  list(JOIN includes "\n" text)
  set(source ${CMAKE_CURRENT_BINARY_DIR}/${target}_precompiled.cc)
  file(WRITE ${source} "${text}\n")
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -std=c++23 -E -P ${source} OUTPUT_VARIABLE parsed RESULT_VARIABLE failed)
  if(failed)
    message(FATAL_ERROR "${CMAKE_CXX_COMPILER} cannot read the headers in ${source}")
  endif()
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -std=c++23 -M ${source} OUTPUT_VARIABLE read_from)
  string(REGEX MATCHALL "/[^ \n]+" read_from "${read_from}")
  list(FILTER read_from INCLUDE REGEX "^/usr/")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${read_from})
  string(SHA256 hash "${parsed}")
  file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/cmake_pch.hxx.pch.sum "${hash}\n")
endfunction()
