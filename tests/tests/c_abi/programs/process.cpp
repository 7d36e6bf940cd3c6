// The library in a process with signal handlers, forks, an edge-triggered event loop and bursts of callbacks.
#include "check.hpp"

#include <atomic>
#include <csignal>
#include <filesystem>
#include <future>

#include <sys/epoll.h>
#include <sys/wait.h>
#include <unistd.h>

static long thread_count() { return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {}); }

static void a_burst_is_handled_by_few_threads(const etcd::Client &client)
{
    static std::mutex shared;
    static Counter done;
    static long max_threads = 0;
    for (int n = 0; n < 500; ++n)
        client.kv().get_async("/burst", {}, [](const auto &, const auto &) {
            const std::lock_guard<std::mutex> held(shared);
            max_threads = std::max(max_threads, thread_count());
            usleep(1000);
            done.add();
        });
    done.wait_until(500);
    CHECK(max_threads < 200);
}

static void blocked_callbacks_do_not_keep_others_from_running(const etcd::Client &client)
{
    static Counter started, done;
    for (int n = 0; n < 100; ++n)
        client.kv().get_async("/burst", {}, [](const auto &, const auto &) {
            started.add();
            started.wait_until(100);
            done.add();
        });
    done.wait_until(100);
}

static void a_lock_loss_is_reported_ahead_of_a_burst_of_callbacks(etcd::Client &client)
{
    static std::mutex shared;
    static std::atomic<bool> is_lost{false};
    static Counter done;
    static Recorder<int> done_before_loss;
    auto lock = client.lock("burst");
    const auto subscription = lock.on_lost([] { done_before_loss.add(done.count()), is_lost = true; });
    for (int n = 0; n < 2000; ++n)
        client.kv().get_async("/burst", {}, [](const auto &, const auto &) {
            const std::lock_guard<std::mutex> held(shared);
            if (!is_lost)
                usleep(10000);
            done.add();
        });
    // Its response comes after all the others.
    etcd::GetOptions last;
    last.timeout = std::chrono::seconds(60);
    client.kv().get("/burst", last);
    force_loss(client, lock);
    CHECK(done_before_loss.nth(0) < 1500);
    done.wait_until(2000);
}

static void every_callback_wakes_an_edge_triggered_epoll(char **argv)
{
    auto config = config_of(argv);
    config.dispatch = true;
    const auto client = etcd::Client::connect(config);
    const int loop = epoll_create1(0);
    epoll_event event{EPOLLIN | EPOLLET, {}};
    CHECK(epoll_ctl(loop, EPOLL_CTL_ADD, client.dispatch_fd(), &event) == 0);
    for (const size_t max : {0, 1}) {
        int seen = 0;
        const std::string last = "last " + std::to_string(max);
        const auto count = [&](const etcd::WatchUpdate &update) { seen += update.size() == 1 && update.value(0) == last; };
        const auto a = client.kv().watch("/edge/a", count), b = client.kv().watch("/edge/b", count);
        for (const std::string &value : {std::string("1"), std::string("2"), last})
            client.kv().put("/edge/a", value), client.kv().put("/edge/b", value);
        while (seen < 2) {
            CHECK(epoll_wait(loop, &event, 1, 60000) == 1);
            client.dispatch(max);
        }
    }
    close(loop);
}

static std::atomic<bool> is_in_handler{false}, may_return{false};

static void blocking_handler(int)
{
    for (is_in_handler = true; !may_return;)
        usleep(100);
    is_in_handler = false;
}

static void requests_go_on_while_a_signal_handler_interrupts_a_wait(const etcd::Client &client)
{
    const auto lock = client.lock("signals");
    // After these calls this thread does the library's I/O when it waits.
    for (int n = 0; n < 50; ++n)
        client.kv().get("/signals");
    auto other = std::async(std::launch::async, [&, waiting = pthread_self()] {
        // The signal may arrive at any moment. After this delay, it probably interrupts `wait_lost`.
        usleep(100000);
        CHECK(pthread_kill(waiting, SIGUSR1) == 0);
        while (!is_in_handler)
            usleep(1000);
        static Counter answered;
        client.kv().get_async("/signals", {}, [](const auto &, const auto &) { answered.add(); });
        answered.wait_until(1);
        may_return = true;
        lock.unlock();
    });
    CHECK(lock.wait_lost());
    other.get();
}

// The handler interrupts a loop of short calls at many moments, and blocks until the library has changed what they
// read. The loop calls the C functions, which allocate no memory outside of the library.
static void the_library_goes_on_while_a_signal_handler_interrupts_short_calls(const etcd::Client &other, char **argv)
{
    auto config = config_of(argv);
    config.dispatch = true;
    const auto client = etcd::Client::connect(config);
    gocore_etcd_kv_view *view = nullptr;
    CHECK(gocore_etcd_kv_view_new(client.get(), "/short", 6, nullptr, &view, nullptr) == GOCORE_ETCD_STATUS_OK);
    CHECK(gocore_etcd_kv_view_wait_synced(view, 0, GOCORE_ETCD_WAIT_FOREVER, nullptr,
                                          nullptr) == GOCORE_ETCD_STATUS_OK);
    gocore_etcd_subscription *watch = nullptr;
    const gocore_etcd_kv_watch_callback ignore = [](void *, const gocore_etcd_kv_update *) {};
    CHECK(gocore_etcd_kv_watch(client.get(), "/short", 6, nullptr, ignore, nullptr, nullptr, &watch, nullptr) ==
          GOCORE_ETCD_STATUS_OK);
    std::atomic<bool> is_over{false};
    auto interrupting = std::async(std::launch::async, [&, looping = pthread_self()] {
        for (int round = 1; round <= 100; ++round) {
            may_return = false;
            CHECK(pthread_kill(looping, SIGUSR1) == 0);
            while (!is_in_handler)
                usleep(100);
            // Ends the test if the library's runtime is stalled, because these calls then hang.
            alarm(60);
            const int64_t revision = other.kv().put("/short", "");
            while (gocore_etcd_kv_view_revision(view) < revision)
                usleep(100);
            for (may_return = true; is_in_handler;)
                usleep(100);
        }
        alarm(0);
        is_over = true;
    });
    while (!is_over) {
        gocore_etcd_kv_view_len(view);
        gocore_etcd_client_is_connected(client.get());
        gocore_etcd_client_dispatch(client.get(), 0, 0, nullptr, nullptr);
    }
    interrupting.get();
    gocore_etcd_subscription_free(watch);
    gocore_etcd_kv_view_free(view);
}

