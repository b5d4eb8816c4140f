# The console's page: console/ -> generated/cli/console/page_files.cc, in the library moldau_page.
set(page_generated ${CMAKE_BINARY_DIR}/generated/cli/console/page_files.cc)
file(GLOB_RECURSE page_files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/console/*)
add_custom_command(
  OUTPUT ${page_generated}
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tools/generate_page.py ${CMAKE_SOURCE_DIR}/console ${page_generated}
  DEPENDS ${page_files} ${CMAKE_SOURCE_DIR}/tools/generate_page.py
  VERBATIM)
add_library(moldau_page STATIC ${page_generated})
target_link_libraries(moldau_page PRIVATE moldau_options)
