// A registered instance of a service: reading, changing and ending its registration.
#ifndef GOCORE_ETCD_REGISTRY_REGISTRATION_HPP
#define GOCORE_ETCD_REGISTRY_REGISTRATION_HPP

#include "../subscription.hpp"
#include "descriptor.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// The state of a Registration.
enum class RegistrationState : int32_t {
    /// The instance is in etcd, and its lease is renewed.
    registered = GOCORE_ETCD_REGISTRATION_REGISTERED,
    /// A renewal is overdue, so etcd may be unavailable. Other clients still see the instance.
    suspect = GOCORE_ETCD_REGISTRATION_SUSPECT,
    /// The instance is not in etcd, or may not be. It is registered again as soon as etcd answers.
    recovering = GOCORE_ETCD_REGISTRATION_RECOVERING,
    /// Another registration has the id. See GOCORE_ETCD_REGISTRATION_CONFLICT for when this one is registered again.
    conflict = GOCORE_ETCD_REGISTRATION_CONFLICT,
    /// It was deregistered, or its client was closed. No other state follows.
    deregistered = GOCORE_ETCD_REGISTRATION_DEREGISTERED,
    /// The owner has paused the registration, or its health check fails: the instance is not in etcd until that ends.
    paused = GOCORE_ETCD_REGISTRATION_PAUSED,
};

/// A change of a registered instance. Empty fields stay as they are.
struct DescriptorUpdate {
    std::optional<std::string> address = {};
    /// The new metadata, which replaces all old metadata.
    std::optional<Metadata> metadata = {};
};

namespace detail {

/// A DescriptorUpdate as a C struct. It borrows the strings, and sets `error` if one of them contains NUL.
class CDescriptorUpdate {
public:
    CDescriptorUpdate(const DescriptorUpdate &update, Error &error)
    {
        if (update.address)
            c_value_.address = c_string(*update.address, "invalid argument: address: must not contain NUL", error);
        if (update.metadata) {
            metadata_.emplace(*update.metadata, error);
            c_value_.metadata = metadata_->data();
            c_value_.metadata_len = metadata_->size();
        }
    }
    CDescriptorUpdate(const CDescriptorUpdate &) = delete;
    CDescriptorUpdate &operator=(const CDescriptorUpdate &) = delete;
    const gocore_etcd_descriptor_update *get() const noexcept { return &c_value_; }

private:
    std::optional<CMetadata> metadata_;
    gocore_etcd_descriptor_update c_value_ = GOCORE_ETCD_DESCRIPTOR_UPDATE_INIT;
};

/// A C callback that passes a state to a handler.
template <typename Handler> void report_state(void *data, int32_t state) noexcept
{
    run_handler([&] { UserData<Handler>::of(data)(static_cast<RegistrationState>(state)); });
}

/// Waits for a running health check and frees the handle. Inside a handler, waiting fails at once.
inline void stop_and_free_registration(gocore_etcd_registration *registration) noexcept
{
    constexpr int64_t brief_ms = 100;
    // cancel_wait prevents further health checks, and waits for a running one.
    if (gocore_etcd_registration_cancel_wait(registration, brief_ms, nullptr) == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED) {
        // The instance must not stay listed while its check hangs. After the timeout, this continues in the background.
        gocore_etcd_registration_deregister(registration, brief_ms, nullptr);
        gocore_etcd_registration_cancel_wait(registration, GOCORE_ETCD_WAIT_FOREVER, nullptr);
    }
    gocore_etcd_registration_free(registration);
}

} // namespace detail

/// A registered instance. The destructor deregisters it in the background. It waits for a running health check, except
/// inside a handler. Calls wait for etcd for at most the client's request timeout.
class [[nodiscard]] Registration {
public:
    Registration() noexcept = default;
    /// Takes ownership of a handle of the C interface.
    explicit Registration(gocore_etcd_registration *handle) noexcept : handle_(handle) {}

    /// The full key in etcd, for Kv; lives as long as the registration.
    std::string_view key() const noexcept { return detail::view(gocore_etcd_registration_key(handle_.get())); }
    /// The id of the instance's current lease. See gocore_etcd_registration_lease_id.
    int64_t lease_id() const noexcept { return gocore_etcd_registration_lease_id(handle_.get()); }
    /// The current state. See gocore_etcd_registration_state.
    RegistrationState state() const noexcept
    {
        return static_cast<RegistrationState>(gocore_etcd_registration_state(handle_.get()));
    }

