# Shares cached objects between all clones on a machine. ccache caches sources with a precompiled header only if it may
# ignore the header's macros and can identify the header by a checksum (precompiled.cmake).
if(CMAKE_CXX_COMPILER_LAUNCHER STREQUAL "ccache")
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1
      CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_PCH_EXTSUM=1 ${CMAKE_SOURCE_DIR}/tools/cached_compile)
endif()
