// A coroutine and a future of Asio wait for the calls of this library.
//
//   c++ -std=c++20 asio.cpp -lgocore_etcd -o asio && ./asio [ENDPOINT]...       (default: 127.0.0.1:2379)

#include <gocore_etcd.hpp>

#include <iostream>
#include <utility>

#include <asio.hpp>

namespace etcd = gocore::etcd;

// `start(handler)` begins an `_async` call whose handler receives `Results...` and an Error.
template <typename... Results, typename Start, typename Token> auto async_etcd(Start start, Token &&token)
{
    const auto initiate = [](auto handler, Start begin) {
        auto work = asio::make_work_guard(asio::get_associated_executor(handler));
        auto shared = std::make_shared<decltype(handler)>(std::move(handler));
        auto complete = [shared, work](Results... results, etcd::Error error) {
            const auto failure = error ? std::make_exception_ptr(error) : nullptr;
            asio::post(work.get_executor(), [shared, failure, ... kept = std::move(results)]() mutable {
                std::move(*shared)(failure, std::move(kept)...);
            });
        };
        try {
            begin(complete);
        } catch (const etcd::Error &refused) {
            complete(Results()..., refused);
        }
    };
    return asio::async_initiate<Token, void(std::exception_ptr, Results...)>(initiate, token, std::move(start));
}

// Each lambda has a name, because g++ 12 frees the captures of one inside `co_await` twice.
asio::awaitable<void> write_report(const etcd::Client &client)
{
    const auto acquire = [&](auto done) { client.lock_async("report", {}, done); };
    const auto lock = co_await async_etcd<std::optional<etcd::Lock>>(acquire, asio::use_awaitable);
    const auto put = [&](auto done) { lock->put_async("/report", "written", {}, done); };
    co_await async_etcd<int64_t>(put, asio::use_awaitable);
    const auto unlock = [&](auto done) { lock->unlock_async({}, done); };
    co_await async_etcd<>(unlock, asio::use_awaitable);
}

struct Reports {
    int edition = 0;
    GOCORE_ETCD_FIELDS(edition)
};

asio::awaitable<void> next_edition(const etcd::TypedConfigManager<Reports> &settings)
{
    const auto change = [](Reports &reports) { ++reports.edition; };
    const auto update = [&](auto done) { settings.update_async(change, {}, done); };
    co_await async_etcd<>(update, asio::use_awaitable);
}

int main(int argc, char **argv)
try {
    asio::io_context io; // before the client, whose last handlers post to it
    etcd::Config config;
    config.endpoints.assign(argv + 1, argv + argc);
    if (config.endpoints.empty())
        config.endpoints.push_back("127.0.0.1:2379");
    const auto client = etcd::Client::connect(config);
    const auto source = client.config_source("reports");
    etcd::ConfigManagerSettings options;
    options.source = &source; // the base, which `update` writes to
    const auto settings = etcd::TypedConfigManager<Reports>::create(options);

    auto written = asio::co_spawn(io, write_report(client), asio::use_future);
    auto counted = asio::co_spawn(io, next_edition(settings), asio::use_future);
    io.run();
    written.get(); // throws what the coroutine has thrown
    counted.get();

    const auto get = [&](auto done) { client.kv().get_async("/report", {}, done); };
    std::future<std::optional<etcd::Entry>> entry = async_etcd<std::optional<etcd::Entry>>(get, asio::use_future);
    std::cout << "the report is " << entry.get().value().value << "\n";
    return 0;
} catch (const etcd::Error &error) {
    std::cerr << error.what() << "\n";
    return 1;
}
