//! Work that only the leader does.

use std::ops::ControlFlow;
use std::pin::pin;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::FutureExt;
use gocore_etcd_core::{Client, ClientConfig, ErrorKind, Leadership};
use gocore_etcd_tests::fixtures::{is_pending_for_a_while, without_timers};
use gocore_etcd_tests::{Log, Proxy, Server, eventually};
use tokio::sync::mpsc;
use tokio::time::{advance, timeout};

use crate::fixtures::{TTL, WAIT_TIMEOUT, campaign_result, candidates, client_of, spawn_campaign, until_candidates};

/// Counts running work until it is dropped.
struct RunningWork(Arc<AtomicU32>);

impl RunningWork {
    fn start(count: &Arc<AtomicU32>) -> RunningWork {
        count.fetch_add(1, Ordering::SeqCst);
        RunningWork(count.clone())
    }
}

impl Drop for RunningWork {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

#[tokio::test]
async fn work_that_breaks_resigns_and_returns_its_value_and_work_that_continues_lets_others_lead() {
    let server = Server::plain().await;
    let (ours, other, etcd) = (client_of(&server).await, client_of(&server).await, server.client().await);
    let mut fencing_tokens = Vec::new();
    let warm_up = spawn_campaign(&other, "warm-up", "other", TTL);
    campaign_result(warm_up).await.expect("campaign").resign().await.expect("resign");
    let run = ours.run_as_leader("k", "me", TTL, |leadership: Arc<Leadership>| {
        fencing_tokens.push(leadership.token());
        let (last, other, etcd) = (fencing_tokens.len() == 2, other.clone(), etcd.clone());
        async move {
            assert!(leadership.is_leader());
            if last {
                return ControlFlow::Break("done");
            }
            drop(spawn_campaign(&other, "k", "other", TTL));
            until_candidates(&etcd, "k", 2).await;
            ControlFlow::Continue(())
        }
    });
    assert_eq!(timeout(WAIT_TIMEOUT, run).await.expect("ends").expect("run"), "done");
    assert!(fencing_tokens[1] > fencing_tokens[0] + 1, "another has led in between: {fencing_tokens:?}");
    assert_eq!(candidates(&etcd, "k").await, Vec::<String>::new(), "resigned");
}

#[tokio::test]
async fn work_is_stopped_when_the_leadership_is_lost_and_restarted_until_the_client_closes() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let (started, mut starts) = mpsc::unbounded_channel();
    let running = Arc::new(AtomicU32::new(0));
    let run = |key: &'static str| {
        let (ours, started, running) = (ours.clone(), started.clone(), running.clone());
        tokio::spawn(async move {
            let work = |leadership: Arc<Leadership>| {
                let (started, running) = (started.clone(), RunningWork::start(&running));
                async move {
                    started.send(leadership.token()).expect("the test continues");
                    let _running = running;
                    std::future::pending::<ControlFlow<()>>().await
                }
            };
            ours.run_as_leader(key, "me", TTL, work).await
        })
    };
    let task = run("k");
    let mut last = 0;
    for round in 0..3 {
        let token = timeout(WAIT_TIMEOUT, starts.recv()).await.expect("begun").expect("the work continues");
        assert!(token > last && running.load(Ordering::SeqCst) == 1, "round {round}");
        last = token;
        etcd.kv_client().delete(candidates(&etcd, "k").await[0].as_str(), None).await.expect("delete");
    }
    timeout(WAIT_TIMEOUT, starts.recv()).await.expect("begun").expect("the work continues");
    task.abort();
    until_candidates(&etcd, "k", 0).await;
    eventually(WAIT_TIMEOUT, "the work was dropped", async || (running.load(Ordering::SeqCst) == 0).then_some(()))
        .await;

    let task = run("closed");
    timeout(WAIT_TIMEOUT, starts.recv()).await.expect("begun").expect("the work continues");
    ours.close().await.expect("close");
    let ended = timeout(WAIT_TIMEOUT, task).await.expect("ends").expect("no panic");
    assert_eq!(ended.expect_err("closed").kind(), ErrorKind::Closed);
    assert_eq!(running.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn work_that_resigns_by_itself_is_not_stopped() {
    let server = Server::plain().await;
    let ours = client_of(&server).await;
    let done = ours.run_as_leader("k", "me", TTL, async |leadership: Arc<Leadership>| {
        leadership.resign().await.expect("resign");
        // `run_as_leader` looks for a loss each time before it polls the work.
        leadership.lost().await;
        tokio::task::yield_now().await;
        ControlFlow::Break(leadership.is_leader())
    });
    assert!(!timeout(WAIT_TIMEOUT, done).await.expect("ends").expect("run"));
}

#[tokio::test]
async fn restarted_work_does_not_queue_behind_itself_when_it_could_not_resign() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let config = ClientConfig::new([proxy.endpoint()]).request_timeout(Duration::from_millis(500));
    let client = Client::connect(config).await.expect("connect");
    let log = Log::capture("gocore_etcd_core::election=debug");
    // A program may keep its references to the leadership.
    let kept = Mutex::new(Vec::new());
    let (proxy, kept) = (&proxy, &kept);
    let lead_twice = client.run_as_leader("k", "me", Duration::from_secs(60), |leadership: Arc<Leadership>| {
        kept.lock().expect("not poisoned").push(leadership);
        async move {
            if kept.lock().expect("not poisoned").len() == 2 {
                return ControlFlow::Break(());
            }
            // From here on nothing is forwarded, so the resignation gets no response.
            proxy.black_hole();
            ControlFlow::Continue(())
        }
    });
    let heal = async {
        log.until(WAIT_TIMEOUT, &["resigning after the work failed"]).await;
        proxy.end_fault();
        std::future::pending().await
    };
    tokio::select! {
        ended = timeout(WAIT_TIMEOUT, lead_twice) => ended.expect("it leads again").expect("run"),
        () = heal => {}
    }
}

