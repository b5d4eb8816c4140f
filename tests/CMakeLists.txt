# Test helper programs, and the CTest tests other than unit tests and fuzz corpus replays (cmake/modules.cmake). Tests
# labeled `faults` belong to that suite; all others belong to the default suite. CI skips those labeled `qualify`.
add_subdirectory(programs/check_vectors)
add_subdirectory(programs/moldau_node)

moldau_test_program(decode_responses cold_test programs/decode_responses.cc)
target_link_libraries(decode_responses PRIVATE moldau_protocol_json)

if(NOT MOLDAU_SANITIZE)
  moldau_test_program(object_store cold_test programs/object_store.cc)
  target_link_libraries(object_store PRIVATE moldau_objects GTest::gmock)
endif()

set(packed ${CMAKE_CURRENT_SOURCE_DIR}/data/vectors/kafka-4.4.0.tar.xz)
set(vectors ${CMAKE_BINARY_DIR}/vectors)
add_custom_command(OUTPUT vectors.stamp DEPENDS ${packed} COMMENT "Unpacking the golden vectors"
  COMMAND rm -rf ${vectors} && mkdir ${vectors} && tar -xJf ${packed} -C ${vectors} && touch vectors.stamp)
add_custom_target(vectors DEPENDS vectors.stamp)
add_test(NAME vectors COMMAND check_vectors ${vectors})

file(GLOB_RECURSE corpus CONFIGURE_DEPENDS data/corpus/*)
add_custom_command(OUTPUT seeds.stamp DEPENDS programs/fuzz_seeds vectors.stamp ${corpus} COMMENT "Collecting the fuzz corpus"
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/programs/fuzz_seeds ${CMAKE_BINARY_DIR} && touch seeds.stamp)
add_custom_target(fuzz_corpus DEPENDS seeds.stamp)
add_dependencies(fuzz_corpus vectors moldau_messages)

if(MOLDAU_SANITIZE MATCHES address)
  foreach(part 0 1)
    add_test(NAME fuzz_node.part_${part} COMMAND fuzz_node --every 100 --part ${part})
  endforeach()
endif()
if(MOLDAU_SANITIZE)
  return()
endif()

# moldau_test(SUITE NAME COMMAND...): SUITE is default, faults, or qualify for the part of faults that CI skips.
function(moldau_test suite name)
  add_test(NAME ${name} COMMAND ${ARGN})
  set_tests_properties(${name} PROPERTIES COST 100)  # the long tests start first
  if(NOT suite STREQUAL "default")
    set_tests_properties(${name} PROPERTIES LABELS "faults;${suite}")
  endif()
endfunction()

moldau_test(default fuzz_node.part_0 fuzz_node --every 24 --part 0)
foreach(part RANGE 1 5)
  moldau_test(qualify fuzz_node.part_${part} fuzz_node --every 24 --part ${part})
endforeach()

function(moldau_check name)
  add_test(NAME check.${name} COMMAND ${ARGN} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
endfunction()
moldau_check(layers tools/layers/check)
moldau_check(format tools/format --check)
moldau_check(awaits tools/check_awaits.py src sim tests bench)
moldau_check(configuration_page tools/generate_configs.py check-docs schema/configs docs/configuration.md)
moldau_check(configuration_readers tools/check_config_readers.py schema/configs src)
moldau_check(metrics_page tools/check_metrics_page.py src docs/metrics.md)
moldau_check(version tools/version --check)
moldau_check(mutants tests/mutants/catalog.py)
moldau_check(client_traps tests/clients/traps/table.py)
moldau_check(qualification_page python3 -B -m tests.qualification.page)
moldau_check(figures bench/figures.py)
moldau_check(upstream_counts tests/kafka/upstream/verdicts.py)

# moldau_seeds(NAME DEFAULT FAULTS QUALIFY COMMAND...): adds a test for each of the three ranges, which replaces SEEDS in
# COMMAND. The last two are long enough for every check of the simulator to fire.
function(moldau_seeds name default faults qualify)
  foreach(suite default faults qualify)
    list(TRANSFORM ARGN REPLACE SEEDS ${${suite}} OUTPUT_VARIABLE command)
    if(suite STREQUAL "default")
      list(REMOVE_ITEM command --all-checks)
    endif()
    string(REPLACE .. - range ${${suite}})
    moldau_test(${suite} ${name}.${range} ${command})
  endforeach()
endfunction()
set(simulate simulate --jobs 1 --all-checks --seeds SEEDS)
moldau_seeds(simulation.node 0..39 40..69 70..199 ${simulate})
moldau_seeds(simulation.cluster 0..39 40..69 70..299 ${simulate} --cluster)
# In this seed, a follower's backoff ends before its idle partition has left the fetch session.
moldau_test(default simulation.cluster.short_backoff simulate --jobs 1 --cluster --seeds 9754081..9754081)
moldau_seeds(simulation.tiered_node 18..23 0..17 24..49 ${simulate} --tiered)
moldau_seeds(simulation.tiered_cluster 12..17 0..11 18..49 ${simulate} --tiered --cluster)
moldau_test(default simulation.balancer.0-4 simulate --jobs 1 --balancer --seeds 0..4)
moldau_test(qualify simulation.balancer.5-24 simulate --jobs 1 --balancer --seeds 5..24 --all-checks)
moldau_seeds(model 1000..1099 1100..1199 1200..2499 env MOLDAU_LOG_MODEL=SEEDS $<TARGET_FILE:storage_test> --gtest_filter=LogModel.*)
moldau_test(default simulation.sweep.sample sweep --every 240)
moldau_test(qualify simulation.sweep.second_sample sweep --every 240 --part 120)
moldau_test(qualify simulation.sweep.larger_sample sweep --every 25)
moldau_test(default simulation.sweep.sleeping_sample sweep --asleep --every 240 --part 60)
moldau_test(default simulation.sweep.tiered_sample sweep --tiered --every 2000)
moldau_test(qualify simulation.sweep.larger_tiered_sample sweep --tiered --every 250)
