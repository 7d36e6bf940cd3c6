// What every C++ header needs: C++17, the C interface, the namespace and the ABI tags.
#ifndef GOCORE_ETCD_MACROS_HPP
#define GOCORE_ETCD_MACROS_HPP

#if __cplusplus < 201703L
#error "the C++ headers of gocore_etcd need C++17 (-std=c++17); gocore_etcd.h needs only C++11"
#else

#include "../gocore_etcd.h"

#if defined(__cpp_exceptions) || defined(__EXCEPTIONS)
#define GOCORE_ETCD_HAS_EXCEPTIONS 1
#define GOCORE_ETCD_BEGIN namespace gocore::etcd {
#define GOCORE_ETCD_END }
#else
#define GOCORE_ETCD_HAS_EXCEPTIONS 0
// A separate namespace: one program may contain object files with and without exceptions, and the linker keeps only one
// of several inline functions with the same name.
#define GOCORE_ETCD_BEGIN namespace gocore::etcd { inline namespace without_exceptions {
#define GOCORE_ETCD_END } }
#endif

// A program may contain object files that were compiled with the header of an earlier version. So a struct that has
// grown gets a new name for the linker, and so do inline functions in `detail` whose own classes or results have grown.
// Options grow at their end only. A struct with this tag cannot be declared before its header is included.
#define GOCORE_ETCD_ABI_TAG [[gnu::abi_tag("v5")]]
// For what has changed in `detail` since, so that the public structs keep their names.
#define GOCORE_ETCD_DETAIL_ABI_TAG [[gnu::abi_tag("v6")]]
// The name of GOCORE_ETCD_ABI_TAG in 0.2.0.
#define GOCORE_ETCD_CHANGED GOCORE_ETCD_ABI_TAG

#endif // C++17

#endif // GOCORE_ETCD_MACROS_HPP
