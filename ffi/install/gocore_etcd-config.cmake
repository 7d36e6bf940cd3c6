# find_package(gocore_etcd @VERSION@ REQUIRED)
# target_link_libraries(program PRIVATE gocore_etcd::gocore_etcd)         or gocore_etcd::static
#
# All paths are relative to this file, so the installation may be moved as a whole.
get_filename_component(_gocore_etcd_libraries "${CMAKE_CURRENT_LIST_DIR}/../.." ABSOLUTE)
get_filename_component(_gocore_etcd_headers "${_gocore_etcd_libraries}/@PREFIX@/include" ABSOLUTE)
if(NOT EXISTS "${_gocore_etcd_headers}/gocore_etcd.h")
  # CMake has found this file through a link, such as /lib to /usr/lib.
  get_filename_component(_gocore_etcd_libraries "${_gocore_etcd_libraries}" REALPATH)
  get_filename_component(_gocore_etcd_headers "${_gocore_etcd_libraries}/@PREFIX@/include" ABSOLUTE)
endif()

# The targets are global, as those of FetchContent are, which uses a library that was found in their place.
if(NOT TARGET gocore_etcd::gocore_etcd)
  add_library(gocore_etcd::gocore_etcd SHARED IMPORTED GLOBAL)
  set_target_properties(gocore_etcd::gocore_etcd PROPERTIES
    IMPORTED_LOCATION "${_gocore_etcd_libraries}/@SHARED@"
    IMPORTED_SONAME "@SONAME@"
    INTERFACE_INCLUDE_DIRECTORIES "${_gocore_etcd_headers}")

  add_library(gocore_etcd::static STATIC IMPORTED GLOBAL)
  set_target_properties(gocore_etcd::static PROPERTIES
    IMPORTED_LOCATION "${_gocore_etcd_libraries}/libgocore_etcd.a"
    INTERFACE_INCLUDE_DIRECTORIES "${_gocore_etcd_headers}"
    INTERFACE_LINK_LIBRARIES "@STATIC_LIBS@")
endif()

unset(_gocore_etcd_libraries)
unset(_gocore_etcd_headers)
