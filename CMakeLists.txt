# Builds the C library from its sources, for FetchContent and add_subdirectory. The targets are those of an archive:
#
#   include(FetchContent)
#   FetchContent_Declare(gocore_etcd GIT_REPOSITORY <this repository> GIT_TAG <a release>)
#   FetchContent_MakeAvailable(gocore_etcd)
#   target_link_libraries(program PRIVATE gocore_etcd::gocore_etcd)         or gocore_etcd::static
#
# At build time, `cargo xtask install` installs the library into CMake's build folder.
# docs/reference/c-building.md has more.
cmake_minimum_required(VERSION 3.16...3.31)

if(TARGET gocore_etcd::gocore_etcd)
  message(STATUS "gocore_etcd: using the library that the project already has")
  return()
endif()

set(manifest "${CMAKE_CURRENT_LIST_DIR}/Cargo.toml")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${manifest}")
file(STRINGS "${manifest}" version REGEX "^version = ")
string(REGEX REPLACE ".*\"(.*)\"" "\\1" version "${version}")
string(REGEX MATCH "^[0-9]+\\.[0-9]+" abi_version "${version}")
file(STRINGS "${manifest}" oldest_rust REGEX "^rust-version = ")
string(REGEX MATCH "[0-9.]+" oldest_rust "${oldest_rust}")

project(gocore_etcd LANGUAGES NONE)
set(GOCORE_ETCD_PROFILE release CACHE STRING
  "cargo's profile for gocore_etcd: release, dist for a smaller and faster library, or dev for a quicker build")

set(advice "the archive of a release, which needs no Rust: FetchContent_Declare(gocore_etcd URL <the archive>)")
# CMake sets CMAKE_CROSSCOMPILING whenever a toolchain file names a system, also if that is the host's own.
if(CMAKE_CROSSCOMPILING)
  # The toolchain may name its processor, or only have a compiler for it.
  set(processors ${CMAKE_HOST_SYSTEM_PROCESSOR} ${CMAKE_SYSTEM_PROCESSOR})
  foreach(language C CXX)
    set(triple "${CMAKE_${language}_COMPILER_TARGET}")
    if(NOT triple AND CMAKE_${language}_COMPILER)
      execute_process(COMMAND ${CMAKE_${language}_COMPILER} -dumpmachine OUTPUT_VARIABLE triple ERROR_QUIET)
    endif()
    if(triple MATCHES "^([^-]+)-")
      list(APPEND processors "${CMAKE_MATCH_1}")
    endif()
  endforeach()
  string(TOLOWER "${processors}" processors)
  string(REPLACE amd64 x86_64 processors "${processors}")
  string(REPLACE arm64 aarch64 processors "${processors}")
  list(REMOVE_DUPLICATES processors)
  list(LENGTH processors processor_count)
  # A sysroot has the C library of another system, which cargo would not link with.
  if(NOT CMAKE_SYSTEM_NAME STREQUAL CMAKE_HOST_SYSTEM_NAME OR processor_count GREATER 1 OR CMAKE_SYSROOT)
    message(FATAL_ERROR "gocore_etcd builds only for this machine. To cross-compile, use ${advice}")
  endif()
endif()
find_program(GOCORE_ETCD_CARGO cargo)
execute_process(COMMAND "${GOCORE_ETCD_CARGO}" --version OUTPUT_VARIABLE cargo_version ERROR_QUIET
  WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
if(NOT cargo_version MATCHES "^cargo ([0-9.]+)" OR CMAKE_MATCH_1 VERSION_LESS oldest_rust)
  # The next run searches again.
  unset(GOCORE_ETCD_CARGO CACHE)
  message(FATAL_ERROR "gocore_etcd needs cargo ${oldest_rust} or newer on the PATH. Without it, use ${advice}")
endif()

set(prefix "${PROJECT_BINARY_DIR}/prefix")
set(static "${prefix}/lib/libgocore_etcd.a")
if(APPLE)
  set(shared "${prefix}/lib/libgocore_etcd.${version}.dylib")
  set(soname libgocore_etcd.${abi_version}.dylib)
  # CMake gives a program an rpath only if it knows that the library's name needs one.
  set(loaded_name "@rpath/${soname}")
else()
  set(shared "${prefix}/lib/libgocore_etcd.so.${version}")
  set(soname libgocore_etcd.so.${abi_version})
  set(loaded_name "${soname}")
endif()

file(GLOB_RECURSE sources CONFIGURE_DEPENDS core/* ffi/* include/* xtask/src/* xtask/release/src/*)
add_custom_command(
  OUTPUT "${shared}" "${prefix}/lib/${soname}" "${static}"
  COMMAND "${CMAKE_COMMAND}" -E env "CARGO_TARGET_DIR=${PROJECT_BINARY_DIR}/target"
    "${GOCORE_ETCD_CARGO}" run --locked --package xtask -- install --prefix "${prefix}"
    --profile "${GOCORE_ETCD_PROFILE}" --library-only
  DEPENDS ${sources} "${manifest}" Cargo.lock core/Cargo.toml
  WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}"
  COMMENT "Building gocore_etcd with cargo"
  USES_TERMINAL VERBATIM)
add_custom_target(gocore_etcd_build ALL DEPENDS "${shared}" "${static}")

add_library(gocore_etcd::gocore_etcd SHARED IMPORTED GLOBAL)
set_target_properties(gocore_etcd::gocore_etcd PROPERTIES
  IMPORTED_LOCATION "${shared}"
  IMPORTED_SONAME "${loaded_name}")
add_library(gocore_etcd::static STATIC IMPORTED GLOBAL)
set_target_properties(gocore_etcd::static PROPERTIES
  IMPORTED_LOCATION "${static}"
  INTERFACE_LINK_LIBRARIES "util;rt;pthread;m;dl;c")
foreach(target gocore_etcd::gocore_etcd gocore_etcd::static)
  target_include_directories(${target} INTERFACE "${PROJECT_SOURCE_DIR}/include")
  add_dependencies(${target} gocore_etcd_build)
endforeach()

# A project that includes this one decides itself what it installs.
if(PROJECT_SOURCE_DIR STREQUAL CMAKE_SOURCE_DIR)
  install(DIRECTORY "${prefix}/" DESTINATION . USE_SOURCE_PERMISSIONS)
endif()
