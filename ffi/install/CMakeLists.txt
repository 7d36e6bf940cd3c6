# For FetchContent and add_subdirectory: the same targets as from find_package, for the whole project.
#
#   include(FetchContent)
#   FetchContent_Declare(gocore_etcd URL <this archive>)
#   FetchContent_MakeAvailable(gocore_etcd)
#   target_link_libraries(program PRIVATE gocore_etcd::gocore_etcd)         or gocore_etcd::static
if(TARGET gocore_etcd::gocore_etcd)
  message(STATUS "gocore_etcd: using the library that the project already has")
  return()
endif()
include("${CMAKE_CURRENT_LIST_DIR}/lib/cmake/gocore_etcd/gocore_etcd-config.cmake")
