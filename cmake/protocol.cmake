# Generates the protocol messages from schema/ at build time.

# Sets moldau_message_sources, moldau_record_json_sources and moldau_message_json_sources. The generator does not
# rewrite unchanged files, so a schema change rebuilds only the sources that include the affected header.
function(moldau_generated_messages)
  set(schema ${CMAKE_SOURCE_DIR}/schema)
  set(out ${CMAKE_BINARY_DIR}/generated/protocol)
  file(GLOB schemas CONFIGURE_DEPENDS ${schema}/*/*.message)
  file(GLOB generator CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tools/protocol_generator/*.py)

  set(headers ${out}/api_key.h ${out}/error_code.h)
  foreach(message ${schemas})
    get_filename_component(stem ${message} NAME_WE)
    list(APPEND headers ${out}/messages/${stem}.h)
  endforeach()
  set(sources ${out}/api_table.cc ${out}/error_code.cc ${out}/messages/hot.cc ${out}/messages/cold.cc)
  set(record_json_sources ${out}/json/records.cc ${out}/json/record_types.cc)
  set(json_sources ${out}/json/message_types.cc)
  foreach(group RANGE 2)  # JSON_GROUP_COUNT
    list(APPEND json_sources ${out}/json/group_0${group}.cc)
  endforeach()

  add_custom_command(
    OUTPUT ${headers} ${sources} ${record_json_sources} ${json_sources}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tools/generate_protocol.py ${schema} ${out}
    DEPENDS ${schemas} ${generator} ${schema}/apis.table ${schema}/errors.table
            ${CMAKE_SOURCE_DIR}/tools/generate_protocol.py
    COMMENT "Generating the protocol messages"
    VERBATIM)
  add_custom_target(moldau_messages DEPENDS ${headers} ${sources} ${record_json_sources} ${json_sources})
  set(moldau_message_sources ${sources} PARENT_SCOPE)
  set(moldau_record_json_sources ${record_json_sources} PARENT_SCOPE)
  set(moldau_message_json_sources ${json_sources} PARENT_SCOPE)
endfunction()

# The JSON converters are separate libraries: moldau_record_json covers the records stored in logs, for `log dump`;
# moldau_protocol_json adds requests and responses, for tests only.
function(moldau_protocol_json)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/protocol/json/*.cc)
  list(FILTER sources EXCLUDE REGEX "_(test|fuzz|bench)\\.cc$")
  moldau_json_library(moldau_record_json moldau_protocol ${sources} ${moldau_record_json_sources})
  moldau_json_library(moldau_protocol_json moldau_record_json ${moldau_message_json_sources})
endfunction()

function(moldau_json_library name uses)
  add_library(${name} STATIC EXCLUDE_FROM_ALL ${ARGN})
  moldau_compile(${name} cold ${ARGN})
  target_link_libraries(${name} PUBLIC ${uses} Boost::json)
  add_dependencies(${name} moldau_messages)
endfunction()
