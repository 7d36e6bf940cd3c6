// Writes to stderr what cannot go to the log.
#ifndef GOCORE_ETCD_STANDARD_ERROR_HPP
#define GOCORE_ETCD_STANDARD_ERROR_HPP

#include "macros.hpp"

#include <cstddef>
#include <cstdio>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

namespace detail {

struct Utf8Character {
    unsigned code;
    /// In bytes. 0 if they are not UTF-8.
    int length;
};

/// The first character of a string that ends with NUL.
inline Utf8Character first_character(const char *text) noexcept
{
    const unsigned first = static_cast<unsigned char>(text[0]);
    if (first < 0x80)
        return {first, 1};
    if (first < 0xc2 || first > 0xf4)
        return {0, 0};
    const int length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    unsigned code = first & (0x7fu >> length);
    for (int at = 1; at < length; ++at) {
        const unsigned next = static_cast<unsigned char>(text[at]);
        if ((next & 0xc0) != 0x80)
            return {0, 0};
        code = code << 6 | (next & 0x3f);
    }
    const bool is_overlong = (length == 3 && code < 0x800) || (length == 4 && code < 0x10000);
    const bool is_surrogate = code >= 0xd800 && code <= 0xdfff;
    return {code, is_overlong || is_surrogate || code > 0x10ffff ? 0 : length};
}

/// Whether the log escapes the character: it could forge a line, or control a terminal.
inline bool is_control(unsigned code) noexcept
{
    const bool changes_order = code == 0x61c || code == 0x200e || code == 0x200f ||
                               (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
    return code < 0x20 || (code >= 0x7f && code <= 0x9f) || changes_order || code == 0xfeff;
}

/// Prints one line, as the log would have it: control characters are escaped, bytes that are not UTF-8 are replaced,
/// and it is cut at 8 KiB. Needs no memory from the heap.
inline void print_line(const char *text) noexcept
{
    constexpr std::size_t max_length = 8192, max_escape_size = sizeof "\\u{10ffff}";
    char line[max_length + max_escape_size] = "";
    for (char *end = line; *text != '\0' && end < line + max_length;) {
        const auto [code, length] = first_character(text);
        if (length == 0)
            end += std::snprintf(end, max_escape_size, "\xef\xbf\xbd");
        else if (code == '\n' || code == '\r' || code == '\t')
            end += std::snprintf(end, max_escape_size, "\\%c", code == '\n' ? 'n' : code == '\r' ? 'r' : 't');
        else if (is_control(code))
            end += std::snprintf(end, max_escape_size, "\\u{%x}", code & 0xffff);
        else
            end += std::snprintf(end, max_escape_size, "%.*s", length, text);
        text += length == 0 ? 1 : length;
    }
    std::fprintf(stderr, "gocore_etcd: %s%s\n", line, *text == '\0' ? "" : "\xe2\x80\xa6");
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_STANDARD_ERROR_HPP
