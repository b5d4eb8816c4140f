# The checker of histories, without anything of Moldau.
add_library(moldau_checker STATIC checker/checker.cc checker/observed_log.cc checker/order_checks.cc checker/commit_checks.cc
                                  checker/group_checks.cc checker/time_checks.cc checker/transaction_checks.cc
                                  checker/share_checks.cc)
target_include_directories(moldau_checker PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(moldau_checker PUBLIC moldau_options fmt::fmt)

add_executable(sim_test checker/checker_test.cc)
target_link_libraries(sim_test PRIVATE moldau_checker GTest::gmock GTest::gtest_main)
add_test(NAME sim COMMAND sim_test)
add_dependencies(unit_tests sim_test)

# The worlds: the real nodes and scripted clients over the simulated runtime.
add_executable(simulate simulate.cc run_seed.cc plan.cc server.cc unclean_ends.cc faults.cc clients.cc workload.cc
                        recorded_calls.cc producers.cc recorded_transactions.cc writers.cc
                        processors.cc consumers.cc mover.cc members.cc consumer_members.cc operator.cc share_workers.cc
                        delayed_records.cc final_state.cc compare_replicas.cc)
target_include_directories(simulate PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(simulate PRIVATE moldau_checker moldau_server moldau_client)

moldau_precompile(simulate ${moldau_optimised_program})
