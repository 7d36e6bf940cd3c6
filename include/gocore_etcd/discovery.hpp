// Service discovery: finds the registered instances of services, once, by watching, or as a live list.
#ifndef GOCORE_ETCD_DISCOVERY_HPP
#define GOCORE_ETCD_DISCOVERY_HPP

#include "discovery/service_event.hpp"
#include "discovery/service_view.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

namespace detail {

/// The name of a service as a string for C.
inline const char *c_service_name(const std::string &name, Error &error) noexcept
{
    return c_string(name, "invalid argument: name: must not contain NUL", error);
}

} // namespace detail

/// The functions of Client for discovery.
template <typename Client> class WithDiscovery {
public:
    /// Returns the current instances of a service. None if it has no instances, and on an error. See
    /// gocore_etcd_discovery_discover.
    Instances discover(const std::string &name, Timeout timeout, Error &error) const noexcept
    {
        const char *text = detail::c_service_name(name, error);
        if (text == nullptr)
            return {};
        return detail::catch_oom(error, [&] {
            gocore_etcd_instance_listing *listing = nullptr;
            gocore_etcd_discovery_discover(client(), text, timeout.for_request(), &listing, detail::ErrorOut(error));
            const detail::Handle<gocore_etcd_instance_listing, gocore_etcd_instance_listing_free> held(listing);
            return detail::copy_of(listing);
        });
    }
    /// As discover, without blocking. `handler(Instances, Error)` runs exactly once with the result, possibly before
    /// this returns. False on an error; then the handler never runs.
    template <typename Handler>
    bool discover_async(const std::string &name, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        const char *text = detail::c_service_name(name, error);
        const auto start = [&](auto... callback) {
            return gocore_etcd_discovery_discover_async(client(), text, timeout.for_request(), callback...,
                                                        detail::ErrorOut(error));
        };
        return text != nullptr &&
               detail::call_async_copying_result<Instances, gocore_etcd_instance_listing,
                                                 gocore_etcd_instance_listing_free, detail::copy_of>(
                   std::forward<Handler>(handler), error, start);
    }
    /// Returns the names of all services, sorted. See gocore_etcd_discovery_services.
    std::vector<std::string> services(Timeout timeout, Error &error) const noexcept
    {
        return detail::catch_oom(error, [&] {
            gocore_etcd_service_listing *listing = nullptr;
            gocore_etcd_discovery_services(client(), timeout.for_request(), &listing, detail::ErrorOut(error));
            const detail::Handle<gocore_etcd_service_listing, gocore_etcd_service_listing_free> held(listing);
            return detail::copy_of(listing);
        });
    }
    /// As services, without blocking; see discover_async. The handler is `handler(std::vector<std::string>, Error)`.
    template <typename Handler> bool services_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        const auto start = [&](auto... callback) {
            return gocore_etcd_discovery_services_async(client(), timeout.for_request(), callback...,
                                                        detail::ErrorOut(error));
        };
        return detail::call_async_copying_result<std::vector<std::string>, gocore_etcd_service_listing,
                                 gocore_etcd_service_listing_free, detail::copy_of>(std::forward<Handler>(handler),
                                                                                    error, start);
    }
    /// Watches a service: `handler(const ServiceEvent &)` receives an event for each current instance, and then every
    /// change, in order. After some restores of etcd, it can miss changes without a sign. Empty on an error. See
    /// gocore_etcd_discovery_watch.
    template <typename Handler>
    Subscription watch_service(const std::string &name, Handler &&handler, Error &error) const noexcept
    {
        return watch_service_with(gocore_etcd_discovery_watch, name, std::forward<Handler>(handler), error);
    }
    /// As watch_service, but the handler gets every event however slow it is. It can end with a problem whose status is
    /// COMPACTED. See gocore_etcd_discovery_watch_lossless.
    template <typename Handler>
    Subscription watch_service_lossless(const std::string &name, Handler &&handler, Error &error) const noexcept
    {
        return watch_service_with(gocore_etcd_discovery_watch_lossless, name, std::forward<Handler>(handler), error);
    }
    /// Creates a live list of the instances of a service. Create it once, and keep it. Empty on an error. See
    /// gocore_etcd_discovery_view.
    [[nodiscard]] std::optional<ServiceView> service_view(const std::string &name, Error &error) const noexcept
    {
        const char *text = detail::c_service_name(name, error);
        if (text == nullptr)
            return {};
        gocore_etcd_service_view *view = nullptr;
        gocore_etcd_discovery_view(client(), text, &view, detail::ErrorOut(error));
        return detail::adopt<ServiceView>(view);
    }
    /// As above, with options.
    [[nodiscard]] std::optional<ServiceView> service_view(const std::string &name, const ViewOptions &options,
                                                          Error &error) const noexcept
    {
        gocore_etcd_view_options c_options = GOCORE_ETCD_VIEW_OPTIONS_INIT;
        // How long the view keeps the last instances after etcd lists none any more.
        c_options.keep_last_ms = detail::capped(options.keep_last);
        const char *text = detail::c_service_name(name, error);
        if (text == nullptr)
            return {};
        gocore_etcd_service_view *view = nullptr;
        gocore_etcd_discovery_view_with(client(), text, &c_options, &view, detail::ErrorOut(error));
        return detail::adopt<ServiceView>(view);
    }

    // The same calls with default arguments.
    Instances discover(const std::string &name, Error &error) const noexcept { return discover(name, {}, error); }
    std::vector<std::string> services(Error &error) const noexcept { return services({}, error); }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    Instances discover(const std::string &name, Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return discover(name, timeout, error); });
    }
    template <typename Handler> void discover_async(const std::string &name, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return discover_async(name, timeout, std::forward<Handler>(handler), error); });
    }
    std::vector<std::string> services(Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return services(timeout, error); });
    }
    template <typename Handler> void services_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) { return services_async(timeout, std::forward<Handler>(handler), error); });
    }
    template <typename Handler> Subscription watch_service(const std::string &name, Handler &&handler) const
    {
        return detail::or_throw(
            [&](Error &error) { return watch_service(name, std::forward<Handler>(handler), error); });
    }
    template <typename Handler> Subscription watch_service_lossless(const std::string &name, Handler &&handler) const
    {
        return detail::or_throw(
            [&](Error &error) { return watch_service_lossless(name, std::forward<Handler>(handler), error); });
    }
    ServiceView service_view(const std::string &name, const ViewOptions &options = {}) const
    {
        return *detail::or_throw([&](Error &error) { return service_view(name, options, error); });
    }
#endif

private:
    gocore_etcd_client *client() const noexcept { return static_cast<const Client *>(this)->get(); }

    template <typename Start, typename Handler>
    Subscription watch_service_with(Start start, const std::string &name, Handler &&handler, Error &error) const noexcept
    {
        using Data = detail::UserData<Handler>;
        const char *text = detail::c_service_name(name, error);
        if (text == nullptr)
            return {};
        const gocore_etcd_service_callback callback = [](void *data, const gocore_etcd_service_event *event) {
            detail::run_handler([&] { Data::of(data)(ServiceEvent(event)); });
        };
        return detail::subscribe(std::forward<Handler>(handler), error,
                                 [&](auto... args) { start(client(), text, callback, args..., detail::ErrorOut(error)); });
    }
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_DISCOVERY_HPP
