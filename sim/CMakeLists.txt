# The history checker, which does not depend on the code under test.
file(GLOB sources CONFIGURE_DEPENDS checker/*.cc)
list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
add_library(moldau_checker STATIC ${sources})
moldau_compile(moldau_checker hot ${sources})
target_include_directories(moldau_checker PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(moldau_checker PUBLIC moldau_options fmt::fmt)

moldau_test_program(sim_test cold_test checker/checker_test.cc)
target_link_libraries(sim_test PRIVATE moldau_checker)
moldau_unit_tests(sim)

# Injects corruption into a node's files.
add_library(moldau_corruption STATIC corruption/corruption.cc)
moldau_compile(moldau_corruption hot corruption/corruption.cc)
target_include_directories(moldau_corruption PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(moldau_corruption PUBLIC moldau_storage moldau_simulated)

# The corruption sweep: injects each kind of corruption into a three-node cluster.
file(GLOB sources CONFIGURE_DEPENDS sweep/*.cc)
moldau_test_program(sweep cold_test ${sources})
target_link_libraries(sweep PRIVATE moldau_corruption moldau_server moldau_client)
moldau_link_hot_first(sweep simulated)

# The simulator: runs real nodes and scripted clients on the simulated runtime.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
moldau_test_program(simulate hot_test ${sources})
target_link_libraries(simulate PRIVATE moldau_checker moldau_corruption moldau_server moldau_client)
moldau_link_hot_first(simulate simulated)

# The whole-node fuzzer, which sends requests with extreme field values.
file(GLOB sources CONFIGURE_DEPENDS fuzz/*.cc)
moldau_test_program(fuzz_node hot_test ${sources})
target_include_directories(fuzz_node PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(fuzz_node PRIVATE moldau_server moldau_protocol_json)
moldau_link_hot_first(fuzz_node simulated)
