// Elections in C++: leaderships, candidacies, observations and runs (of run_as_leader) are objects that can be
// moved, and they call handlers.
#include "check.hpp"

#include <atomic>
#include <condition_variable>
#include <memory>
#include <stdexcept>
#include <thread>
#include <type_traits>
#include <vector>

template <typename T> constexpr bool moves_only()
{
    return std::is_nothrow_move_constructible_v<T> && !std::is_copy_constructible_v<T> && !std::is_copy_assignable_v<T>;
}
static_assert(moves_only<etcd::Leadership>() && moves_only<etcd::Candidacy>());
static_assert(std::is_nothrow_copy_constructible_v<etcd::Leader> && std::is_nothrow_move_assignable_v<etcd::Leader>);

static void delete_leader_key(etcd::Client &client, std::string_view key)
{
    // The library watches the leader's own key only after 20 ms of leadership.
    std::this_thread::sleep_for(300ms);
    auto range = etcd::Range::prefix(std::string(key) + "/");
    range.order = etcd::Order::oldest_created;
    const auto queue = client.kv().list(range);
    CHECK(!queue.entries.empty() && client.kv().remove(queue.entries[0].key) == 1);
}

/// The leaders that an observer has received. An entry is empty if there was no leader, or an error.
struct LeaderRecorder : Recorder<std::optional<etcd::Leader>> {
    std::atomic<int> problems{0};

    /// Returns a handler that can only be moved.
    auto handler()
    {
        return [this, move_only = std::make_unique<int>(1)](std::optional<etcd::Leader> leader, etcd::Error problem) {
            CHECK(!problem || (problem.status() == GOCORE_ETCD_STATUS_MALFORMED && !leader));
            problems += problem ? 1 : 0;
            add(std::move(leader));
        };
    }
};

