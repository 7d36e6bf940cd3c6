// TLS with PEM text in the fields for file names: `tls ENDPOINT CA CERTIFICATE KEY`.
#include "check.hpp"

#include <string>

int main(int argc, char **argv)
{
    CHECK(argc == 5);
    auto config = config_of(argv);
    config.tls.emplace();
    config.tls->ca_file = argv[2];
    config.tls->cert_file = argv[3];
    config.tls->key_file = argv[4];
    auto client = etcd::Client::connect(config);
    client.kv().put("/tls", "v");

    // The error for an invalid key does not contain the key.
    config.tls->key_file = "hush hush";
    etcd::Error error;
    CHECK(!etcd::Client::connect(config, error) && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    const std::string message = error.what();
    CHECK(message.find("tls.key") != std::string::npos && message.find("hush") == std::string::npos);
    return 0;
}
