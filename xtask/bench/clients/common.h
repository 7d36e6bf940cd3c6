/* What the benchmark processes in C share. */
#include <gocore_etcd.h>

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static long long read_clock(clockid_t clock)
{
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * 1000000000LL + time.tv_nsec;
}

static long long now(void)
{
    return read_clock(CLOCK_MONOTONIC);
}

static void check(gocore_etcd_error *err)
{
    if (err == NULL)
        return;
    fprintf(stderr, "%s\n", gocore_etcd_error_message(err));
    exit(1);
}
