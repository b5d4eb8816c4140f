set(sources main.cc)
foreach(name arguments config_file config_providers examples aliases help host_name scan_arguments suggestion
             server/server_command server/service_manager server/start_http)
  list(APPEND sources ${CMAKE_SOURCE_DIR}/src/cli/${name}.cc)
endforeach()
add_executable(moldau_node EXCLUDE_FROM_ALL ${sources})
moldau_compile(moldau_node cold_test ${sources})
target_link_libraries(moldau_node PRIVATE moldau_build_info moldau_console)
set_target_properties(moldau_node PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
