# Builds the examples in C and C++ with an installed library. In the repository's root:
#
#   cargo xtask install --profile dev --prefix "$PWD/target/c"
#   cmake -S examples -B target/examples -DCMAKE_PREFIX_PATH="$PWD/target/c"
#   cmake --build target/examples          or only one program: --target c_lock
#   target/examples/c/lock
cmake_minimum_required(VERSION 3.16...3.31)
project(gocore_etcd_examples LANGUAGES C CXX)

set(CMAKE_C_STANDARD 11)
set(CMAKE_CXX_STANDARD 17)

find_package(gocore_etcd REQUIRED)
find_package(Threads REQUIRED)
find_package(PkgConfig)

# example(c/lock.c) adds the target c_lock, which builds the program c/lock.
# A second argument names a package of pkg-config. Without that package, the example is left out.
function(example source)
  get_filename_component(language "${source}" DIRECTORY)
  get_filename_component(name "${source}" NAME_WE)
  set(target "${language}_${name}")
  set(libraries gocore_etcd::gocore_etcd Threads::Threads)
  if(ARGC GREATER 1)
    if(PKG_CONFIG_FOUND)
      pkg_check_modules(${ARGV1} QUIET IMPORTED_TARGET ${ARGV1})
    endif()
    if(NOT TARGET PkgConfig::${ARGV1})
      message(STATUS "Leaving out ${source}, because pkg-config has not found ${ARGV1}")
      return()
    endif()
    list(APPEND libraries PkgConfig::${ARGV1})
  endif()
  add_executable(${target} "${source}")
  target_link_libraries(${target} PRIVATE ${libraries})
  set_target_properties(${target} PROPERTIES OUTPUT_NAME "${name}" RUNTIME_OUTPUT_DIRECTORY "${language}")
endfunction()

example(c/callbacks.c)
example(c/config.c)
example(c/discovery.c)
example(c/election.c)
example(c/event_loop.c)
example(c/first.c)
example(c/job.c)
example(c/libuv_daemon.c libuv)
example(c/lock.c)
example(c/registry.c)
example(c/service.c)
example(c/watch.c)

example(cpp/config.cpp)
example(cpp/discovery.cpp)
example(cpp/election.cpp)
example(cpp/grpc_client.cpp grpc++)
example(cpp/grpc_server.cpp grpc++)
example(cpp/job.cpp)
example(cpp/lock.cpp)
example(cpp/registry.cpp)
example(cpp/watch.cpp)
