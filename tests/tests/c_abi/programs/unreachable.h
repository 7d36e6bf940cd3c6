/* An endpoint on which nothing listens, for C and C++. */
#ifndef UNREACHABLE_H
#define UNREACHABLE_H

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

/* Returns "host:port" after the scheme, which may be "". The port is reserved until this program ends, but nothing
 * listens on it. */
static inline const char *unreachable_endpoint(const char *scheme)
{
    static char endpoint[60];
    struct sockaddr_in address;
    socklen_t len = sizeof address;
    const int socket_fd = socket(AF_INET, SOCK_STREAM, 0);
    memset(&address, 0, sizeof address);
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (socket_fd < 0 || bind(socket_fd, (struct sockaddr *)&address, len) != 0 ||
        getsockname(socket_fd, (struct sockaddr *)&address, &len) != 0) {
        perror("a port of our own");
        exit(1);
    }
    snprintf(endpoint, sizeof endpoint, "%s127.0.0.1:%d", scheme, ntohs(address.sin_port));
    return endpoint;
}

#endif
