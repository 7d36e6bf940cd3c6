// Durations are formatted as the standard ones are: with fmt if FMT_HEADER_ONLY is defined, or else with std::format.
#include <gocore_etcd/config.hpp>

#ifdef FMT_HEADER_ONLY
#include <fmt/chrono.h>
using fmt::format;
#else
#include <format>
using std::format;
#endif

int main()
{
    gocore::etcd::Config config;
    config.request_timeout = std::chrono::seconds(5);
    config.close_timeout = std::chrono::seconds(2);
    return format("{} {:%Q}", config.request_timeout, config.close_timeout) == "5000ms 2000" ? 0 : 1;
}
