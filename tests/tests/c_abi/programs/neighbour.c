/* Uses this library and another Rust library (libneighbour.a), both linked statically. */
#include "check.h"

#include <stdbool.h>

/* From the other library: indexes a vector of three items. Returns false if that panics, which it catches itself. */
bool neighbour(size_t at);

int main(int argc, char **argv)
{
    gocore_etcd_client *client = connect_to(argv);

    CHECK(argc > 1 && neighbour(2) && !neighbour(3));
    EXPECT(OK, gocore_etcd_kv_put(client, "/neighbour", 10, "", 0, NULL, 0, NULL, &err));
    close_and_free(client);
    return 0;
}
