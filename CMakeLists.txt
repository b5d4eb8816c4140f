cmake_minimum_required(VERSION 4.4)

# The default compiler of several distributions is a GCC that is too old, so prefer clang-22 unless one is specified.
if(NOT DEFINED CMAKE_CXX_COMPILER AND NOT DEFINED ENV{CXX} AND NOT DEFINED CMAKE_TOOLCHAIN_FILE)
  find_program(CMAKE_CXX_COMPILER NAMES clang++-22 c++ clang++)
endif()
set(CMAKE_BUILD_TYPE Release CACHE STRING "Release, RelWithDebInfo or Debug")
set(CMAKE_CXX_FLAGS_RELEASE -O2 CACHE STRING "Compiler flags of the Release build type")

project(moldau LANGUAGES CXX)
set(MOLDAU_VERSION 1.0.0-rc.1)  # after a change, run tools/version --write

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(platform)
include(ccache)
include(options)
include(dependencies)
include(precompiled)
include(unity)
include(cold)
include(modules)
include(protocol)
configure_file(cmake/version.h.in generated/base/version.h)

enable_testing()
add_subdirectory(src)
if(BUILD_TESTING)
  add_subdirectory(sim)
  add_subdirectory(tests)
  add_subdirectory(bench)
endif()

include(GNUInstallDirs)
set_target_properties(moldau PROPERTIES INSTALL_RPATH_USE_LINK_PATH ON)  # for libraries outside the system's directories
install(TARGETS moldau)
install(FILES README.md CHANGELOG.md LICENSE SECURITY.md packaging/server.properties TYPE DOC)
install(FILES /usr/share/common-licenses/Apache-2.0 TYPE DOC OPTIONAL)  # the full license text, on Debian and Ubuntu
install(DIRECTORY docs TYPE DOC)