    /// The newest descriptor, even if it is not in etcd yet. Empty on an error.
    Descriptor info(Error &error) const noexcept
    {
        return detail::catch_oom(error, [&] {
            const detail::Handle<gocore_etcd_instance, gocore_etcd_instance_free> instance(
                detail::error_if_forked(gocore_etcd_registration_info(handle_.get()), handle_.get(), error));
            return detail::descriptor_of(instance.get());
        });
    }
    /// Changes the address or metadata of the instance. False on an error. See gocore_etcd_registration_update.
    bool update(const DescriptorUpdate &change, Timeout timeout, Error &error) const noexcept
    {
        return detail::catch_oom(error, [&] {
            const detail::CDescriptorUpdate c_value(change, error);
            return !error && gocore_etcd_registration_update(handle_.get(), c_value.get(), timeout.for_request(),
                                                             detail::ErrorOut(error)) == GOCORE_ETCD_STATUS_OK;
        });
    }
    /// As update, without blocking. `handler(Error)` runs exactly once with the result, possibly before this returns.
    /// False on an error; then the handler never runs.
    template <typename Handler>
    bool update_async(const DescriptorUpdate &change, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::catch_oom(error, [&] {
            const detail::CDescriptorUpdate c_value(change, error);
            const auto start = [&](auto... callback) {
                return gocore_etcd_registration_update_async(handle_.get(), c_value.get(), timeout.for_request(),
                                                             callback..., detail::ErrorOut(error));
            };
            return !error && detail::call_async(std::forward<Handler>(handler), error, start);
        });
    }
    /// Takes the instance out of other clients' lists, and keeps the registration. False on an error. See
    /// gocore_etcd_registration_pause.
    bool pause(Timeout timeout, Error &error) const noexcept
    {
        return gocore_etcd_registration_pause(handle_.get(), timeout.for_request(), detail::ErrorOut(error)) ==
               GOCORE_ETCD_STATUS_OK;
    }
    /// As pause, without blocking; see update_async.
    template <typename Handler> bool pause_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_registration_pause_async(handle_.get(), timeout.for_request(), callback...,
                                                        detail::ErrorOut(error));
        });
    }
    /// Ends the effect of pause. False on an error. See gocore_etcd_registration_resume.
    bool resume(Timeout timeout, Error &error) const noexcept
    {
        return gocore_etcd_registration_resume(handle_.get(), timeout.for_request(), detail::ErrorOut(error)) ==
               GOCORE_ETCD_STATUS_OK;
    }
    /// As resume, without blocking; see update_async.
    template <typename Handler> bool resume_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_registration_resume_async(handle_.get(), timeout.for_request(), callback...,
                                                         detail::ErrorOut(error));
        });
    }
    /// Removes the instance from etcd. False on an error. See gocore_etcd_registration_deregister.
    bool deregister(Timeout timeout, Error &error) const noexcept
    {
        return gocore_etcd_registration_deregister(handle_.get(), timeout.for_request(), detail::ErrorOut(error)) ==
               GOCORE_ETCD_STATUS_OK;
    }
    /// As deregister, without blocking; see update_async.
    template <typename Handler> bool deregister_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_registration_deregister_async(handle_.get(), timeout.for_request(), callback...,
                                                             detail::ErrorOut(error));
        });
    }
    /// Runs `handler(RegistrationState)` with the current state, and then at every change, until the instance is
    /// deregistered. Empty on an error. See gocore_etcd_registration_on_state.
    template <typename Handler> Subscription on_state(Handler &&handler, Error &error) const noexcept
    {
        return detail::subscribe(std::forward<Handler>(handler), error, [&](auto... args) {
            gocore_etcd_registration_on_state(handle_.get(), detail::report_state<Handler>, args...,
                                              detail::ErrorOut(error));
        });
    }

    // The same calls with default arguments.
    bool update(const DescriptorUpdate &change, Error &error) const noexcept { return update(change, {}, error); }
    bool pause(Error &error) const noexcept { return pause({}, error); }
    bool resume(Error &error) const noexcept { return resume({}, error); }
    bool deregister(Error &error) const noexcept { return deregister({}, error); }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    Descriptor info() const
    {
        return detail::or_throw([&](Error &error) { return info(error); });
    }
    void update(const DescriptorUpdate &change, Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return update(change, timeout, error); });
    }
    template <typename Handler>
    void update_async(const DescriptorUpdate &change, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return update_async(change, timeout, std::forward<Handler>(handler), error); });
    }
    void pause(Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return pause(timeout, error); });
    }
    template <typename Handler> void pause_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) { return pause_async(timeout, std::forward<Handler>(handler), error); });
    }
    void resume(Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return resume(timeout, error); });
    }
    template <typename Handler> void resume_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) { return resume_async(timeout, std::forward<Handler>(handler), error); });
    }
    void deregister(Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return deregister(timeout, error); });
    }
    template <typename Handler> void deregister_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return deregister_async(timeout, std::forward<Handler>(handler), error); });
    }
    template <typename Handler> Subscription on_state(Handler &&handler) const
    {
        return detail::or_throw([&](Error &error) { return on_state(std::forward<Handler>(handler), error); });
    }
#endif

private:
    detail::Handle<gocore_etcd_registration, detail::stop_and_free_registration> handle_;
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_REGISTRY_REGISTRATION_HPP
