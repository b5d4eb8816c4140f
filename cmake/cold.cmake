# Cold sources are outside the path of local produce, fetch and offset commit requests. The dev build compiles them
# without optimization, which takes less than half the time. Packages optimize everything.
option(MOLDAU_OPTIMIZE_COLD "Optimize the cold sources too" ON)

# Regular expressions for paths below src/ or generated/, without `.cc`. A source is cold if it matches the first list and not the second.
set(moldau_cold_sources
  http/.* cli/.* client/.* console/.* tooling/.* controller/.* doctor/.* serde/.* security/oauth/.* "quorum/[^/]*" security/sasl/.* telemetry/.*
  "balancer/[^/]*" tiers/.* mirrors/.* metadata/config/.* protocol/messages/cold
  "objects/(credential_.*|directory_store|open_store|s3_.*|signature|time_formats)"
  "broker/handlers/(alter|create|delete|describe|list|unregister)_.*"
  "broker/handlers/(acls|client_quotas|client_telemetry|delegation_tokens|elect_leaders|elections|envelope|fetch_metadata_log)"
  "broker/handlers/(mirrors|offset_delete|raft_voters|controller_requests|share_groups|streams_groups)"
  "broker/handlers/(update_features|user_scram_credentials)" broker/validate_broker_configs
  groups/.*/describe_.* groups/streams/.* "groups/(delete_groups|group_migration|list_groups|offsets/offset_delete)"
  "server/[^/]*" server/startup/.* "server/network/(listener_security|node_listeners|node_security|node_sessions)")
set(moldau_hot_exceptions
  broker/handlers/list_offsets "tiers/catalog/(block_checker|plans|remote_log|remote_segment)" "groups/streams/streams_(assignor|group|reconciliation)"
  "client/(connection|fetched_records|partitioner|producer|record_stream)"
  "cli/consume/(consume|consume_partitions|record_output)" cli/produce/.* "tooling/(decoded_records|record_format)"
  "serde/(avro_reader|avro_writer|framing|json_text|logical_values|protobuf_(json|schema|wire|writer)|record_codec|schema_cache)")

# moldau_split_cold(SOURCES COLD): moves the cold sources from the list SOURCES to the list COLD.
function(moldau_split_cold sources_name cold_name)
  set(cold)
  if(NOT MOLDAU_OPTIMIZE_COLD)
    list(JOIN moldau_cold_sources "|" included)
    list(JOIN moldau_hot_exceptions "|" excluded)
    foreach(source ${${sources_name}})
      string(REPLACE ${CMAKE_SOURCE_DIR}/src/ "" name ${source})
      string(REPLACE ${CMAKE_BINARY_DIR}/generated/ "" name ${name})
      if(name MATCHES "^(${included})\\.cc$" AND NOT name MATCHES "^(${excluded})\\.cc$")
        list(APPEND cold ${source})
        list(REMOVE_ITEM ${sources_name} ${source})
      endif()
    endforeach()
  endif()
  set(${sources_name} ${${sources_name}} PARENT_SCOPE)
  set(${cold_name} ${cold} PARENT_SCOPE)
endfunction()

# moldau_link_hot_first(PROGRAM MODULES...): links the hot objects of the node's modules and of MODULES first. The
# linker keeps the first definition of each inline function and template, so hot code could otherwise call an
# unoptimized copy from a cold source. This takes the modules declared so far, so PROGRAM must use them all.
function(moldau_link_hot_first program)
  if(NOT CMAKE_BUILD_TYPE MATCHES "Rel" OR NOT TARGET ${program})
    return()
  endif()
  foreach(module base protocol runtime tls storage client raft metadata quotas replication groups transactions share_state partition delivery
                 planner security replicas coordinators share schedules catalog broker server ${ARGN})
    if(TARGET moldau_${module}_hot)
      target_sources(${program} PRIVATE $<TARGET_OBJECTS:moldau_${module}_hot>)
    endif()
  endforeach()
endfunction()
