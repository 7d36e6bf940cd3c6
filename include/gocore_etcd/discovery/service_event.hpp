// The events of a watch on a service.
#ifndef GOCORE_ETCD_DISCOVERY_SERVICE_EVENT_HPP
#define GOCORE_ETCD_DISCOVERY_SERVICE_EVENT_HPP

#include "../registry/descriptor.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// What an event of a service reports.
enum class ServiceEventKind : int32_t {
    /// The instance was registered, or exists since before the watch started.
    added = GOCORE_ETCD_SERVICE_ADDED,
    /// Its address or metadata have changed.
    modified = GOCORE_ETCD_SERVICE_MODIFIED,
    /// The instance was deregistered or has expired, or the value at its key cannot be read any more.
    removed = GOCORE_ETCD_SERVICE_REMOVED,
    /// etcd denies access to the service, and the watch tries again. Or, with COMPACTED, a lossless watch has ended.
    problem = GOCORE_ETCD_SERVICE_PROBLEM,
};

/// One event of a service. A plain value that belongs to no client.
struct ServiceEvent {
    ServiceEventKind kind;
    /// The instance. After a removal, its last known state.
    Descriptor info;
    /// The instance before a modification.
    std::optional<Descriptor> previous;
    /// The revision of the change. For a removal that was missed, the revision at which it was noticed.
    int64_t revision;
    /// The error, for ServiceEventKind::problem.
    Error problem;

    /// Copies an event of the C interface.
    explicit ServiceEvent(const gocore_etcd_service_event *event)
        : kind(static_cast<ServiceEventKind>(gocore_etcd_service_event_kind(event))),
          info(detail::descriptor_of(gocore_etcd_service_event_instance(event))),
          revision(gocore_etcd_service_event_revision(event)),
          problem(gocore_etcd_error_clone(gocore_etcd_service_event_problem(event)))
    {
        if (const gocore_etcd_instance *before = gocore_etcd_service_event_previous(event))
            previous = detail::descriptor_of(before);
    }
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_DISCOVERY_SERVICE_EVENT_HPP