static void test_campaign(etcd::Client &client)
{
    LeaderRecorder seen;
    const auto observing = client.observe("cpp/lead", seen.handler());
    // is_current(): the observer is connected and receives changes as they happen.
    CHECK(!seen.nth(0) && !client.leader("cpp/lead") && observing.is_current());
    auto one = client.campaign("cpp/lead", "one");
    CHECK(one.is_leader() && one.token() > 0 && one.key() == "/go-core/elections/cpp/lead" && one.identity() == "one");
    CHECK(seen.nth(1)->token() == one.token() && seen.nth(1)->identity() == "one");
    etcd::ElectionOptions options;
    options.ttl = 60s;
    options.timeout = 100ms;
    CHECK(thrown_by([&] { return client.campaign("cpp/lead", "two", options); }) ==
          GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
    CHECK(!client.try_campaign("cpp/lead", "two").has_value() && client.try_campaign("cpp/tried", "one")->is_leader());
    one.proclaim("uno");
    CHECK(one.identity() == "uno" && seen.nth(2)->identity() == "uno" && seen.nth(2)->token() == one.token());
    auto leader = client.leader("cpp/lead");
    const auto copy = *leader;
    leader.reset();
    CHECK(copy.identity() == "uno" && copy.revision() > copy.token());
    CHECK(one.put("/cpp/led", "v") > one.token());
    const auto txn = etcd::Txn().guarded_by(one).then(etcd::Op::put("/cpp/led", "w"));
    CHECK(client.kv().commit(txn).succeeded);
    auto moved = std::move(one);
    CHECK(!one.is_leader() && moved.is_leader());
    LeaderRecorder own;
    const auto observing_own = moved.observe(own.handler());
    CHECK(moved.leader()->identity() == "uno" && own.nth(0)->token() == moved.token());
    moved.resign();
    CHECK(!moved.leader() && !own.nth(1));
    CHECK(thrown_by([&] { return one.observe(own.handler()); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(moved.wait_lost() && !seen.nth(3) && moved.loss_reason() == etcd::LossReason::none);
    CHECK(thrown_by([&] { moved.proclaim("late"); }) == GOCORE_ETCD_STATUS_LOST);

    client.kv().put("/go-core/elections/cpp/lead/foreign", "\xff");
    CHECK(!seen.nth(4) && seen.problems == 1);
    CHECK(thrown_by([&] { client.leader("cpp/lead"); }) == GOCORE_ETCD_STATUS_MALFORMED);
    client.kv().remove("/go-core/elections/cpp/lead/foreign");
    CHECK(!seen.nth(5) && seen.problems == 1);
}

static void test_nul_in_arguments(etcd::Client &client)
{
    const std::string with_nul("a\0b", 3);
    CHECK(thrown_by([&] { return client.campaign(with_nul, "i"); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { client.leader(with_nul); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    etcd::Error error;
    CHECK(!client.campaign("k", with_nul, {}, error).has_value() &&
          std::string(error.what()).find("identity: ") != std::string::npos);
    // If another program has written such an identity, it is returned completely.
    client.kv().put("/go-core/elections/cpp/nul/foreign", with_nul);
    CHECK(client.leader("cpp/nul")->identity() == with_nul);
    client.kv().remove("/go-core/elections/cpp/nul/foreign");
}

static void test_loss(etcd::Client &client)
{
    auto leadership = client.campaign("cpp/lose", "loses");
    Counter lost;
    const auto subscription = leadership.on_lost([&] { lost.add(); });
    delete_leader_key(client, leadership.key());
    CHECK(leadership.wait_lost(20s));
    lost.wait_until(1);
    Counter called;
    etcd::ElectionOptions options;
    client.campaign_async("cpp/lose", "async", options, [&](std::optional<etcd::Leadership> won, etcd::Error why) {
        CHECK(won && !why && won->is_leader());
        leadership = std::move(*won);
        called.add();
    });
    called.wait_until(1);
    options.timeout = 100ms;
    client.campaign_async("cpp/lose", "late", options, [&](std::optional<etcd::Leadership> won, etcd::Error why) {
        CHECK(!won && why.status() == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
        called.add();
    });
    called.wait_until(2);
}

static void test_candidacy(etcd::Client &client)
{
    using etcd::Standing;
    Counter leading, not_leading;
    const auto handler = [&](const etcd::CandidacyState &state, const etcd::Error &problem) {
        CHECK(!problem && (state.token != 0) == (state.standing == Standing::leading));
        (state.standing == Standing::leading ? leading : not_leading).add();
    };
    auto candidacy = client.candidacy("cpp/cand", "stands", {}, handler);
    leading.wait_until(1);
    // place() is the number of candidates ahead.
    CHECK(candidacy.is_leader() && candidacy.state() == Standing::leading && candidacy.place() == 0);
    auto leadership = candidacy.leadership();
    CHECK(leadership && leadership->token() == candidacy.token() && leadership->key() == candidacy.key());
    delete_leader_key(client, candidacy.key());
    leading.wait_until(2);
    CHECK(!leadership->is_leader());
    candidacy.resign();
    CHECK(candidacy.state() == Standing::resigned && !candidacy.leadership());

    // Destroying a candidacy waits for its running handler. A leadership object that still exists keeps the leadership.
    std::atomic<bool> ended{false};
    Counter began;
    std::optional<etcd::Leadership> kept;
    {
        const auto slow = client.candidacy("cpp/cand", "slow", {}, [&](const etcd::CandidacyState &state, etcd::Error) {
            if (state.standing != Standing::leading)
                return;
            began.add();
            std::this_thread::sleep_for(300ms);
            ended = true;
        });
        began.wait_until(1);
        kept = slow.leadership();
    }
    CHECK(ended && kept->is_leader());
    kept->resign();

    // Inside its own handler, destroying a candidacy does not wait for the handler.
    struct SharedState
    {
        std::mutex candidacy_mutex;
        std::optional<etcd::Candidacy> candidacy;
        Counter done;
    };
    const auto shared = std::make_shared<SharedState>();
    {
        const std::lock_guard<std::mutex> held(shared->candidacy_mutex);
        shared->candidacy = client.candidacy("cpp/cand", "own", {},
                                             [shared](const etcd::CandidacyState &, const etcd::Error &) {
            // A copy, because the handler and what it has captured are destroyed with the candidacy.
            const auto shared_copy = shared;
            const std::lock_guard<std::mutex> until_assigned(shared_copy->candidacy_mutex);
            if (shared_copy->candidacy) {
                shared_copy->candidacy.reset();
                shared_copy->done.add();
            }
        });
    }
    shared->done.wait_until(1);
}

static void test_run_as_leader(etcd::Client &client)
{
    Counter started, stopped;
    std::atomic<int> running_works{0};
    std::atomic<int64_t> last_token{0}, stopped_token{0};
    const auto captured = std::make_shared<int>(7);
    {
        const auto work = [&, captured](const etcd::Leadership &leadership) {
            CHECK(running_works++ == 0 && leadership.token() > last_token && leadership.is_leader());
            last_token = leadership.token();
            leadership.put("/cpp/worked", "v");
            started.add();
            while (stopped_token < leadership.token())
                std::this_thread::sleep_for(1ms);
            running_works--;
            // If the work throws, the exception is caught and means Run::again.
            throw std::runtime_error("stopped");
            return etcd::Run::done;
        };
        const auto run = client.run_as_leader("cpp/work", "works", {}, work, [&](int64_t token) {
            stopped_token = token;
            stopped.add();
        });
        started.wait_until(1);
        delete_leader_key(client, "/go-core/elections/cpp/work");
        started.wait_until(2);
    }
    CHECK(stopped.count() == 2 && running_works == 0 && captured.use_count() == 1);

    Counter once, work_destroyed;
    auto destruction_probe = std::shared_ptr<void>(nullptr, [&](void *) { work_destroyed.add(); });
    const auto run = client.run_as_leader(
        "cpp/work", "once", {},
        [&, probe = std::move(destruction_probe)](const etcd::Leadership &leadership) {
            leadership.proclaim("once and for all");
            once.add();
            return once.count() < 2 ? etcd::Run::again : etcd::Run::done;
        },
        [](int64_t) {});
    work_destroyed.wait_until(1);
    CHECK(once.count() == 2 && !client.leader("cpp/work"));
}

/// The work, the function that run_as_leader runs, is not a handler. If it destroys a candidacy, this waits for the
/// candidacy's handler, which may therefore use local variables of the work.
static void test_destroying_candidacy_in_run_as_leader(etcd::Client &client)
{
    Counter worked;
    const auto work = [&](const etcd::Leadership &) {
        Counter began;
        std::atomic<bool> ended{false};
        {
            const auto slow = client.candidacy("cpp/within", "slow", {}, [&](const etcd::CandidacyState &state, etcd::Error) {
                if (state.standing != etcd::Standing::leading)
                    return;
                began.add();
                std::this_thread::sleep_for(300ms);
                ended = true;
            });
            began.wait_until(1);
        }
        CHECK(ended);
        worked.add();
        return etcd::Run::done;
    };
    const auto run = client.run_as_leader("cpp/without", "works", {}, work, [](int64_t) {});
    worked.wait_until(1);
}

int main(int, char **argv)
{
    auto client = etcd::Client::connect(config_of(argv));
    test_campaign(client);
    test_nul_in_arguments(client);
    test_loss(client);
    test_candidacy(client);
    test_run_as_leader(client);
    test_destroying_candidacy_in_run_as_leader(client);
    client.close();
    return 0;
}
