# The baseline broker and the load generator for bench/run. They depend only on the protocol and the real runtime.
add_executable(moldau_floor EXCLUDE_FROM_ALL floor.cc)
target_link_libraries(moldau_floor PRIVATE moldau_protocol moldau_runtime)
add_executable(moldau_load EXCLUDE_FROM_ALL load.cc)
target_link_libraries(moldau_load PRIVATE moldau_protocol moldau_runtime)
# The load generator for bench/coordinators.
add_executable(moldau_coordinator_load EXCLUDE_FROM_ALL coordinator_load.cc)
target_link_libraries(moldau_coordinator_load PRIVATE moldau_protocol moldau_runtime)
# The load generator for bench/queues/run.
add_executable(moldau_share_load EXCLUDE_FROM_ALL queues/share_load.cc)
target_link_libraries(moldau_share_load PRIVATE moldau_protocol moldau_runtime)
# The raw disk baseline for bench/durable.
add_executable(moldau_disk_floor EXCLUDE_FROM_ALL disk_floor.cc)
target_link_libraries(moldau_disk_floor PRIVATE moldau_base)
# Measures how large compressed batches affect other partitions on the same shard. Run manually.
add_executable(moldau_neighbors EXCLUDE_FROM_ALL neighbors.cc)
target_link_libraries(moldau_neighbors PRIVATE moldau_storage)
# Creates and compacts one log, for bench/cleaning/run.
add_executable(moldau_cleaning EXCLUDE_FROM_ALL cleaning/cleaning.cc)
target_link_libraries(moldau_cleaning PRIVATE moldau_storage)
# Measures batch validation, for bench/codecs/run.
add_executable(moldau_validation EXCLUDE_FROM_ALL codecs/validation.cc)
target_link_libraries(moldau_validation PRIVATE moldau_protocol)
# Simulates clusters of up to 50 brokers. Run manually.
add_executable(moldau_brokers EXCLUDE_FROM_ALL brokers.cc)
target_link_libraries(moldau_brokers PRIVATE moldau_server moldau_client moldau_simulated GTest::gtest)
moldau_link_hot_first(moldau_brokers simulated)

add_custom_target(benchmarks)
add_dependencies(benchmarks moldau_floor moldau_load moldau_coordinator_load moldau_share_load moldau_disk_floor moldau_neighbors
                 moldau_cleaning moldau_validation moldau_brokers)
