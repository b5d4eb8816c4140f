set(cli ${CMAKE_SOURCE_DIR}/src/cli)
set(sources main.cc ${cli}/server_command.cc ${cli}/config_file.cc ${cli}/node_metrics.cc ${cli}/arguments.cc ${cli}/misread.cc
            ${cli}/service_manager.cc)
add_executable(moldau_node EXCLUDE_FROM_ALL ${sources})
moldau_compile(moldau_node cold_test ${sources})
target_link_libraries(moldau_node PRIVATE moldau_server moldau_admin CLI11::CLI11)
set_target_properties(moldau_node PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