static bool blocks(int signal)
{
    sigset_t mask;
    pthread_sigmask(SIG_BLOCK, nullptr, &mask);
    return sigismember(&mask, signal) == 1;
}

static void the_programs_functions_run_with_its_signal_mask(char **argv)
{
    auto config = config_of(argv);
    config.dispatch = true;
    const auto client = etcd::Client::connect(config);
    int calls = 0;
    const auto called = [&] { calls += blocks(SIGTERM) ? 100 : 1; };
    client.kv().get_async("/mask", {}, [&](const auto &, const auto &) { called(); });
    client.dispatch(1, std::chrono::seconds(60));
    const auto watch = client.kv().watch("/mask", [&](const auto &) { called(); });
    while (calls == 1)
        client.dispatch(1, std::chrono::seconds(60));
    const auto source = client.config_source("mask");
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    settings.validate = [&](std::string_view) { return called(), std::string(); };
    etcd::ConfigManager::create(settings).update([&](std::string_view) { return called(), std::string(); });
    CHECK(calls == 4 && !blocks(SIGTERM));
}

/// A process that they start inherits the mask, and SIGTERM must end it.
static void on_the_librarys_threads_they_have_the_mask_of_the_thread_that_passed_them(const etcd::Client &client)
{
    // SIGUSR2 tells the two threads apart.
    for (const bool blocks_sigusr2 : {true, false}) {
        Counter done;
        const auto has_mask = [&] { return !blocks(SIGTERM) && blocks(SIGPIPE) && blocks(SIGUSR2) == blocks_sigusr2; };
        const auto called = [&] {
            CHECK(has_mask());
            client.kv().get("/mask");
            CHECK(has_mask());
            done.add();
        };
        etcd::Subscription watch, run;
        std::thread([&] {
            sigset_t more;
            sigemptyset(&more);
            if (blocks_sigusr2)
                sigaddset(&more, SIGUSR2);
            pthread_sigmask(SIG_BLOCK, &more, nullptr);
            watch = client.kv().watch("/mask", [&](const auto &) {
                etcd::Subscription::cancel_current(); // Only the first update counts.
                called();
                client.kv().get_async("/mask", {}, [&](const auto &, const auto &) { called(); });
            });
            run = client.run_as_leader("mask", "me", {}, [&](const auto &) { return called(), etcd::Run::done; },
                                       [](int64_t) {});
        }).join();
        done.wait_until(3);
    }
}

static void a_forked_child_gets_errors_instead_of_empty_results(const etcd::Client &client)
{
    const auto manager = etcd::ConfigManager::create({});
    const auto registration = client.register_service({"api", "one", "api.test:80"});
    const auto view = client.service_view("api");
    view.wait_synced(1);
    const pid_t child = fork();
    if (child == 0) {
        const auto wrong = GOCORE_ETCD_STATUS_WRONG_CONTEXT;
        _exit(thrown_by([&] { manager.get(); }) != wrong || thrown_by([&] { registration.info(); }) != wrong ||
              thrown_by([&] { view.instances(); }) != wrong || thrown_by([&] { view.pick(); }) != wrong);
    }
    int status = 1;
    CHECK(waitpid(child, &status, 0) == child && status == 0);
}

static void a_forked_child_destroys_a_manager_whose_validator_was_running(const etcd::Client &client)
{
    static Counter validating, forked;
    const auto source = client.config_source("forked");
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    settings.validate = [](std::string_view) { return validating.add(), forked.wait_until(1), ""; };
    auto manager = etcd::ConfigManager::create(settings);
    std::thread reader([&] { manager.read(); });
    validating.wait_until(1);
    const pid_t child = fork();
    if (child == 0) {
        alarm(60);
        manager = {};
        _exit(0);
    }
    int status = 1;
    CHECK(waitpid(child, &status, 0) == child && status == 0);
    forked.add();
    reader.join();
}

int main(int, char **argv)
{
    auto client = etcd::Client::connect(config_of(argv));
    std::signal(SIGUSR1, blocking_handler);
    requests_go_on_while_a_signal_handler_interrupts_a_wait(client);
    the_library_goes_on_while_a_signal_handler_interrupts_short_calls(client, argv);
    the_programs_functions_run_with_its_signal_mask(argv);
    on_the_librarys_threads_they_have_the_mask_of_the_thread_that_passed_them(client);
    a_forked_child_gets_errors_instead_of_empty_results(client);
    a_forked_child_destroys_a_manager_whose_validator_was_running(client);
    every_callback_wakes_an_edge_triggered_epoll(argv);
    a_burst_is_handled_by_few_threads(client);
    a_lock_loss_is_reported_ahead_of_a_burst_of_callbacks(client);
    blocked_callbacks_do_not_keep_others_from_running(client);
    return 0;
}
