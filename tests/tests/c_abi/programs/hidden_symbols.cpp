// With LIBRARY, a shared library that lets an Error pass. Without it, the program that catches that.
#include <gocore_etcd/client.hpp>

__attribute__((visibility("default"))) void connect_without_endpoints();

#ifdef LIBRARY
void connect_without_endpoints() { static_cast<void>(gocore::etcd::Client::connect({})); }
#else
int main()
try {
    connect_without_endpoints();
    return 1;
} catch (const gocore::etcd::Error &) {
    return 0;
}
#endif
