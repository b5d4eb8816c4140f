# Precompiles the third-party headers that nearly every source includes. Parsing them for each source takes a sixth of
# the dev build time and half of the sanitizer build time. The debug build does not precompile, so it catches
# missing includes.
option(MOLDAU_PRECOMPILED "Precompile the standard library's, fmt's and GoogleTest's headers (Clang only)" OFF)

set(moldau_precompiled_headers
  <algorithm> <array> <atomic> <bit> <chrono> <coroutine> <deque> <expected> <functional> <map> <memory> <mutex>
  <optional> <set> <span> <string> <string_view> <thread> <unordered_map> <utility> <variant> <vector> <fmt/format.h>)

# Omit the -include flag that CMake adds by default: ccache hashes its absolute path, which differs between clones.
set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)

# Reinstalling a package changes the timestamps of its headers, which Clang would treat as a modification.
list(APPEND CMAKE_CXX_COMPILE_OPTIONS_CREATE_PCH -Xclang -fno-pch-timestamp)

# Each kind of target needs its own precompiled header: libraries use -fPIC and test programs -fPIE, and hot and cold
# targets have different optimization levels.
set(moldau_test_headers <gmock/gmock.h> <gtest/gtest.h>)
if(CMAKE_BUILD_TYPE MATCHES "Rel")
  set(moldau_options_of_cold -O0)
  set(moldau_options_of_cold_test -O0)
endif()

# moldau_precompile(TARGET KIND): makes TARGET use the precompiled header for KIND: hot, cold, hot_test or cold_test.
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

# A precompiled header embeds its absolute path, so it differs between clones. ccache identifies it by a hash of the
# preprocessed source instead (CCACHE_PCH_EXTSUM). CMake recomputes the hash when a system header changes.
function(moldau_name_precompiled target)
  list(TRANSFORM ARGN PREPEND "#include " OUTPUT_VARIABLE includes)
  list(JOIN includes "\n" text)
  set(source ${CMAKE_CURRENT_BINARY_DIR}/${target}_precompiled.cc)
  file(WRITE ${source} "${text}\n")
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -std=c++23 -E -P ${source} OUTPUT_VARIABLE parsed RESULT_VARIABLE failed)
  if(failed)
    message(FATAL_ERROR "${CMAKE_CXX_COMPILER} cannot preprocess the headers in ${source}")
  endif()
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -std=c++23 -M ${source} OUTPUT_VARIABLE read_from)
  string(REGEX MATCHALL "/[^ \n]+" read_from "${read_from}")
  list(FILTER read_from INCLUDE REGEX "^/usr/")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${read_from})
  string(SHA256 hash "${parsed}")
  file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/cmake_pch.hxx.pch.sum "${hash}\n")
endfunction()
