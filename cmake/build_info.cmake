# Writes OUTPUT, the definitions for cli/build_info.h. Runs as a script in every build, and touches the file only if it
# changes. KIND is the kind of build.
get_filename_component(root ${CMAKE_CURRENT_LIST_DIR} DIRECTORY)
set(commit "$Format:%H$")  # git archive fills this in (.gitattributes)
# The instrumented program does without the commit: a new one would renew its profile, and so recompile the package build.
if(EXISTS ${root}/.git AND NOT KIND STREQUAL instrumented)
  execute_process(COMMAND git -C ${root} rev-parse HEAD OUTPUT_VARIABLE commit ERROR_QUIET)
  execute_process(COMMAND git -C ${root} --no-optional-locks status --porcelain -- src schema cmake tools CMakeLists.txt CMakePresets.json
                          packaging/static_libraries
                  OUTPUT_VARIABLE changes ERROR_QUIET)
endif()
string(SUBSTRING "${commit}" 0 8 commit)
if(NOT commit MATCHES "^[0-9a-f]+$")
  set(commit unknown)
elseif(changes)
  string(APPEND commit -modified)
endif()
file(CONFIGURE OUTPUT ${OUTPUT} CONTENT [[
namespace moldau::cli {
extern const char* const build_commit = "@commit@";
extern const char* const build_kind = "@KIND@";
}
]])
