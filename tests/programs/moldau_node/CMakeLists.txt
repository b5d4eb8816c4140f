set(cli ${CMAKE_SOURCE_DIR}/src/cli)
file(GLOB sources CONFIGURE_DEPENDS ${cli}/console/*.cc)
list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
list(APPEND sources main.cc)
foreach(name server_command config_file start_http arguments misread service_manager
             # what the console shares with commands:
             context dead_letters doctor_report group_lag group_output partition_list record_format resend_dead_letters seek_plan
             settings table topic_schedule units)
  list(APPEND sources ${cli}/${name}.cc)
endforeach()
add_executable(moldau_node EXCLUDE_FROM_ALL ${sources})
moldau_compile(moldau_node cold_test ${sources})
target_link_libraries(moldau_node PRIVATE moldau_server moldau_doctor moldau_page CLI11::CLI11 Boost::json)
set_target_properties(moldau_node PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
