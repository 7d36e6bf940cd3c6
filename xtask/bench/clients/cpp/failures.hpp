// What the C++ programs of `cargo xtask bench --failures` share. src/failures/program.rs describes their settings,
// commands and events.
#pragma once

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <optional>
#include <regex>
#include <stdexcept>
#include <string>

inline const std::string lock_name = "job";
inline const std::string key = "/go-core/key";
inline const std::string service = "/go-core/services/api/";
inline const std::string instance_address = "10.0.0.5:8080";

/// Prints an event. Any thread may call this.
inline void emit(const std::string &event, const std::string &field = "", const std::string &text = "")
{
    static const std::regex needs_escape("[\"\\\\[:cntrl:]]");
    static std::mutex mutex;
    const std::lock_guard<std::mutex> held(mutex);
    std::cout << "{\"event\":\"" << event << '"';
    if (!field.empty())
        std::cout << ",\"" << field << "\":\"" << std::regex_replace(text, needs_escape, "'") << '"';
    std::cout << '}' << std::endl;
}

/// A string or a number of a flat JSON object without spaces. Empty for null.
inline std::string field_of(const std::string &json, const std::string &name)
{
    std::smatch found;
    if (!std::regex_search(json, found, std::regex('"' + name + "\":(?:\"([^\"]*)\"|([0-9]+))")))
        return "";
    return found.str(1) + found.str(2);
}

struct Settings {
    explicit Settings(const std::string &json)
        : address("127.0.0.1:" + field_of(json, "port")), user(field_of(json, "user")),
          password(field_of(json, "password")), ttl(std::stoi(field_of(json, "ttl")))
    {
        if (const std::string seconds = field_of(json, "timeout"); !seconds.empty())
            timeout = std::chrono::seconds(std::stoi(seconds));
    }

    std::string address, user, password;
    std::chrono::seconds ttl;
    std::optional<std::chrono::seconds> timeout;
};

template <typename Program> void execute(Program &program, const std::string &command)
{
    if (command == "connect")
        program.connect();
    else if (command == "lock")
        program.lock();
    else if (command == "unlock")
        program.unlock();
    else if (command == "get")
        program.get();
    else if (command == "register")
        program.register_instance();
    else if (command == "watch")
        program.watch();
    else if (command == "close")
        program.close();
    else if (command != "renew") // Both libraries renew a lock themselves.
        throw std::invalid_argument("no such command: " + command);
}

/// Executes the commands, one after the other. The last argument has the settings.
template <typename Program> [[noreturn]] void run(int argc, char **argv)
{
    Program program{Settings(argv[argc - 1])};
    for (std::string line; std::getline(std::cin, line);) {
        try {
            execute(program, field_of(line, "do"));
            emit("done");
        } catch (const std::exception &error) {
            emit("failed", "message", error.what());
        }
    }
    // Destructors could wait for an etcd that is frozen.
    std::_Exit(0);
}
