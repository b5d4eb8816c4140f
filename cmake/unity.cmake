# Every build but `debug` compiles several sources as one unit (CMAKE_UNITY_BUILD in CMakePresets.json), because most of a
# compiler's time goes to headers and to templates that every source instantiates again. The units depend only on the names
# of the sources, so every clone compiles the same ones. When an error names a definition from another source of the same
# unit, rename one of the two.

# Larger units save little more time, and take longer to compile again after a change.
set(moldau_max_unit_sources 64)

# moldau_join(TARGET SOURCES...): compiles the sources, in the order of their names, in units of the same number of them.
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
