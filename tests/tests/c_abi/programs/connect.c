/* Connecting with settings that are valid alone, but not in combination. A generated program (misuse.rs) tests each
 * argument and field alone. */
#include "check.h"
#include "unreachable.h"

int main(int argc, char **argv)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT, base_config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_tls_config tls = GOCORE_ETCD_TLS_CONFIG_INIT;
    gocore_etcd_client *client = (gocore_etcd_client *)&output_sentinel;
    const char *endpoint = argv[1];

    CHECK(argc > 1);
    REFUSED("endpoints", gocore_etcd_client_connect(&config, &client, &err));
    CHECK(client == NULL);
    base_config.endpoints = &endpoint;
    base_config.endpoints_len = 1;
    config = base_config;
    config.password = "secret";
    REFUSED("config.password", gocore_etcd_client_connect(&config, &client, &err));
    config = base_config;
    config.keep_alive_interval_ms = 1000;
    REFUSED("keep_alive_interval", gocore_etcd_client_connect(&config, &client, &err));
    config = base_config;
    config.tls = &tls;
    tls.ca_file = "/nowhere";
    tls.ca_pem = "x";
    tls.ca_pem_len = 1;
    REFUSED("config.tls.ca", gocore_etcd_client_connect(&config, &client, &err));

    endpoint = unreachable_endpoint("");
    base_config.dial_timeout_ms = 300;
    EXPECT(UNAVAILABLE, gocore_etcd_client_connect(&base_config, &client, &err));
    CHECK(client == NULL);
    return 0;
}
