// Which types can hold settings, and how a program adds its own.
#ifndef GOCORE_ETCD_CONFIG_MANAGER_TYPES_HPP
#define GOCORE_ETCD_CONFIG_MANAGER_TYPES_HPP

#include "../common/macros.hpp"

#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// The names of the values of an enumeration. A function `setting_names` beside the enumeration returns them:
///
///     inline EnumNames<Level> setting_names(Level) { return {{"debug", Level::debug}, {"info", Level::info}}; }
template <typename Enum> using EnumNames = std::vector<std::pair<std::string_view, Enum>>;

/// Specialize this to use a type of your own, or of another library, as a setting. The type needs a default constructor.
///
///     template <> struct gocore::etcd::SettingConversion<Address> {
///         static std::string write(const Address &address) { return address.to_string(); }
///         static std::string read(const std::string &text, Address &address)
///         {
///             return address.parse(text) ? "" : "expected host:port";
///         }
///     };
///
/// `write` converts the value to any other type of settings, and `read` converts that back. `read` returns why it
/// refuses a value, or an empty string; an exception refuses it too. The reason becomes part of an error, so it should
/// not quote a secret. A member's default is read back too, so require the member if `read` refuses its default.
template <typename T, typename = void> struct SettingConversion {};

/// std::filesystem::path, which is recognized without its header.
template <typename T> struct SettingConversion<T, std::void_t<decltype(std::declval<T>().generic_string())>> {
    /// The path in the form of the operating system.
    static std::string write(const T &path) { return path.string(); }
    /// Accepts any string.
    static std::string read(const std::string &text, T &path)
    {
        path = text;
        return "";
    }
};

namespace detail {

template <typename T, typename = void> inline constexpr bool has_conversion = false;
template <typename T>
inline constexpr bool has_conversion<T, std::void_t<decltype(SettingConversion<T>::write(std::declval<const T &>()))>> =
    true;
template <typename T> using Converted = std::decay_t<decltype(SettingConversion<T>::write(std::declval<const T &>()))>;

/// Not std::is_default_constructible: for a nested struct, std::optional asks that while the outer struct is
/// incomplete, and clang keeps the answer.
template <typename T, typename = void> inline constexpr bool has_default_constructor = false;
template <typename T> inline constexpr bool has_default_constructor<T, std::void_t<decltype(T())>> = true;

// A conversion takes precedence over all that follows.

template <typename T, typename = void> inline constexpr bool has_fields = false;
template <typename T>
inline constexpr bool has_fields<T, std::void_t<decltype(&T::template gocore_etcd_fields<int>)>> = !has_conversion<T>;

template <typename T, typename = void> inline constexpr bool has_names = false;
template <typename T> inline constexpr bool has_names<T, std::void_t<decltype(setting_names(T()))>> = !has_conversion<T>;

template <typename T> inline constexpr bool is_optional = false;
template <typename T> inline constexpr bool is_optional<std::optional<T>> = !has_conversion<std::optional<T>>;

// Containers are recognized by their members, so that their headers are not needed.

template <typename T, typename = void> inline constexpr bool is_text = false;
template <typename T> inline constexpr bool is_text<T, std::void_t<typename T::traits_type>> = true;
template <typename T, typename = void> inline constexpr bool has_keys = false;
template <typename T> inline constexpr bool has_keys<T, std::void_t<typename T::mapped_type>> = true;

template <typename T>
using Inserted = decltype(std::declval<T &>().insert(std::declval<T &>().end(), std::declval<typename T::value_type>()));
/// A type whose items have its own type, such as nlohmann::json, may be a single value that iterates over itself.
template <typename T, typename = void> inline constexpr bool is_list = false;
template <typename T>
inline constexpr bool is_list<T, std::void_t<typename T::allocator_type, Inserted<T>>> =
    !std::is_same_v<typename T::value_type, T> && !is_text<T> && !has_keys<T> && !has_fields<T> && !has_conversion<T>;

/// A multimap has no `at`.
template <typename T, typename = void> inline constexpr bool is_map = false;
template <typename T>
inline constexpr bool is_map<T, std::void_t<decltype(std::declval<T &>().at(std::declval<typename T::key_type>()))>> =
    has_keys<T> && std::is_same_v<typename T::key_type, std::string> && !has_fields<T> && !has_conversion<T>;

/// Reading and writing both call this for a type that they cannot convert, so the compiler reports it only once.
template <typename T> [[noreturn]] void not_a_type_of_settings()
{
    static_assert(sizeof(T) == 0, "not a type of settings: a struct needs GOCORE_ETCD_FIELDS, an enumeration "
                                  "setting_names, a map keys of std::string, and another type a SettingConversion "
                                  "and a default constructor");
    std::abort();
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_CONFIG_MANAGER_TYPES_HPP
