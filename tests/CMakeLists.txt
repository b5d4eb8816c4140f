foreach(folder programs/check_vectors programs/moldau_node)
  add_subdirectory(${folder})
endforeach()
