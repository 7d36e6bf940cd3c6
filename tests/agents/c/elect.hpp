// The C++ agent's commands for elections.
#ifndef ELECT_HPP
#define ELECT_HPP

#include "emit.hpp"

#include <chrono>
#include <future>
#include <thread>

class Elections {
public:
    explicit Elections(etcd::Client &client) : client_(client) {}

    /// Executes a command about elections. Returns false if `what` is another command.
    bool execute(const std::string &what, const std::string &line)
    {
        const auto key = string_field(line, "key"), identity = string_field(line, "identity");
        etcd::ElectionOptions options;
        options.ttl = etcd::Milliseconds(number_field(line.c_str(), "ttl_ms"));
        if (what == "campaign") {
            emit(R"({"event":"campaigning","key":)", json_string(key), "}");
            emit_leading(client_.campaign(key, identity, options));
        } else if (what == "is_leader") {
            emit(R"({"event":"leads","leads":)", leadership_.is_leader() ? "true" : "false", R"(,"at_ns":)", boottime_ns(), "}");
        } else if (what == "lead_put") {
            // Leadership::put would refuse locally after a loss. Here etcd must decide.
            const auto txn = etcd::Txn().guarded_by(leadership_).then(etcd::Op::put(key, string_field(line, "value")));
            emit(R"({"event":"written","revision":)", client_.kv().commit(txn).revision, "}");
        } else if ((what == "proclaim" || what == "resign") && leadership_.get() == nullptr) {
            emit(R"({"event":"failed","do":")", what, R"(","kind":"Unknown","message":"no leadership"})");
        } else if (what == "proclaim") {
            leadership_.proclaim(identity);
            emit(R"({"event":"proclaimed","at_ns":)", boottime_ns(), "}");
        } else if (what == "resign") {
            leadership_.resign();
            emit(R"({"event":"resigned","at_ns":)", boottime_ns(), "}");
        } else if (what == "observe") {
            observation_ = client_.observe(key, [](const std::optional<etcd::Leader> &leader, const etcd::Error &problem) {
                if (problem)
                    emit_failure("observe", problem);
                else
                    emit_leader(leader);
            });
        } else if (what == "candidacy") {
            start_candidacy(key, identity, options, string_field(line, "journal"));
        } else {
            return false;
        }
        return true;
    }

private:
    void emit_leading(etcd::Leadership leadership)
    {
        emit(R"({"event":"leading","key":")", leadership.key(), R"(","identity":)", json_string(leadership.identity()),
            R"(,"token":)", leadership.token(), R"(,"at_ns":)", boottime_ns(), "}");
        lost_ = leadership.on_lost([] { emit(R"({"event":"lost","at_ns":)", boottime_ns(), "}"); });
        leadership_ = std::move(leadership);
    }

    static void emit_leader(const std::optional<etcd::Leader> &leader)
    {
        if (leader)
            emit(R"({"event":"observed","identity":)", json_string(leader->identity()), R"(,"token":)", leader->token(),
                R"(,"revision":)", leader->revision(), R"(,"at_ns":)", boottime_ns(), "}");
        else
            emit(R"({"event":"observed","identity":null,"token":null,"revision":null,"at_ns":)", boottime_ns(), "}");
    }

    /// Leads whenever the candidacy wins, inside the handler, because a slow handler delays only its own subscription.
    void start_candidacy(const std::string &key, const std::string &identity, const etcd::ElectionOptions &options,
               const std::string &journal)
    {
        // The handler may be called before `candidacy_` is set, so it waits for this.
        auto candidacy_set = std::make_shared<std::promise<void>>();
        const auto candidacy_is_set = candidacy_set->get_future().share();
        candidacy_ = client_.candidacy(
            key, identity, options,
            [this, identity, journal, candidacy_is_set](const etcd::CandidacyState &state, const etcd::Error &problem) {
                if (problem)
                    return emit_failure("candidacy", problem);
                candidacy_is_set.wait();
                const auto leadership = candidacy_.leadership();
                if (state.standing == etcd::Standing::leading && leadership)
                    lead(*leadership, identity, journal);
            });
        candidacy_set->set_value();
    }

    /// Reports from when until when this process believed that it led, like `lead` in tests/src/bin/agent/main.rs. The
    /// time is read before each check, so that a pause in between never makes the belief look longer.
    /// Continues to write after the loss, so that etcd must refuse the writes. `journal` is the key to which each
    /// leader writes its fencing token.
    void lead(const etcd::Leadership &leadership, const std::string &identity, const std::string &journal)
    {
        const auto token = leadership.token();
        const auto from = boottime_ns();
        auto until = from;
        if (!leadership.is_leader())
            return;
        emit(R"({"event":"leading","identity":)", json_string(identity), R"(,"token":)", token, R"(,"at_ns":)", from,
             "}");
        // These requests run on other threads, so that the checks of the leadership do not wait for them. etcd may
        // refuse them.
        std::future<void> writing, proclaiming;
        const auto is_idle = [](const std::future<void> &work) {
            return !work.valid() || work.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
        };
        for (int turn = 0, turns_since_loss = 0; turns_since_loss < 100; ++turn) {
            const auto moment = boottime_ns();
            if (turns_since_loss == 0 && leadership.is_leader())
                until = moment;
            else
                ++turns_since_loss;
            if (turn % 20 == 0 || turns_since_loss == 1) {
                emit(R"({"event":"believes","token":)", token, R"(,"from_ns":)", from, R"(,"until_ns":)", until, "}");
                if (is_idle(writing))
                    writing = std::async(std::launch::async, [&] {
                        etcd::Error error;
                        const auto put = etcd::Op::put(journal, std::to_string(token));
                        client_.kv().commit(etcd::Txn().guarded_by(leadership).then(put), {}, error);
                    });
            }
            if (turn % 200 == 199 && is_idle(proclaiming))
                proclaiming = std::async(std::launch::async, [&, turn] {
                    etcd::Error error;
                    leadership.proclaim(identity + "#" + std::to_string(turn), {}, error);
                });
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
        }
    }

    etcd::Client &client_;
    etcd::Leadership leadership_;
    etcd::Candidacy candidacy_;
    etcd::Subscription lost_, observation_;
};

#endif
