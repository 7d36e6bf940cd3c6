// How the C++ classes hold the handles, arrays and strings of the C interface.
#ifndef GOCORE_ETCD_COMMON_HANDLE_HPP
#define GOCORE_ETCD_COMMON_HANDLE_HPP

#include "macros.hpp"

#include <optional>
#include <string_view>
#include <utility>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

namespace detail {

// Every file that includes a header compiles all that its functions instantiate, even if it calls none of them, unless
// they are templates. So public functions use Handle and CArray instead of std::unique_ptr and std::vector, and create
// a result at its final size. A costly helper that only templates call is a template too.

/// Owns a handle of the C interface.
template <typename T, void (*Free)(T *)> class Handle {
public:
    constexpr Handle() noexcept = default;
    explicit Handle(T *handle) noexcept : handle_(handle) {}
    Handle(Handle &&other) noexcept : handle_(other.release()) {}
    Handle &operator=(Handle &&other) noexcept
    {
        Handle(other.release()).swap(*this);
        return *this;
    }
    ~Handle()
    {
        if (handle_ != nullptr)
            Free(handle_);
    }

    explicit operator bool() const noexcept { return handle_ != nullptr; }
    T *get() const noexcept { return handle_; }
    T *release() noexcept { return replace(nullptr); }
    void swap(Handle &other) noexcept { handle_ = other.replace(handle_); }

private:
    T *replace(T *handle) noexcept
    {
        T *const old = handle_;
        handle_ = handle;
        return old;
    }

    T *handle_ = nullptr;
};

/// An array for the C interface, with room for `capacity` items. Its items never move.
template <typename T> class CArray {
public:
    explicit CArray(size_t capacity) : items_(capacity == 0 ? nullptr : new T[capacity]) {}
    CArray(const CArray &) = delete;
    CArray &operator=(const CArray &) = delete;
    ~CArray() { delete[] items_; }

    T &add(T item) noexcept { return items_[size_++] = std::move(item); }
    T *data() const noexcept { return items_; }
    size_t size() const noexcept { return size_; }

private:
    T *items_;
    size_t size_ = 0;
};

/// An object of the class T that owns `handle`. Empty for NULL.
template <typename T, typename CType> std::optional<T> adopt(CType *handle) noexcept
{
    return handle == nullptr ? std::nullopt : std::optional<T>(std::in_place, handle);
}

/// A string of the C interface, which lives as long as its handle.
inline std::string_view view(const char *text) noexcept { return text == nullptr ? std::string_view() : text; }

inline std::string_view view(const uint8_t *bytes, size_t len) noexcept
{
    return {reinterpret_cast<const char *>(bytes), len};
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_COMMON_HANDLE_HPP
