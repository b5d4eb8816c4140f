# Test helper programs, and the CTest tests other than unit tests and fuzz corpus replays (cmake/modules.cmake). Tests
# labeled `faults` belong to that suite; all others belong to the default suite.
add_library(moldau_select_mutant OBJECT programs/select_mutant.cc)
target_link_libraries(moldau_select_mutant PRIVATE moldau_options)
add_subdirectory(programs/check_vectors)
add_subdirectory(programs/moldau_node)

moldau_test_program(decode_responses cold_test programs/decode_responses.cc)
target_link_libraries(decode_responses PRIVATE moldau_protocol_json)

set(packed ${CMAKE_CURRENT_SOURCE_DIR}/data/vectors/kafka-4.4.0.tar.xz)
set(vectors ${CMAKE_BINARY_DIR}/vectors)
add_custom_command(OUTPUT vectors.stamp DEPENDS ${packed} COMMENT "Unpacking the golden vectors"
  COMMAND rm -rf ${vectors} && mkdir ${vectors} && tar -xJf ${packed} -C ${vectors} && touch vectors.stamp)
add_custom_target(vectors DEPENDS vectors.stamp)
add_test(NAME vectors COMMAND check_vectors ${vectors})

file(GLOB_RECURSE corpus CONFIGURE_DEPENDS data/corpus/*)
add_custom_command(OUTPUT seeds.stamp DEPENDS programs/fuzz_seeds vectors.stamp ${corpus} COMMENT "Collecting the fuzz corpus"
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/programs/fuzz_seeds ${CMAKE_BINARY_DIR} && touch seeds.stamp)
add_custom_target(fuzz_seeds DEPENDS seeds.stamp)
add_dependencies(fuzz_seeds vectors moldau_messages)

if(MOLDAU_SANITIZE MATCHES address)
  foreach(part 0 1)
    add_test(NAME fuzz_node.part_${part} COMMAND fuzz_node --every 100 --part ${part})
  endforeach()
endif()
if(MOLDAU_SANITIZE)
  return()
endif()

foreach(part RANGE 5)
  add_test(NAME fuzz_node.part_${part} COMMAND fuzz_node --every 24 --part ${part})
  if(part GREATER 0)
    set_tests_properties(fuzz_node.part_${part} PROPERTIES LABELS faults)
  endif()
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
moldau_check(upstream_counts tests/kafka/upstream/verdicts.py)

# moldau_seeds(NAME FIRST COUNT FIRST_OF_FAULTS END COMMAND...): adds a test NAME.A-B for each range of COUNT seeds in
# [FIRST, END). SEEDS in COMMAND is replaced with A..B. Ranges from FIRST_OF_FAULTS onward belong to the faults suite.
function(moldau_seeds name first count first_of_faults end)
  math(EXPR stop "${end} - 1")
  foreach(from RANGE ${first} ${stop} ${count})
    math(EXPR to "${from} + ${count} - 1")
    list(TRANSFORM ARGN REPLACE SEEDS ${from}..${to} OUTPUT_VARIABLE command)
    add_test(NAME ${name}.${from}-${to} COMMAND ${command})
    if(from GREATER_EQUAL first_of_faults)
      set_tests_properties(${name}.${from}-${to} PROPERTIES LABELS faults)
    endif()
  endforeach()
endfunction()
moldau_seeds(simulation.node 0 10 40 200 simulate --jobs 1 --seeds SEEDS)
moldau_seeds(simulation.cluster 0 10 40 300 simulate --jobs 1 --cluster --seeds SEEDS)
add_test(NAME simulation.sweep.sample COMMAND sweep --every 120)
add_test(NAME simulation.sweep.larger_sample COMMAND sweep --every 25)
set_tests_properties(simulation.sweep.larger_sample PROPERTIES LABELS faults)
moldau_seeds(model 1000 100 1100 2500 env MOLDAU_LOG_MODEL=SEEDS $<TARGET_FILE:storage_test> --gtest_filter=LogModel.*)
