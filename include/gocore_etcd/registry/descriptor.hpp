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

/// A string of an instance of the C interface. `get` is its getter, and `index` that of a metadata entry.
template <auto get, typename... Index> std::string_view text_of(const gocore_etcd_instance *instance, Index... index)
{
    size_t len = 0;
    const char *text = get(instance, index..., &len);
    return {text == nullptr ? "" : text, len};
}

/// Copies an instance of the C interface.
inline Descriptor descriptor_of(const gocore_etcd_instance *instance)
{
    Descriptor found{std::string(text_of<gocore_etcd_instance_name>(instance)),
                     std::string(text_of<gocore_etcd_instance_id>(instance)),
                     std::string(text_of<gocore_etcd_instance_address>(instance))};
    for (size_t n = 0, count = gocore_etcd_instance_metadata_len(instance); n < count; ++n)
        found.metadata.emplace_hint(found.metadata.end(), text_of<gocore_etcd_instance_metadata_key>(instance, n),
                                    text_of<gocore_etcd_instance_metadata_value>(instance, n));
    return found;
}

/// As descriptor_of, into the memory of another instance. Those of one service mostly have the same metadata keys, so
/// this seldom allocates.
inline void overwrite(Descriptor &target, const gocore_etcd_instance *instance)
{
    const auto set = [](std::string &old, std::string_view text) {
        if (old != text)
            old = text;
    };
    set(target.name, text_of<gocore_etcd_instance_name>(instance));
    set(target.id, text_of<gocore_etcd_instance_id>(instance));
    set(target.address, text_of<gocore_etcd_instance_address>(instance));
    // Both are sorted by the bytes of their keys.
    Metadata &metadata = target.metadata;
    auto old = metadata.begin();
    for (size_t n = 0, count = gocore_etcd_instance_metadata_len(instance); n < count; ++n) {
        const std::string_view key = text_of<gocore_etcd_instance_metadata_key>(instance, n);
        const std::string_view value = text_of<gocore_etcd_instance_metadata_value>(instance, n);
        int order = 1;
        while (old != metadata.end() && (order = old->first.compare(key)) < 0)
            old = metadata.erase(old);
        if (order == 0)
            set((old++)->second, value);
        else
            metadata.emplace_hint(old, key, value);
    }
    metadata.erase(old, metadata.end());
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
