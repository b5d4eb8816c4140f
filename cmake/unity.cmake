# Every build except `debug` is a unity build (CMAKE_UNITY_BUILD in CMakePresets.json), because most compile time is
# spent parsing the same headers and instantiating the same templates for each source. The grouping depends only on file
# names, so all clones compile identical translation units. If definitions from two sources in a unit conflict, rename
# one of them.

# Larger units barely speed up a full build, and slow down incremental builds.
set(moldau_max_unit_sources 64)

# moldau_join(TARGET SOURCES...): splits the sources, in order, evenly among unity translation units.
function(moldau_join target)
  list(LENGTH ARGN count)
  if(NOT CMAKE_UNITY_BUILD OR count EQUAL 0)
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  math(EXPR units "(${count} + ${moldau_max_unit_sources} - 1) / ${moldau_max_unit_sources}")
  set(index 0)
  foreach(source ${ARGN})
    math(EXPR unit "${index} * ${units} / ${count}")
    math(EXPR index "${index} + 1")
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${unit})
  endforeach()
endfunction()
