# Third-party libraries. docs/building.md lists their packages.
set(MOLDAU_STATIC_LIBRARIES "" CACHE PATH
    "Link everything but the C library statically; the output directory of packaging/static_libraries")
if(MOLDAU_STATIC_LIBRARIES)
  set(CMAKE_FIND_LIBRARY_SUFFIXES .a)
  set(CMAKE_LIBRARY_PATH ${MOLDAU_STATIC_LIBRARIES})
  set(Boost_USE_STATIC_LIBS ON)
  set(CMAKE_SKIP_RPATH ON)
  add_compile_options(-ffunction-sections -fdata-sections)  # lets the linker drop and fold individual functions
  add_link_options(-static-libstdc++ -static-libgcc -Wl,--icf=safe)
endif()

find_package(Threads REQUIRED)
find_package(fmt REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(ZLIB REQUIRED)
find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json url)
find_package(prometheus-cpp CONFIG REQUIRED)
find_package(Python3 3.14 REQUIRED COMPONENTS Interpreter)
if(BUILD_TESTING)
  find_package(GTest REQUIRED)
endif()

# The Debian packages of these libraries have no CMake configuration.
function(moldau_system_library name header library)
  find_path(${name}_include ${header} REQUIRED)
  find_library(${name}_path ${library} REQUIRED)
  add_library(${name} INTERFACE)
  target_include_directories(${name} SYSTEM INTERFACE ${${name}_include})
  target_link_libraries(${name} INTERFACE ${${name}_path})
endfunction()
moldau_system_library(moldau_isal isa-l.h isal)
moldau_system_library(moldau_zstd zstd.h zstd)
moldau_system_library(moldau_lz4 lz4frame.h lz4)
moldau_system_library(moldau_snappy snappy.h snappy)
moldau_system_library(moldau_xxhash xxhash.h xxhash)
moldau_system_library(moldau_pugixml pugixml.hpp pugixml)
moldau_system_library(moldau_protobuf google/protobuf/compiler/parser.h protobuf)

# Releases of RE2 since 2023 depend on Abseil, which their CMake configuration links.
find_package(re2 CONFIG QUIET)
if(re2_FOUND)
  add_library(moldau_re2 ALIAS re2::re2)
else()
  moldau_system_library(moldau_re2 re2/re2.h re2)
endif()

# These headers may come from the system even with another toolchain: they belong to C or header-only libraries, and curl
# and GSSAPI are loaded at run time. The symlinks let a toolchain with its own C library use them without seeing the
# rest of /usr/include.
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/include)
foreach(header protozero/pbf_reader.hpp curl/curl.h gssapi/gssapi_ext.h)
  get_filename_component(library ${header} DIRECTORY)
  find_path(moldau_${library}_include ${header} REQUIRED)
  if(NOT moldau_${library}_include IN_LIST CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES)
    file(CREATE_LINK ${moldau_${library}_include}/${library} ${CMAKE_BINARY_DIR}/include/${library} SYMBOLIC)
    target_include_directories(moldau_options SYSTEM INTERFACE ${CMAKE_BINARY_DIR}/include)
  endif()
endforeach()

# Replace only the library files, and keep the headers and definitions of the system's packages.
if(MOLDAU_STATIC_LIBRARIES)
  foreach(library fmt::fmt=fmt prometheus-cpp::core=prometheus-cpp-core)
    string(REPLACE "=" ";" library ${library})
    list(GET library 0 target)
    list(GET library 1 name)
    set_target_properties(${target} PROPERTIES IMPORTED_LOCATION_NONE ${MOLDAU_STATIC_LIBRARIES}/lib${name}.a)
  endforeach()
endif()
