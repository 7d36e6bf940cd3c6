// The C++ agent's commands for services and configuration. An agent is a program that a test controls: it reads
// commands and prints events as lines of JSON (the protocol).
#ifndef SERVE_HPP
#define SERVE_HPP

#include "emit.hpp"

/// Returns an instance's metadata in the format of the protocol.
inline std::string format_metadata(const etcd::Descriptor &instance)
{
    std::string text;
    for (const auto &[key, value] : instance.metadata)
        text += "?" + key + "=" + value;
    return text;
}

/// Returns the settings in the format of the protocol.
inline std::string settings_text(std::string_view settings)
{
    const std::string line(settings);
    return "greeting " + string_field(line, "greeting") + ", port " +
        std::to_string(number_field(line.c_str(), "port"));
}

class Services {
public:
    explicit Services(etcd::Client &client) : client_(client) {}

    /// Executes a command about services or configuration. Returns false if `what` is another command.
    bool execute(const std::string &what, const std::string &line)
    {
        if (what == "register") {
            etcd::RegisterOptions options;
            options.ttl = etcd::Milliseconds(number_field(line.c_str(), "ttl_ms"));
            etcd::Descriptor instance;
            instance.name = string_field(line, "name");
            instance.id = string_field(line, "id");
            instance.address = string_field(line, "address");
            char key[1024], value[1024];
            for (const char *at = find_field(line.c_str(), "metadata"); read_entry(&at, key, value, sizeof key);)
                instance.metadata[key] = value;
            registration_ = client_.register_service(instance, options);
            emit(R"({"event":"registered","key":)", json_string(registration_.key()), R"(,"lease":)",
                 registration_.lease_id(),
                R"(,"at_ns":)", boottime_ns(), "}");
            state_subscription_ = registration_.on_state([](etcd::RegistrationState state) {
                static const char *const names[] = {"", "registered", "suspect", "recovering", "conflict", "deregistered"};
                emit(R"({"event":"registration","state":")", names[static_cast<int>(state)], R"(","at_ns":)", boottime_ns(), "}");
            });
        } else if (what == "update") {
            etcd::DescriptorUpdate update;
            update.address = string_field(line, "address");
            registration_.update(update);
            emit(R"({"event":"updated","at_ns":)", boottime_ns(), "}");
        } else if (what == "deregister") {
            registration_.deregister();
            emit(R"({"event":"deregistered","at_ns":)", boottime_ns(), "}");
        } else if (what == "discover") {
            const auto found = client_.discover(string_field(line, "name"));
            std::string instances;
            for (const auto &instance : found.instances)
                instances += (instances.empty() ? "" : " ") + instance.id + "=" + instance.address + format_metadata(instance);
            emit(R"({"event":"instances","instances":)", json_string(instances), R"(,"revision":)", found.revision,
                 "}");
        } else if (what == "pick") {
            const auto view = client_.service_view(string_field(line, "name"));
            view.wait_synced(1);
            if (const auto instance = view.pick())
                emit(R"({"event":"picked","id":)", json_string(instance->id), R"(,"address":)",
                     json_string(instance->address),
                    R"(,"at_ns":)", boottime_ns(), "}");
        } else if (what == "watch_service") {
            const auto name = string_field(line, "name");
            service_subscription_ = client_.watch_service(name, [](const etcd::ServiceEvent &event) {
                static const char *const kinds[] = {"", "added", "modified", "removed"};
                if (event.kind == etcd::ServiceEventKind::problem)
                    return emit_failure("watch_service", event.problem);
                emit(R"({"event":"service","type":")", kinds[static_cast<int>(event.kind)], R"(","id":)",
                    json_string(event.info.id), R"(,"address":)", json_string(event.info.address), R"(,"metadata":)",
                    json_string(format_metadata(event.info)), R"(,"revision":)", event.revision, R"(,"at_ns":)", boottime_ns(),
                    "}");
            });
        } else if (what == "configure") {
            configure(string_field(line, "name"), string_field(line, "path"));
        } else if (what == "save_config") {
            std::string document;
            if (const auto greeting = string_field(line, "greeting"); !greeting.empty())
                document = R"("greeting":)" + json_string(greeting);
            if (find_field(line.c_str(), "port") != nullptr)
                document += (document.empty() ? "" : ",") + std::string(R"("port":)") +
                            std::to_string(number_field(line.c_str(), "port"));
            const auto revision = client_.config_source(string_field(line, "name")).save("{" + document + "}");
            emit(R"({"event":"saved","revision":)", revision, R"(,"at_ns":)", boottime_ns(), "}");
        } else {
            return false;
        }
        return true;
    }

private:
    void configure(const std::string &name, const std::string &path)
    {
        const auto overlay = client_.config_source(name);
        etcd::ConfigManagerSettings settings;
        settings.name = name;
        settings.path = path;
        settings.overlays = {&overlay};
        settings.defaults = R"({"greeting":"hello","port":80})";
        settings.validate = [](std::string_view json) -> std::string {
            const auto port = number_field(std::string(json).c_str(), "port");
            return port > 0 && port < 65536 ? "" : "port: must be from 1 to 65535";
        };
        manager_ = etcd::ConfigManager::create(settings);
        change_subscription_ = manager_.on_change([](std::string_view before, std::string_view after) {
            emit(R"({"event":"changed","old":)", json_string(settings_text(before)), R"(,"new":)",
                 json_string(settings_text(after)),
                R"(,"at_ns":)", boottime_ns(), "}");
        });
        error_subscription_ = manager_.on_error([](const etcd::Error &problem) {
            emit(R"({"event":"refused","message":)", json_string(problem.what()), R"(,"at_ns":)", boottime_ns(), "}");
        });
        manager_.start_watch();
        emit(R"({"event":"configured","settings":)", json_string(settings_text(manager_.get())), R"(,"at_ns":)", boottime_ns(),
             "}");
    }

    etcd::Client &client_;
    etcd::ConfigManager manager_;
    etcd::Registration registration_;
    etcd::Subscription state_subscription_, service_subscription_, change_subscription_, error_subscription_;
};

#endif
