# check_vectors DIR: compares Moldau with the golden vectors in DIR. `./dev vectors DIR` runs it.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
moldau_test_program(check_vectors cold_test ${sources})
add_dependencies(check_vectors vectors)
target_include_directories(check_vectors PRIVATE ${CMAKE_SOURCE_DIR}/tests/programs)
target_link_libraries(check_vectors PRIVATE moldau_protocol_json moldau_client moldau_groups moldau_metadata moldau_storage
                                            Boost::json OpenSSL::Crypto)
target_compile_definitions(check_vectors PRIVATE MOLDAU_SKIP_LIST="${CMAKE_CURRENT_SOURCE_DIR}/skipped.list")