#[tokio::test]
async fn an_error_of_the_work_resigns_and_is_returned_unless_the_leadership_was_lost_before() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let mut starts = 0;
    let run = ours.run_as_leader_fallible("k", "me", TTL, |leadership: Arc<Leadership>| {
        starts += 1;
        let (first, etcd) = (starts == 1, etcd.clone());
        async move {
            if first {
                // Delete the key before it is watched, so that the write is the first to detect the loss.
                etcd.kv_client().delete(candidates(&etcd, "k").await.remove(0), None).await?;
            }
            leadership.put("/data", "mine").await?;
            Ok::<_, Box<dyn std::error::Error>>(ControlFlow::Break("no number".parse::<u32>()?))
        }
    });
    let error = timeout(WAIT_TIMEOUT, Box::pin(run)).await.expect("ends").expect_err("the work's own");
    assert!(error.is::<std::num::ParseIntError>(), "{error}");
    assert_eq!((starts, candidates(&etcd, "k").await), (2, vec![]), "restarted once, and resigned");
    let refused = ours.run_as_leader_fallible("", "me", TTL, async |_| Ok(ControlFlow::Break(())));
    assert_eq!(refused.await.map_err(|error: gocore_etcd_core::Error| error.kind()), Err(ErrorKind::InvalidArgument));
}

#[tokio::test]
async fn closing_keeps_the_leadership_until_the_work_reaches_an_await_or_the_time_is_up() {
    let server = Server::plain().await;
    let (other, log) = (client_of(&server).await, Log::capture("warn"));
    for ends_in_time in [true, false] {
        let client = client_of(&server).await;
        let ((started, mut leaderships), (end_step, step)) = (mpsc::unbounded_channel(), std::sync::mpsc::channel());
        let (leader, runtime) = (client.clone(), tokio::runtime::Handle::current());
        let run = tokio::task::spawn_blocking(move || {
            runtime.block_on(leader.run_as_leader("k", "me", TTL, |leadership| async {
                started.send(leadership).expect("the test waits");
                step.recv().expect("the test ends the step");
                std::future::pending::<ControlFlow<()>>().await
            }))
        });
        let leadership = leaderships.recv().await.expect("it leads");
        // The test moves the clock, so that no limit passes because etcd is slow.
        without_timers(async {
            assert!(is_pending_for_a_while(client.close()).await, "it waits");
            assert!(!leadership.is_leader() && other.leader("k").await.expect("read").is_some());
            let mut closing = pin!(client.close_within(Duration::from_secs(2)));
            assert!(is_pending_for_a_while(&mut closing).await);
            if ends_in_time {
                end_step.send(()).expect("the work waits");
            } else {
                advance(Duration::from_millis(1010)).await;
            }
            closing.await.expect("a second call shortens the wait");
        })
        .await;
        assert_eq!(other.leader("k").await.expect("read").is_none(), ends_in_time);
        assert_eq!(leadership.loss().await, !ends_in_time);
        assert_eq!(log.lines(&["whose work still runs", leadership.key()]).len(), usize::from(!ends_in_time));
        end_step.send(()).ok();
        assert_eq!(run.await.expect("no panic").expect_err("closed").kind(), ErrorKind::Closed);
    }
}

#[tokio::test]
async fn closing_does_not_wait_for_work_in_the_calling_task() {
    let server = Server::plain().await;
    let (client, log, started) = (client_of(&server).await, Log::capture("warn"), tokio::sync::Notify::new());
    let mut run = Box::pin(client.run_as_leader("k", "me", TTL, |_| {
        started.notify_one();
        std::future::pending::<ControlFlow<()>>()
    }));
    tokio::select! {
        ended = &mut run => panic!("{ended:?}"),
        () = started.notified() => client.close().await.expect("close"),
    }
    assert_eq!(log.lines(&["whose work still runs"]), [""; 0]);
}

