/* The protocol of the agents, programs that the tests control: commands and events, one JSON object per line (see
 * tests/src/bin/agent/main.rs). These functions parse only what the harness writes: strings, numbers, and maps of
 * strings. */
#ifndef WIRE_H
#define WIRE_H

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* Nanoseconds of CLOCK_BOOTTIME. */
static inline long long boottime_ns(void)
{
    struct timespec at;
    clock_gettime(CLOCK_BOOTTIME, &at);
    return (long long)at.tv_sec * 1000000000 + at.tv_nsec;
}

/* Returns the start of a field's value, or NULL if the field is missing. */
static inline const char *find_field(const char *line, const char *field)
{
    char quoted[64];
    const char *at;
    snprintf(quoted, sizeof quoted, "\"%s\":", field);
    at = strstr(line, quoted);
    return at == NULL ? NULL : at + strlen(quoted);
}

/* Returns the character for an escape sequence, whose backslash was already read. The harness writes only control
 * characters as \u with their number. */
static inline char unescape(const char **at)
{
    static const char letters[] = "n\nt\tr\rb\bf\f";
    const char *letter = letters;
    char digits[5];
    if (**at == 'u') {
        snprintf(digits, sizeof digits, "%.4s", *at + 1);
        *at += 4;
        return (char)strtol(digits, NULL, 16);
    }
    while (*letter != 0 && *letter != **at)
        letter += 2;
    return *letter != 0 ? letter[1] : **at;
}

/* Reads the string that starts at `at`, and returns the position after it. `text` is empty if there is no string. */
static inline const char *read_text(const char *at, char *text, size_t size)
{
    size_t n = 0;
    if (at != NULL && *at == '"') {
        for (at++; *at != 0 && *at != '"' && n + 1 < size; at++) {
            if (*at == '\\' && at[1] != 0) {
                at++;
                text[n++] = unescape(&at);
            } else {
                text[n++] = *at;
            }
        }
        at += *at == '"';
    }
    text[n] = 0;
    return at;
}

/* Reads a string field. `text` is empty if the field is missing. */
static inline void string_field(const char *line, const char *field, char *text, size_t size)
{
    read_text(find_field(line, field), text, size);
}

/* Reads the next entry of a map of strings and moves `*at` behind it. Returns 0 if there is none. */
static inline int read_entry(const char **at, char *key, char *value, size_t size)
{
    if (*at == NULL || (**at != '{' && **at != ',') || (*at)[1] != '"')
        return 0;
    *at = read_text(*at + 1, key, size);
    *at = read_text(*at + 1, value, size);
    return 1;
}

/* Returns the value of a number field, or 0 if the field is missing. */
static inline long long number_field(const char *line, const char *field)
{
    const char *at = find_field(line, field);
    return at == NULL ? 0 : strtoll(at, NULL, 10);
}

/* Writes the string to `out` as a JSON string, and returns `out`. */
static inline const char *quote(const char *text, char *out, size_t size)
{
    size_t n = 0;
    out[n++] = '"';
    for (; text != NULL && *text != 0 && n + 8 < size; text++) {
        if (*text == '"' || *text == '\\')
            out[n++] = '\\';
        if ((unsigned char)*text < 0x20)
            n += (size_t)snprintf(out + n, 7, "\\u%04x", *text);
        else
            out[n++] = *text;
    }
    out[n++] = '"';
    out[n] = 0;
    return out;
}

/* Returns the string as a JSON string. The buffer is static, so each event can use this only once. */
static inline const char *json_quoted(const char *text)
{
    static char out[16384];
    return quote(text, out, sizeof out);
}

/* The name of an error kind, as in Rust. */
static inline const char *error_kind_name(int status)
{
    static const char *const kinds[] = {
        "Ok",        "InvalidArgument", "NotFound",        "AlreadyExists",    "Conflict",          "NotAcquired", "Lost",
        "Compacted", "DeadlineExceeded", "Cancelled",      "Unavailable",      "Unauthenticated",   "PermissionDenied",
        "ResourceExhausted", "Unsupported", "Closed",      "WrongContext",     "Internal",          "Malformed",
        "ReadOnly",
    };
    return status >= 0 && status < 20 ? kinds[status] : "Unknown";
}

#endif
