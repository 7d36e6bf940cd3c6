// The functions with which all parts of the C++ agent report events. An agent is a program that tests control with
// JSON lines.
#ifndef EMIT_HPP
#define EMIT_HPP

#include <gocore_etcd.hpp>

#include "wire.h"

#include <iostream>
#include <mutex>
#include <sstream>

namespace etcd = gocore::etcd;

/// Held while a line is written, because several threads report events.
inline std::mutex output_mutex;

/// Writes an event as one line. It can be called on any thread.
template <typename... Parts> void emit(const Parts &...parts)
{
    const std::lock_guard<std::mutex> guard(output_mutex);
    (std::cout << ... << parts) << std::endl;
}

/// Returns a string field of a command, which is one line of JSON.
inline std::string string_field(const std::string &line, const char *field)
{
    char value[8192];
    string_field(line.c_str(), field, value, sizeof value);
    return value;
}

/// Returns the string as a JSON string. Unlike `json_quoted`, it can be called on any thread.
inline std::string json_string(std::string_view text)
{
    std::string out = "\"";
    for (const char c : text) {
        char number[8];
        if (c == '"' || c == '\\')
            out += '\\';
        if (static_cast<unsigned char>(c) < 0x20)
            out.append(number, static_cast<size_t>(std::snprintf(number, sizeof number, "\\u%04x", c)));
        else
            out += c;
    }
    return out + '"';
}

inline void emit_failure(const std::string &command, const etcd::Error &error)
{
    emit(R"({"event":"failed","do":")", command, R"(","kind":")", error_kind_name(error.status()), R"(","message":)",
        json_string(error.what()), "}");
}

#endif
