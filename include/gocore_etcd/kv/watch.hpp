// Watches: first a snapshot of the current keys, then their changes.
#ifndef GOCORE_ETCD_KV_WATCH_HPP
#define GOCORE_ETCD_KV_WATCH_HPP

#include "../subscription.hpp"
#include "range.hpp"
#include "watch_update.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// Options of a watch.
struct WatchOptions {
    /// Starts with the changes of this revision instead of a snapshot; zero starts with a snapshot. If etcd has
    /// compacted these changes, a snapshot still comes first, but a lossless watch ends with COMPACTED.
    int64_t start_revision = 0;
    /// Whether each change includes the previous key-value pair, see WatchUpdate::prev_kv.
    bool prev_kv = false;
    /// Whether to leave out puts, or deletes. Snapshots are complete nevertheless.
    bool no_put = false;
    bool no_delete = false;
    /// Whether the handler gets every change however slow it is: nothing is coalesced, and only the first update can be
    /// a snapshot. If etcd no longer has the next changes, the last update is a problem with the status COMPACTED. See
    /// "Every change, for a queue or a log" in docs/keys.md.
    bool lossless = false;
    /// False starts from now, unless there is a `start_revision`. The watch then has every write that begins after the
    /// call has returned. For that, the call blocks for one read, and has its errors.
    bool snapshot = true;
};

/// The functions of Kv for watches.
template <typename Kv> class WithWatches {
public:
    /// Watches a range: `handler(const WatchUpdate &)` receives a snapshot of its keys, then each change once, in
    /// order. A range with settings for reading, such as a limit, is refused. Closing or destroying the client ends the
    /// watch. Empty on an error. See gocore_etcd_kv_watch.
    ///
    /// For a slow handler or after a compaction, the watch can report only the newest change of each key, or a new
    /// snapshot. After a restore without `--bump-revision --mark-compacted`, it can keep wrong data without a sign. See
    /// "No missed changes" in docs/guarantees.md.
    template <typename Handler> Subscription watch(const Range &range, Handler &&handler, Error &error) const noexcept
    {
        return watch(range, WatchOptions(), std::forward<Handler>(handler), error);
    }
    /// As above, but from a given revision on, with the previous value of each change, or lossless.
    template <typename Handler>
    Subscription watch(const Range &range, const WatchOptions &how, Handler &&handler, Error &error) const noexcept
    {
        using Data = detail::UserData<Handler>;
        gocore_etcd_range_options options = detail::to_c(range);
        options.start_revision = how.start_revision;
        options.prev_kv = how.prev_kv ? 1 : 0;
        options.no_put = how.no_put ? 1 : 0;
        options.no_delete = how.no_delete ? 1 : 0;
        options.lossless = how.lossless ? 1 : 0;
        options.no_snapshot = how.snapshot ? 0 : 1;
        const gocore_etcd_kv_watch_callback callback = [](void *data, const gocore_etcd_kv_update *update) {
            const WatchUpdate wrapped(update);
            detail::run_handler([&] { Data::of(data)(wrapped); });
        };
        return detail::subscribe(std::forward<Handler>(handler), error, [&](auto... args) {
            gocore_etcd_kv_watch(static_cast<const Kv *>(this)->get(), range.key.data(), range.key.size(), &options,
                                 callback, args..., detail::ErrorOut(error));
        });
    }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    template <typename Handler> Subscription watch(const Range &range, Handler &&handler) const
    {
        return detail::or_throw([&](Error &error) { return watch(range, std::forward<Handler>(handler), error); });
    }
    template <typename Handler> Subscription watch(const Range &range, const WatchOptions &how, Handler &&handler) const
    {
        return detail::or_throw([&](Error &error) { return watch(range, how, std::forward<Handler>(handler), error); });
    }
#endif
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_KV_WATCH_HPP
