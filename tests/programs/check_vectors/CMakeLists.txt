# check_vectors DIR: compares Moldau with the golden vectors in DIR. `./dev vectors DIR` runs it.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
add_executable(check_vectors ${sources})
target_include_directories(check_vectors PRIVATE ${CMAKE_SOURCE_DIR}/tests/programs)
target_link_libraries(check_vectors PRIVATE moldau_options moldau_protocol_json moldau_client moldau_groups moldau_metadata
                                            moldau_storage
                                            Boost::json OpenSSL::Crypto)
target_compile_definitions(check_vectors PRIVATE
  MOLDAU_LEFT_OUT_LIST="${CMAKE_CURRENT_SOURCE_DIR}/left_out.list")
set_source_files_properties(logs.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
moldau_precompile(check_vectors ${moldau_optimised_program})
