# The web console's assets: src/console/web -> generated/console/api/page_files.cc, in the library moldau_page.
set(page_generated ${CMAKE_BINARY_DIR}/generated/console/api/page_files.cc)
file(GLOB_RECURSE page_files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/console/web/*)
add_custom_command(
  OUTPUT ${page_generated}
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tools/generate_page.py ${CMAKE_SOURCE_DIR}/src/console/web ${page_generated}
  DEPENDS ${page_files} ${CMAKE_SOURCE_DIR}/tools/generate_page.py
  VERBATIM)
add_library(moldau_page STATIC ${page_generated})
target_link_libraries(moldau_page PRIVATE moldau_options)
