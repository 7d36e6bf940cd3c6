// The results of discovery.
#ifndef GOCORE_ETCD_DISCOVERY_SERVICE_LISTING_HPP
#define GOCORE_ETCD_DISCOVERY_SERVICE_LISTING_HPP

#include "../registry/descriptor.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// A key below a service's prefix whose value is not a valid instance.
struct Problem {
    std::string key = {};
    /// Why it cannot be read: MALFORMED.
    Error error = {};
};

/// The instances of a service at one revision.
struct Instances {
    /// Sorted by id.
    std::vector<Descriptor> instances = {};
    int64_t revision = 0;
    std::vector<Problem> problems = {};
};

namespace detail {

/// Copies the instances of a listing, into the memory of those that `target` has.
inline void overwrite(std::vector<Descriptor> &target, const gocore_etcd_instance_listing *listing)
{
    const size_t count = gocore_etcd_instance_listing_len(listing);
    if (target.size() != count) {
        // `resize` would make every program take longer to compile.
        std::vector<Descriptor> resized(count);
        for (size_t n = 0; n < count && n < target.size(); ++n)
            resized[n] = std::move(target[n]);
        target.swap(resized);
    }
    for (size_t n = 0; n < count; ++n)
        overwrite(target[n], gocore_etcd_instance_listing_instance(listing, n));
}

/// Copies of results of the C interface.
inline std::vector<Descriptor> descriptors_of(const gocore_etcd_instance_listing *listing)
{
    std::vector<Descriptor> found;
    overwrite(found, listing);
    return found;
}

template <typename = void> Instances copy_of(const gocore_etcd_instance_listing *listing)
{
    Instances found{descriptors_of(listing), gocore_etcd_instance_listing_revision(listing)};
    for (size_t n = 0; n < gocore_etcd_instance_listing_problems_len(listing); ++n) {
        size_t len = 0;
        const char *key = gocore_etcd_instance_listing_problem_key(listing, n, &len);
        const gocore_etcd_error *problem = gocore_etcd_instance_listing_problem(listing, n);
        found.problems.push_back({std::string(key, len), Error(gocore_etcd_error_clone(problem))});
    }
    return found;
}

template <typename = void> std::vector<std::string> copy_of(const gocore_etcd_service_listing *listing)
{
    std::vector<std::string> names;
    names.reserve(gocore_etcd_service_listing_len(listing));
    for (size_t n = 0; n < gocore_etcd_service_listing_len(listing); ++n) {
        size_t len = 0;
        const char *name = gocore_etcd_service_listing_name(listing, n, &len);
        names.emplace_back(name, len);
    }
    return names;
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_DISCOVERY_SERVICE_LISTING_HPP
