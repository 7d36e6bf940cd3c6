// The description of a service instance.
#ifndef GOCORE_ETCD_REGISTRY_DESCRIPTOR_HPP
#define GOCORE_ETCD_REGISTRY_DESCRIPTOR_HPP

#include "../error.hpp"

#include <map>
#include <vector>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// Further information for clients of an instance, such as its version or zone.
using Metadata = std::map<std::string, std::string>;

/// One instance of a service. A plain value that belongs to no client.
struct Descriptor {
    /// The name of the service, which may contain slashes, and the id of the instance within it, which must not.
    std::string name = {}, id = {};
    /// Where the instance can be reached, usually "host:port". The library does not interpret it.
    std::string address = {};
    Metadata metadata = {};
};

/// Whether name, id, address and metadata are the same.
inline bool operator==(const Descriptor &a, const Descriptor &b)
{
    return a.name == b.name && a.id == b.id && a.address == b.address && a.metadata == b.metadata;
}
/// Whether name, id, address or metadata differ.
inline bool operator!=(const Descriptor &a, const Descriptor &b) { return !(a == b); }

namespace detail {

/// Copies an instance of the C interface.
inline Descriptor descriptor_of(const gocore_etcd_instance *instance)
{
    size_t len = 0;
    const auto copy = [&](const char *text) { return std::string(text == nullptr ? "" : text, len); };
    Descriptor found;
    found.name = copy(gocore_etcd_instance_name(instance, &len));
    found.id = copy(gocore_etcd_instance_id(instance, &len));
    found.address = copy(gocore_etcd_instance_address(instance, &len));
    for (size_t n = 0; n < gocore_etcd_instance_metadata_len(instance); ++n) {
        std::string key = copy(gocore_etcd_instance_metadata_key(instance, n, &len));
        found.metadata.emplace(std::move(key), copy(gocore_etcd_instance_metadata_value(instance, n, &len)));
    }
    return found;
}

/// Metadata as a C array. It borrows the strings, and sets `error` if one of them contains NUL.
class CMetadata {
public:
    CMetadata(const Metadata &metadata, Error &error) : c_value_(metadata.size())
    {
        const char *message = "invalid argument: metadata: must not contain NUL";
        for (const auto &[key, value] : metadata)
            c_value_.add({c_string(key, message, error), c_string(value, message, error)});
    }
    /// Not NULL even if there are no entries, because in an update NULL means no change.
    const gocore_etcd_metadata *data() const noexcept { return size() == 0 ? &placeholder_ : c_value_.data(); }
    size_t size() const noexcept { return c_value_.size(); }

private:
    CArray<gocore_etcd_metadata> c_value_;
    gocore_etcd_metadata placeholder_ = {nullptr, nullptr};
};

/// A Descriptor as a C struct. It borrows the strings, and sets `error` if one of them contains NUL.
class CDescriptor {
public:
    CDescriptor(const Descriptor &descriptor, Error &error) : metadata_(descriptor.metadata, error)
    {
        c_value_.name = c_string(descriptor.name, "invalid argument: name: must not contain NUL", error);
        c_value_.id = c_string(descriptor.id, "invalid argument: id: must not contain NUL", error);
        c_value_.address = c_string(descriptor.address, "invalid argument: address: must not contain NUL", error);
        c_value_.metadata = metadata_.data();
        c_value_.metadata_len = metadata_.size();
    }
    CDescriptor(const CDescriptor &) = delete;
    CDescriptor &operator=(const CDescriptor &) = delete;
    const gocore_etcd_descriptor *get() const noexcept { return &c_value_; }

private:
    CMetadata metadata_;
    gocore_etcd_descriptor c_value_ = GOCORE_ETCD_DESCRIPTOR_INIT;
};

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_REGISTRY_DESCRIPTOR_HPP
