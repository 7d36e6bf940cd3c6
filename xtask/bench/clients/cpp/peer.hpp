// What the programs for etcd-cpp-apiv3 share.
#pragma once

#include <etcd/KeepAlive.hpp>
#include <etcd/SyncClient.hpp>
#include <etcd/Watcher.hpp>

#include <stdexcept>

/// Throws the error of a response. It does not copy the response, which would count as the library's time.
inline const etcd::Response &checked(const etcd::Response &response)
{
    if (!response.is_ok())
        throw std::runtime_error(response.error_message());
    return response;
}
