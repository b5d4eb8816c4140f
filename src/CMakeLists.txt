# One library a folder, in the order of the layers: a folder links only what stands above it in this list.
# tools/layers holds the same order for #include lines, and the check reads that.
moldau_module(base LIBRARIES fmt::fmt spdlog::spdlog moldau_isal)
moldau_generated_messages()
moldau_module(protocol LIBRARIES moldau_base ZLIB::ZLIB moldau_zstd moldau_lz4 moldau_snappy moldau_xxhash
                       TEST_LIBRARIES moldau_protocol_json
                       SOURCES ${moldau_message_sources} EXCLUDE "/protocol/json/")
moldau_protocol_json()
moldau_module(runtime LIBRARIES moldau_base Threads::Threads EXCLUDE "/runtime/simulated/")
# The simulated runtime, which only test programs link.
file(GLOB simulated CONFIGURE_DEPENDS runtime/simulated/*.cc)
list(FILTER simulated EXCLUDE REGEX "_test\\.cc$")
moldau_library(simulated moldau_runtime "${simulated}")
moldau_module(security/sasl LIBRARIES moldau_base moldau_re2 OpenSSL::Crypto Boost::json)
moldau_module(security/tls LIBRARIES moldau_runtime OpenSSL::SSL)
moldau_module(security/oauth LIBRARIES moldau_tls moldau_sasl Boost::url)
moldau_module(http LIBRARIES moldau_base Boost::headers Threads::Threads prometheus-cpp::core)
moldau_module(storage LONG_TESTS LIBRARIES moldau_protocol moldau_runtime Boost::json)
moldau_module(client LIBRARIES moldau_protocol moldau_oauth moldau_tls)
moldau_module(quorum/raft LIBRARIES moldau_protocol Boost::json)
include(configs)
moldau_module(metadata LIBRARIES moldau_protocol moldau_re2 SOURCES ${configs_generated})
moldau_module(security/quotas LIBRARIES moldau_metadata)
moldau_module(controller LIBRARIES moldau_quotas moldau_sasl)
moldau_module(replicas/replication LONG_TESTS LIBRARIES moldau_protocol)
moldau_module(groups LIBRARIES moldau_metadata moldau_re2 moldau_xxhash)
moldau_module(transactions LIBRARIES moldau_protocol)
moldau_module(share LIBRARIES moldau_protocol)
moldau_module(schedules/delivery LIBRARIES moldau_protocol)
include(access)
moldau_module(security LIBRARIES moldau_metadata moldau_sasl SOURCES ${access_generated})
moldau_module(telemetry LIBRARIES moldau_metadata)
# These folders' tests have a whole node around their code (server/node_for_test.h).
set(moldau_node_for_test moldau_server moldau_protocol_json)
moldau_module(quorum LIBRARIES moldau_storage moldau_client moldau_raft moldau_controller moldau_security
                     TEST_LIBRARIES ${moldau_node_for_test})
moldau_module(replicas LIBRARIES moldau_quorum moldau_replication TEST_LIBRARIES ${moldau_node_for_test})
moldau_module(coordinators LIBRARIES moldau_replicas moldau_groups moldau_transactions moldau_share
                           TEST_LIBRARIES ${moldau_node_for_test})
moldau_module(queues LIBRARIES moldau_coordinators moldau_delivery TEST_LIBRARIES ${moldau_node_for_test})
moldau_module(schedules LIBRARIES moldau_coordinators moldau_delivery TEST_LIBRARIES ${moldau_node_for_test})
moldau_module(broker LIBRARIES moldau_queues moldau_schedules moldau_telemetry moldau_re2 TEST_LIBRARIES ${moldau_node_for_test})
moldau_module(server LIBRARIES moldau_broker moldau_http TEST_LIBRARIES moldau_protocol_json)
foreach(module quorum replicas coordinators queues schedules broker server)
  moldau_link_hot_first(${module}_test simulated)
endforeach()
# Sanitizers see the doctor and the console inside a node (tests/programs/moldau_node), and not the other commands, which are many sources.
moldau_module(doctor NO_SANITIZED_TESTS LIBRARIES moldau_client moldau_groups moldau_re2)
include(page)
moldau_module(cli NO_SANITIZED_TESTS
                  LIBRARIES moldau_server moldau_client moldau_doctor moldau_record_json CLI11::CLI11
                            Boost::json moldau_page)

add_executable(moldau cli/main.cc)
moldau_link_hot_first(moldau cli)
target_link_libraries(moldau PRIVATE moldau_cli)
set_target_properties(moldau PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
