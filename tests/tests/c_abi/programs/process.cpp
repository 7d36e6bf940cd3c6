// The library in a process with signal handlers, forks, an edge-triggered event loop and bursts of callbacks.
#include "check.hpp"

#include <atomic>
#include <csignal>
#include <filesystem>
#include <future>

#include <sys/epoll.h>
#include <sys/wait.h>
#include <unistd.h>

static long threads() { return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {}); }

static void a_burst_is_worked_off_by_few_threads(const etcd::Client &client)
{
    static std::mutex shared;
    static Counter done;
    static long most = 0;
    for (int n = 0; n < 500; ++n)
        client.kv().get_async("/burst", {}, [](const auto &, const auto &) {
            const std::lock_guard<std::mutex> held(shared);
            most = std::max(most, threads());
            usleep(1000);
            done.add();
        });
    done.until(500);
    CHECK(most < 200);
}

static void blocked_callbacks_do_not_keep_others_from_running(const etcd::Client &client)
{
    static Counter begun, done;
    for (int n = 0; n < 100; ++n)
        client.kv().get_async("/burst", {}, [](const auto &, const auto &) {
            begun.add();
            begun.until(100);
            done.add();
        });
    done.until(100);
}

static void a_loss_does_not_wait_behind_a_burst(etcd::Client &client)
{
    static std::mutex shared;
    static std::atomic<bool> is_lost{false};
    static Counter done;
    static Told<int> done_before;
    auto lock = client.lock("burst");
    const auto subscription = lock.on_lost([] { done_before.add(done.count()), is_lost = true; });
    for (int n = 0; n < 2000; ++n)
        client.kv().get_async("/burst", {}, [](const auto &, const auto &) {
            const std::lock_guard<std::mutex> held(shared);
            if (!is_lost)
                usleep(10000);
            done.add();
        });
    client.kv().get("/burst");
    lose(client, lock);
    CHECK(done_before.nth(0) < 1500);
    done.until(2000);
}

static void every_callback_comes_with_an_edge(char **argv)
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

static void requests_go_on_while_a_signal_handler_interrupts_a_wait(const etcd::Client &client)
{
    const auto lock = client.lock("signals");
    // After these calls this thread does the library's I/O when it waits.
    for (int n = 0; n < 50; ++n)
        client.kv().get("/signals");
    std::signal(SIGUSR1, [](int) {
        for (is_in_handler = true; !may_return;)
            usleep(1000);
    });
    auto other = std::async(std::launch::async, [&, waiting = pthread_self()] {
        // Any moment must do. This one is likely to be inside the wait.
        usleep(100000);
        CHECK(pthread_kill(waiting, SIGUSR1) == 0);
        while (!is_in_handler)
            usleep(1000);
        static Counter answered;
        client.kv().get_async("/signals", {}, [](const auto &, const auto &) { answered.add(); });
        answered.until(1);
        may_return = true;
        lock.unlock();
    });
    CHECK(lock.wait_lost());
    other.get();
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

int main(int, char **argv)
{
    auto client = etcd::Client::connect(config_of(argv));
    requests_go_on_while_a_signal_handler_interrupts_a_wait(client);
    a_forked_child_gets_errors_instead_of_empty_results(client);
    every_callback_comes_with_an_edge(argv);
    a_burst_is_worked_off_by_few_threads(client);
    a_loss_does_not_wait_behind_a_burst(client);
    blocked_callbacks_do_not_keep_others_from_running(client);
    return 0;
}
