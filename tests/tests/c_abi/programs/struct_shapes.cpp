// Ordinary shapes of structs of settings, which each compiler must accept with each standard library.
#include <gocore_etcd/typed_config_manager.hpp>

struct Common {
    std::string name = "shop";
    GOCORE_ETCD_FIELDS(name)
};

struct Settings : Common {
    struct Server {
        int port = 80;
        GOCORE_ETCD_FIELDS(port)
    };
    // std::optional asks about this struct while Settings is incomplete.
    struct Tls {
        std::string certificate;
        int port = 443;
        GOCORE_ETCD_FIELDS(certificate, port)
    };
    struct Route {
        int weight = 1;
        std::vector<Route> below;
        GOCORE_ETCD_FIELDS(weight, below)
    };

    Server server;
    std::optional<Tls> tls;
    std::map<std::string, std::optional<Server>> backends;
    std::vector<Route> routes;
    GOCORE_ETCD_DERIVED_FIELDS(Common, server, tls, backends, routes)
};

int port_after_an_update()
{
    const auto manager = gocore::etcd::TypedConfigManager<Settings>::create({"shop"});
    manager.update([](Settings &settings) { settings.tls = Settings::Tls{}; });
    return manager.get()->tls->port;
}
