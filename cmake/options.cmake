# Build options, and the compiler and linker flags of every target (moldau_options). The defaults suit someone who only
# wants the program; CMakePresets.json has the developers' values.
include(CheckCXXCompilerFlag)
include(CheckLinkerFlag)

option(BUILD_TESTING "Build the unit tests, the simulator and the fuzzers" OFF)
option(CMAKE_UNITY_BUILD "Compile several sources as one translation unit (cmake/unity.cmake)" ON)
option(MOLDAU_WERROR "Treat compiler warnings as errors" OFF)
option(MOLDAU_LINE_TABLES "Emit line tables for debuggers and profilers; adds 10% to the build time" OFF)
set(MOLDAU_BUILD_KIND "" CACHE STRING "The kind of build that --version names; by default, the build type")
set(MOLDAU_PGO_PROFILE "" CACHE FILEPATH "A profile from packaging/train, for profile-guided optimization with Clang")
set(MOLDAU_SANITIZE "" CACHE STRING "Sanitizers: empty, 'address,undefined' or 'thread'")

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

add_library(moldau_options INTERFACE)
target_include_directories(moldau_options INTERFACE ${CMAKE_SOURCE_DIR}/src ${CMAKE_BINARY_DIR}/generated)
target_compile_definitions(moldau_options INTERFACE _GLIBCXX_ASSERTIONS)
target_compile_options(moldau_options INTERFACE
  -Wall -Wextra -Wpedantic -Wnon-virtual-dtor -Woverloaded-virtual -Wimplicit-fallthrough -Wno-missing-field-initializers
  $<$<BOOL:${MOLDAU_WERROR}>:-Werror>
  $<$<BOOL:${MOLDAU_LINE_TABLES}>:-g1>
  -fsigned-char  # the same behavior on arm64, where char is unsigned by default
  -fno-omit-frame-pointer
  -fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)  # relative paths in assertions, so that clones share cached objects
target_link_options(moldau_options INTERFACE -Wl,-z,relro,-z,now -Wl,--gc-sections)

if(moldau_is_clang)
  # In a unity build, a local variable may shadow a name from an unrelated source.
  if(NOT CMAKE_UNITY_BUILD)
    target_compile_options(moldau_options INTERFACE -Wshadow)
  endif()
  check_linker_flag(CXX -fuse-ld=lld moldau_has_lld)
  if(moldau_has_lld)
    target_link_options(moldau_options INTERFACE -fuse-ld=lld)
  endif()
else()
  # Without this flag, which only -O2 implies, GCC does not compile symmetric transfer between coroutines to a tail call,
  # and a loop that awaits tasks overflows the stack.
  target_compile_options(moldau_options INTERFACE -foptimize-sibling-calls)
  target_compile_options(moldau_options INTERFACE -Wno-attributes=clang:: -Wno-subobject-linkage -Wno-dangling-else -Wno-dangling-reference
    -Wno-cpp)  # glibc warns that _FORTIFY_SOURCE has no effect on the unoptimized tests
endif()

if(MOLDAU_PGO_PROFILE)
  # The copy is named after its contents, so that a new profile changes the command lines, and Ninja compiles again.
  file(MD5 ${MOLDAU_PGO_PROFILE} profile_hash)
  configure_file(${MOLDAU_PGO_PROFILE} ${profile_hash}.profdata COPYONLY)
  # A function that has changed since the training is compiled without a profile, which needs no warning.
  target_compile_options(moldau_options INTERFACE -fprofile-use=${CMAKE_BINARY_DIR}/${profile_hash}.profdata -Wno-backend-plugin)
endif()

if(MOLDAU_SANITIZE)
  # AddressSanitizer already catches null dereferences, and the vptr check needs type information for every object.
  target_compile_options(moldau_options INTERFACE -fsanitize=${MOLDAU_SANITIZE} -fno-sanitize=null,vptr -fno-sanitize-recover=all)
  target_link_options(moldau_options INTERFACE -fsanitize=${MOLDAU_SANITIZE})
else()
  # Hardening, as far as the target supports it: -fcf-protection is for x86-64, -mbranch-protection for arm64.
  foreach(flag -fstack-protector-strong -fstack-clash-protection -ftrivial-auto-var-init=zero -fcf-protection
               -mbranch-protection=standard)
    string(MAKE_C_IDENTIFIER moldau_has${flag} is_supported)
    check_cxx_compiler_flag(${flag} ${is_supported})
    if(${is_supported})
      target_compile_options(moldau_options INTERFACE ${flag})
    endif()
  endforeach()
  if(CMAKE_BUILD_TYPE MATCHES "Rel")
    target_compile_options(moldau_options INTERFACE -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3)
  endif()
endif()