#[tokio::test]
async fn work_that_continues_runs_again_without_a_pause() {
    let server = Server::plain().await;
    let (ours, mut rounds) = (client_of(&server).await, 0);
    let run = ours.run_as_leader("k", "me", 100 * TTL, |_| {
        rounds += 1;
        std::future::ready(if rounds < 5 { ControlFlow::Continue(()) } else { ControlFlow::Break(rounds) })
    });
    assert_eq!(without_timers(Box::pin(run)).await.expect("run"), 5);
}

#[tokio::test]
async fn the_value_of_work_does_not_count_after_a_loss_that_has_not_dropped_it() {
    let server = Server::plain().await;
    let (ours, mut rounds) = (client_of(&server).await, 0);
    let delete_leader = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        let leaders = gocore_etcd_core::Range::prefix("/go-core/elections/");
        runtime.block_on(async { client_of(&server).await.kv().delete(leaders).await }).expect("delete")
    };
    let run = ours.run_as_leader("k", "me", TTL, |_| {
        rounds += 1;
        // It does not await, so it cannot be dropped before it returns.
        if rounds == 1 {
            std::thread::scope(|scope| scope.spawn(delete_leader).join().expect("no panic"));
        }
        std::future::ready(ControlFlow::Break(rounds))
    });
    assert_eq!(timeout(WAIT_TIMEOUT, run).await.expect("ends").expect("run"), 2);
}

#[tokio::test]
async fn the_value_of_work_does_not_count_after_closing_has_begun_unless_it_had_resigned() {
    let server = Server::plain().await;
    for resigns in [false, true] {
        let ours = &client_of(&server).await;
        let run = ours.run_as_leader("k", "me", TTL, |leadership| async move {
            if resigns {
                leadership.resign().await.expect("resign");
            }
            assert!(ours.close().now_or_never().is_none(), "closing goes on in the background");
            ControlFlow::Break(())
        });
        let ended = timeout(WAIT_TIMEOUT, run).await.expect("ends").map_err(|error| error.kind());
        assert_eq!(ended, if resigns { Ok(()) } else { Err(ErrorKind::Closed) });
        ours.close().await.expect("close");
    }
}

#[tokio::test]
async fn work_that_fails_in_an_outage_runs_again_but_not_after_a_later_answer_or_a_wait_for_another_program() {
    let server = Server::plain().await;
    let (proxy, log) = (&Proxy::start(server.address()), Log::capture("warn"));
    let ours = &Client::connect(ClientConfig::new([proxy.endpoint()])).await.expect("connect");
    let read_in_an_outage = || async {
        proxy.black_hole();
        let read = ours.kv().with_timeout(Duration::from_millis(200)).get("/k").await;
        proxy.end_fault();
        read
    };
    let mut rounds = 0;
    let run = ours.run_as_leader_fallible("k", "me", 10 * TTL, |_| {
        rounds += 1;
        async move {
            let failure = read_in_an_outage().await.expect_err("no answer");
            if rounds == 1 {
                return Err::<ControlFlow<()>, _>(Box::<dyn std::error::Error>::from(failure.to_string()));
            }
            ours.kv().get("/k").await?;
            ours.kv().wait_for("/never", Duration::from_millis(300)).await?;
            unreachable!("nobody writes that key")
        }
    });
    let error = timeout(2 * WAIT_TIMEOUT, Box::pin(run)).await.expect("ends").expect_err("the wait's");
    assert!(rounds == 2 && error.to_string().contains("has not appeared"), "{rounds}: {error}");
    assert_eq!(log.lines(&["failed in an outage", "kv.get"]).len(), 1);
}

#[tokio::test]
async fn work_runs_again_after_an_outage_that_has_cost_a_lock_or_a_short_wait() {
    let server = Server::plain().await;
    let proxy = &Proxy::start(server.address());
    let ours = &Client::connect(ClientConfig::new([proxy.endpoint()])).await.expect("connect");
    ours.kv().put("/ready", "").await.expect("put");
    let mut rounds = 0;
    let run = ours.run_as_leader_fallible("k", "me", Duration::from_secs(600), |_| {
        rounds += 1;
        async move {
            if rounds == 1 {
                proxy.black_hole();
                let found = ours.kv().wait_for("/ready", Duration::from_millis(300)).await;
                proxy.end_fault();
                found?;
            } else if rounds == 2 {
                let lock = ours.lock("inner", Duration::from_secs(2)).await?;
                proxy.black_hole();
                lock.lost().await;
                proxy.end_fault();
                let is_back = async || ours.kv().get("/ready").await.ok().filter(|_| ours.is_connected());
                eventually(WAIT_TIMEOUT, "etcd is back", is_back).await;
                lock.put("/k", "").await?;
            }
            Ok::<_, gocore_etcd_core::Error>(ControlFlow::Break(rounds))
        }
    });
    assert_eq!(timeout(2 * WAIT_TIMEOUT, Box::pin(run)).await.expect("ends").expect("no outage ends it"), 3);
}
