# Every build but `debug` compiles several sources as one (CMAKE_UNITY_BUILD in CMakePresets.json), because most of a
# compiler's time goes to headers and to templates that every source instantiates anew. Sources whose local names clash
# with a neighbor's stay alone. When an error names a definition from a file unity_*.cxx, rename one of the two, or add
# its source here.
set(moldau_compiled_alone
  admin/http_server_test.cc
  broker/fetch_read.cc broker/fetch_session.cc
  broker/handlers/create_partitions.cc broker/handlers/create_topics.cc broker/handlers/delete_topics.cc
  broker/handlers/describe_producers.cc broker/handlers/list_offsets.cc broker/handlers/offset_commit.cc broker/handlers/produce.cc
  cli/quota.cc cli/quota_entity.cc
  controller/partition_change.cc
  metadata/config/config_checks.cc metadata/config/describe_configs.cc metadata/image_test.cc metadata/metadata_response.cc metadata/random_log_test.cc
  protocol/codec_zstd.cc protocol/legacy_batch.cc
  raft/voters.cc
  broker/partial_access_test.cc server/registration_test.cc
  storage/compaction/batch_filter.cc)
list(TRANSFORM moldau_compiled_alone PREPEND ${CMAKE_SOURCE_DIR}/src/)

# Sources of `target` are joined up to this size: larger units save little more time and leave a core idle at the end.
set(moldau_unit_bytes 45000)
set(moldau_generated_source_bytes 15000)  # of a source that is not generated yet

# moldau_join(TARGET SOURCES...): compiles the sources of a target in units of about the same size. Sources with planted
# faults have units of their own, so that mutants.cmake can replace those.
function(moldau_join target)
  if(NOT CMAKE_UNITY_BUILD)
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  set(plain_bytes 0)
  set(mutants_bytes 0)
  list(REMOVE_ITEM ARGN ${moldau_compiled_alone})  # a source without a group is compiled alone
  foreach(source ${ARGN})
    set(kind plain)
    set(bytes ${moldau_generated_source_bytes})
    if(EXISTS ${source})
      file(SIZE ${source} bytes)
      file(STRINGS ${source} mutants REGEX MOLDAU_MUTANT LIMIT_COUNT 1)
      if(mutants)
        set(kind mutants)
      endif()
    endif()
    math(EXPR unit "${${kind}_bytes} / ${moldau_unit_bytes}")
    math(EXPR ${kind}_bytes "${${kind}_bytes} + ${bytes}")
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${kind}_${unit})
  endforeach()
endfunction()
