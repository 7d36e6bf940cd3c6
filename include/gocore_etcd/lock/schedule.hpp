// The schedule of a job: a cron expression or an interval. See "Schedules" in docs/jobs.md.
#ifndef GOCORE_ETCD_LOCK_SCHEDULE_HPP
#define GOCORE_ETCD_LOCK_SCHEDULE_HPP

#include "../duration.hpp"
#include "../error.hpp"

#include <cstdio>
#include <string>
#include <type_traits>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// When a job is due, and how often it is tried. Set either `every` or `cron`. See gocore_etcd_schedule.
struct JobSchedule {
    /// The job is due at each multiple of this period since 1970 in UTC.
    Duration every = {};
    /// The job is due at the times of this cron expression, such as "0 2 * * *".
    std::string cron = {};
    /// The time zone of `cron`, such as "Europe/Berlin". Empty: UTC.
    std::string time_zone = {};
    /// How often all hosts together may start the work for one due time. With more than 1, the work must be safe to
    /// repeat.
    uint32_t attempts = 1;
    /// The TTL of a run's lock, as in LockOptions.
    Duration ttl = {};
    /// How long a run may take. It has then failed, and its work is told to stop. Zero: no limit.
    Duration time_limit = {};
};

namespace detail {

/// `c_value` borrows the strings of `schedule`. False on an error.
inline bool to_c(const JobSchedule &schedule, gocore_etcd_schedule &c_value, Error &error) noexcept
{
    const char *cron = c_string(schedule.cron, "invalid argument: cron: must not contain NUL", error);
    if (cron == nullptr)
        return false;
    const char *time_zone = c_string(schedule.time_zone, "invalid argument: time_zone: must not contain NUL", error);
    if (time_zone == nullptr)
        return false;
    c_value.every_ms = schedule.every.count();
    c_value.cron = schedule.cron.empty() ? nullptr : cron;
    c_value.time_zone = schedule.time_zone.empty() ? nullptr : time_zone;
    c_value.attempts = schedule.attempts;
    c_value.ttl_ms = schedule.ttl.count();
    c_value.time_limit_ms = capped(schedule.time_limit);
    return true;
}

/// The functions that do and stop the work of run_on_schedule.
template <typename Start, typename Stop> struct JobWork {
    std::decay_t<Start> start;
    std::decay_t<Stop> stop;
    /// The message of the last exception. The buffer is fixed, because there may be no memory.
    char failure[1024];

    /// Calls `start`. Returns why it has failed, or NULL.
    template <typename Run> const char *run(const Run &job_run) noexcept
    {
#if GOCORE_ETCD_HAS_EXCEPTIONS
        try {
            start(job_run);
        } catch (const std::exception &error) {
            std::snprintf(failure, sizeof failure, "%s", error.what());
            return failure;
        } catch (...) {
            return "an exception that is not a std::exception";
        }
#else
        start(job_run);
#endif
        return nullptr;
    }
};

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_LOCK_SCHEDULE_HPP
