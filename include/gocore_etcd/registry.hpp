// Service registration: keeps an instance in etcd while its process lives, and restores it when it disappears.
#ifndef GOCORE_ETCD_REGISTRY_HPP
#define GOCORE_ETCD_REGISTRY_HPP

#include "registration.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// Options for registering an instance. `ttl`: 0 is the default of 15 s; anything else is rounded up to whole seconds,
/// and what the server grants counts. `timeout`: 0 is the client's request timeout.
struct RegisterOptions {
    Milliseconds ttl{0};
    Timeout timeout = {};
    /// Refuse an id that is already registered, with ALREADY_EXISTS, instead of taking it over.
    bool exclusive = false;
    /// Return at once, without waiting for etcd. The instance is registered as soon as etcd answers, and the state is
    /// `recovering` until then. `timeout` is ignored.
    bool background = false;
};

namespace detail {

inline gocore_etcd_register_options plain(const RegisterOptions &options) noexcept
{
    gocore_etcd_register_options plain = GOCORE_ETCD_REGISTER_OPTIONS_INIT;
    plain.ttl_ms = options.ttl.count();
    plain.exclusive = options.exclusive ? 1 : 0;
    plain.background = options.background ? 1 : 0;
    return plain;
}

} // namespace detail

/// The functions of Client for registration. (`register` is a keyword of C++.)
template <typename Client> class WithRegistry {
public:
    /// Registers an instance and keeps it registered until Registration::deregister. Empty on an error.
    [[nodiscard]] std::optional<Registration> register_service(const Descriptor &descriptor,
                                                               const RegisterOptions &options,
                                                               Error &error) const noexcept
    {
        const gocore_etcd_register_options given = detail::plain(options);
        return detail::contained(error, [&] {
            gocore_etcd_registration *registration = nullptr;
            const detail::PlainDescriptor plain(descriptor, error);
            if (!error)
                gocore_etcd_registry_register(client(), plain.get(), &given, options.timeout.for_request(),
                                              &registration, detail::Slot(error));
            return detail::taken_as<Registration>(registration);
        });
    }
    /// As register_service, without blocking. `handler(std::optional<Registration>, Error)` runs exactly once with the
    /// result, possibly before this returns. False on an error; then the handler never runs.
    template <typename Handler>
    bool register_service_async(const Descriptor &descriptor, const RegisterOptions &options, Handler &&handler,
                                Error &error) const noexcept
    {
        const gocore_etcd_register_options given = detail::plain(options);
        return detail::contained(error, [&] {
            const detail::PlainDescriptor plain(descriptor, error);
            const auto start = [&](auto... callback) {
                return gocore_etcd_registry_register_async(client(), plain.get(), &given, options.timeout.for_request(),
                                                           callback..., detail::Slot(error));
            };
            return !error && detail::completed<Registration, gocore_etcd_registration>(std::forward<Handler>(handler),
                                                                                       error, start);
        });
    }

    // The same calls with default arguments.
    [[nodiscard]] std::optional<Registration> register_service(const Descriptor &descriptor,
                                                               Error &error) const noexcept
    {
        return register_service(descriptor, {}, error);
    }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    Registration register_service(const Descriptor &descriptor, const RegisterOptions &options = {}) const
    {
        return *detail::thrown([&](Error &error) { return register_service(descriptor, options, error); });
    }
    template <typename Handler>
    void register_service_async(const Descriptor &descriptor, const RegisterOptions &options, Handler &&handler) const
    {
        detail::thrown([&](Error &error) {
            return register_service_async(descriptor, options, std::forward<Handler>(handler), error);
        });
    }
#endif

private:
    gocore_etcd_client *client() const noexcept { return static_cast<const Client *>(this)->get(); }
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_REGISTRY_HPP
