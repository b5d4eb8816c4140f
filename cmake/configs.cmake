# The config keys: schema/configs -> generated/metadata/config/generated_{tables,types}.h, for the metadata module.
file(GLOB configs_schema CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/schema/configs/*)
set(configs_generated)
foreach(kind tables types)
  set(header ${CMAKE_BINARY_DIR}/generated/metadata/config/generated_${kind}.h)
  add_custom_command(
    OUTPUT ${header}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tools/generate_configs.py ${kind} ${CMAKE_SOURCE_DIR}/schema/configs ${header}
    DEPENDS ${configs_schema} ${CMAKE_SOURCE_DIR}/tools/generate_configs.py
    VERBATIM)
  list(APPEND configs_generated ${header})
endforeach()
