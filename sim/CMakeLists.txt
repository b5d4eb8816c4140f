# The checker of histories, without anything of Moldau.
file(GLOB sources CONFIGURE_DEPENDS checker/*.cc)
list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
add_library(moldau_checker STATIC ${sources})
moldau_compile(moldau_checker hot ${sources})
target_include_directories(moldau_checker PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(moldau_checker PUBLIC moldau_options fmt::fmt)

moldau_test_program(sim_test cold_test checker/checker_test.cc)
target_link_libraries(sim_test PRIVATE moldau_checker)
moldau_unit_tests(sim)

# What may happen to the files of a node.
add_library(moldau_corruption STATIC corruption/corruption.cc)
moldau_compile(moldau_corruption hot corruption/corruption.cc)
target_include_directories(moldau_corruption PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(moldau_corruption PUBLIC moldau_protocol moldau_simulated)

# The sweep: each such damage in a cluster of three nodes.
file(GLOB sources CONFIGURE_DEPENDS sweep/*.cc)
moldau_test_program(sweep cold_test ${sources})
target_link_libraries(sweep PRIVATE moldau_corruption moldau_server moldau_client)
moldau_link_hot_first(sweep simulated)

# The worlds: the real nodes and scripted clients over the simulated runtime.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
moldau_test_program(simulate hot_test ${sources})
target_link_libraries(simulate PRIVATE moldau_checker moldau_corruption moldau_server moldau_client)
moldau_link_hot_first(simulate simulated)

# The fuzzer that sends a whole node extreme requests.
file(GLOB sources CONFIGURE_DEPENDS fuzz/*.cc)
moldau_test_program(fuzz_node hot_test ${sources})
target_include_directories(fuzz_node PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(fuzz_node PRIVATE moldau_server moldau_protocol_json)
moldau_link_hot_first(fuzz_node simulated)
add_dependencies(fuzzers fuzz_node)
