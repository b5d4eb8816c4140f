# Library and test targets for the directories of src/. `unit_tests` builds all unit tests, and `fuzzers` all fuzzers.
include(GoogleTest)
add_custom_target(unit_tests)
add_custom_target(fuzzers)

# moldau_compile(TARGET KIND SOURCES...): sets up the unity build, precompiled header and optimization level of TARGET.
# precompiled.cmake lists the values of KIND.
function(moldau_compile target kind)
  moldau_join(${target} ${ARGN})
  moldau_precompile(${target} ${kind})
  target_compile_options(${target} PRIVATE ${moldau_options_of_${kind}})
endfunction()

# moldau_test_program(TARGET KIND SOURCES...): adds a test program.
function(moldau_test_program target kind)
  add_executable(${target} ${ARGN})
  moldau_compile(${target} ${kind} ${ARGN})
  target_link_libraries(${target} PRIVATE moldau_simulated)
endfunction()

# moldau_unit_tests(NAME): registers each test in the program NAME_test with CTest as NAME.SUITE.TEST.
function(moldau_unit_tests name)
  target_link_libraries(${name}_test PRIVATE GTest::gmock GTest::gtest_main)
  add_dependencies(unit_tests ${name}_test)
  gtest_discover_tests(${name}_test TEST_PREFIX ${name}. NO_PRETTY_TYPES NO_PRETTY_VALUES
                       DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 120 PROPERTIES LABELS unit)
endfunction()

# moldau_library(NAME LIBRARIES SOURCES): adds the static library moldau_NAME, which combines the object libraries
# moldau_NAME_hot and moldau_NAME_cold (cold.cmake).
function(moldau_library name libraries hot)
  set(generated_headers ${hot})
  list(FILTER generated_headers INCLUDE REGEX "\\.h$")
  moldau_split_cold(hot cold)
  add_library(moldau_${name} STATIC EXCLUDE_FROM_ALL)
  target_link_libraries(moldau_${name} PUBLIC moldau_options ${libraries})
  foreach(kind hot cold)
    if(${kind})
      add_library(moldau_${name}_${kind} OBJECT EXCLUDE_FROM_ALL ${${kind}} ${generated_headers})
      moldau_compile(moldau_${name}_${kind} ${kind} ${${kind}})
      target_link_libraries(moldau_${name}_${kind} PRIVATE moldau_options ${libraries})
      target_sources(moldau_${name} PRIVATE $<TARGET_OBJECTS:moldau_${name}_${kind}>)
    endif()
  endforeach()
endfunction()

# moldau_module(DIRECTORY [LONG_TESTS] [NO_SANITIZED_TESTS] [LIBRARIES ...] [TEST_LIBRARIES ...] [SOURCES ...] [EXCLUDE REGEX])
# defines these targets, where NAME is the last component of DIRECTORY:
#   moldau_NAME  a library of SOURCES and the sources under src/DIRECTORY, except nested modules and matches of EXCLUDE
#   NAME_test    the *_test.cc files; optimized only with LONG_TESTS, and omitted from sanitizer builds with NO_SANITIZED_TESTS
#   X_fuzz       one per X_fuzz.cc, and the test corpus.X_fuzz, which runs it on its corpus
#   NAME_bench   the *_bench.cc files; built only on request
# Declare a nested module before its parent.
function(moldau_module directory)
  get_filename_component(name ${directory} NAME)
  cmake_parse_arguments(arg "LONG_TESTS;NO_SANITIZED_TESTS" "EXCLUDE" "LIBRARIES;TEST_LIBRARIES;SOURCES" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/${directory}/*.cc)
  list(REMOVE_ITEM sources ${moldau_claimed_sources})
  set(moldau_claimed_sources ${moldau_claimed_sources} ${sources} PARENT_SCOPE)
  foreach(kind test fuzz bench)
    set(${kind}_sources ${sources})
    list(FILTER ${kind}_sources INCLUDE REGEX "_${kind}\\.cc$")
  endforeach()
  list(FILTER sources EXCLUDE REGEX "(_(test|fuzz|bench)|/main)\\.cc$")
  if(arg_EXCLUDE)
    list(FILTER sources EXCLUDE REGEX "${arg_EXCLUDE}")
  endif()
  list(APPEND sources ${arg_SOURCES})
  moldau_library(${name} "${arg_LIBRARIES}" "${sources}")
  if(NOT BUILD_TESTING)
    return()
  endif()

  if(test_sources AND NOT (arg_NO_SANITIZED_TESTS AND MOLDAU_SANITIZE))
    if(arg_LONG_TESTS)
      moldau_test_program(${name}_test hot_test ${test_sources})
    else()
      moldau_test_program(${name}_test cold_test ${test_sources})
    endif()
    target_link_libraries(${name}_test PRIVATE moldau_${name} ${arg_TEST_LIBRARIES})
    moldau_unit_tests(${name})
    # Define MOLDAU_SOURCE_DIR only for tests that use it: the absolute path prevents clones from sharing cached
    # objects.
    foreach(test ${test_sources})
      file(STRINGS ${test} uses REGEX MOLDAU_SOURCE_DIR LIMIT_COUNT 1)
      if(uses)
        target_compile_definitions(${name}_test PRIVATE MOLDAU_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
      endif()
    endforeach()
  endif()

  if(NOT moldau_is_clang)
    set(fuzz_sources)  # libFuzzer is part of Clang
  endif()
  foreach(source ${fuzz_sources})
    get_filename_component(fuzzer ${source} NAME_WE)
    moldau_test_program(${fuzzer} cold_test ${source})
    add_dependencies(fuzzers ${fuzzer})
    add_dependencies(${fuzzer} fuzz_corpus)
    target_link_libraries(${fuzzer} PRIVATE moldau_${name} ${arg_TEST_LIBRARIES})
    target_link_options(${fuzzer} PRIVATE -fsanitize=fuzzer)
    add_test(NAME corpus.${fuzzer} COMMAND ${fuzzer} -runs=0 ${CMAKE_BINARY_DIR}/seeds/${fuzzer})
    set_tests_properties(corpus.${fuzzer} PROPERTIES LABELS corpus)
  endforeach()

  find_package(benchmark QUIET)
  if(bench_sources AND benchmark_FOUND)
    add_executable(${name}_bench EXCLUDE_FROM_ALL ${bench_sources})
    target_link_libraries(${name}_bench PRIVATE moldau_${name} moldau_simulated benchmark::benchmark_main)
  endif()
endfunction()
