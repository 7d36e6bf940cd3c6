// A program with one lock, for measuring the compiler's time. Choose the header with -include.
int main()
{
    gocore::etcd::Config config;
    config.endpoints = {"127.0.0.1:2379"};
    auto client = gocore::etcd::Client::connect(config);
    auto lock = client.lock("jobs/cleanup");
    lock.unlock();
}
