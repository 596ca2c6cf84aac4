//! The tasks of these tests charge fixed times, so the results do not depend on the speed of the machine.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::future::poll_fn;
use std::task::{Poll, Waker};

use api::TenantId;
use tokio::task::{JoinHandle, spawn_local, yield_now};

use super::*;

fn tenant(scheduler: &Rc<Scheduler>, weight: u32) -> Rc<TenantQueue> {
    let tenant = Tenant::new(TenantId::Tenant(weight.to_string()));
    tenant.account.set(weight, Default::default(), 1.0);
    scheduler.queue(&tenant)
}

/// A task that always has work, and needs `micros` for each poll.
fn flood(queue: &Rc<TenantQueue>, micros: u64) -> JoinHandle<()> {
    let (queue, mut ticket) = (Rc::clone(queue), None);
    spawn_local(poll_fn(move |cx| {
        ticket = ticket.take().or_else(|| queue.enter(cx.waker()));
        if ticket.as_ref().is_none_or(|ticket| ticket.has_turn.get()) {
            queue.charge(Duration::from_micros(micros));
            ticket = None;
            cx.waker().wake_by_ref();
        }
        Poll::Pending
    }))
}

async fn rounds(scheduler: &Scheduler, count: i64) {
    let (end, deadline) = (
        scheduler.round.get() + count,
        Instant::now() + Duration::from_secs(30),
    );
    while scheduler.round.get() < end {
        assert!(Instant::now() < deadline, "the rounds have stopped");
        yield_now().await;
    }
}

#[tokio::test(flavor = "local")]
async fn weights_decide_and_not_the_number_or_the_cost_of_tasks() {
    let scheduler = Rc::<Scheduler>::default();
    scheduler.start(Duration::from_millis(50));
    let [one, two, four, quiet] = [1, 2, 4, 1].map(|weight| tenant(&scheduler, weight));
    let many: Vec<_> = (0..500).map(|_| flood(&one, 10)).collect();
    let _others = [flood(&two, 1000), flood(&four, 30), flood(&four, 30)];
    rounds(&scheduler, 1000).await;
    let [one, two, four] = [&one, &two, &four].map(|queue| queue.publish().as_secs_f64());
    assert!(
        (two / one - 2.0).abs() < 0.1 && (four / one - 4.0).abs() < 0.2,
        "{one} {two} {four}"
    );
    assert!(
        quiet.enter(Waker::noop()).is_none(),
        "a tenant below its share does not wait"
    );
    // Some of them wait, and one may have the turn.
    for task in many {
        task.abort();
        rounds(&scheduler, 1).await;
    }
}

#[test]
fn only_a_lasting_queue_is_an_overload() {
    let queue = tenant(&Rc::default(), 100);
    queue.charge(Duration::from_secs(1));
    let (ticket, now) = (queue.enter(Waker::noop()).unwrap(), Instant::now());
    let overloaded = [200, 600, 700].map(|millis| {
        ticket.record_wait(now + Duration::from_millis(millis));
        queue.is_overloaded()
    });
    assert_eq!(overloaded, [false, false, true]);
}

fn thread_name() -> Option<String> {
    std::thread::current().name().map(str::to_owned)
}

/// Also extends the time limit, because parallel tests starve the thread.
fn enable_offloading(scheduler: &Scheduler) {
    scheduler.offload.is_useful.set(true);
    scheduler
        .offload
        .starved_after
        .set(Duration::from_secs(3600));
}

#[tokio::test]
async fn the_worker_takes_back_a_computation_that_does_not_start() {
    let scheduler = Rc::<Scheduler>::default();
    enable_offloading(&scheduler);
    let (first, second) = (tenant(&scheduler, 1), tenant(&scheduler, 2));
    let (release, released) = std::sync::mpsc::channel();
    let blocking = first.offload(move || released.recv_timeout(Duration::from_secs(30)));
    let waiting = async {
        scheduler
            .offload
            .starved_after
            .set(Duration::from_millis(1));
        assert_eq!(second.offload(thread_name).await.value, thread_name());
        release.send(()).unwrap();
    };
    tokio::join!(biased; blocking, waiting);
}

#[tokio::test]
async fn only_a_shared_worker_with_time_left_offloads() {
    let scheduler = Rc::<Scheduler>::default();
    let queue = tenant(&scheduler, 1);
    let computed = queue.offload(thread_name).await;
    assert_eq!(
        (computed.value, computed.is_offloaded),
        (thread_name(), false)
    );
    assert_eq!(queue.publish(), Duration::ZERO);

    enable_offloading(&scheduler);
    let computed = queue.offload(thread_name).await;
    assert_eq!(computed.value.as_deref(), Some("handshakes"));
    assert!(computed.is_offloaded);
    assert!(queue.publish() > Duration::ZERO, "the tenant pays");
}

#[tokio::test]
async fn a_burst_of_computations_does_not_precede_that_of_another_tenant() {
    let scheduler = Rc::<Scheduler>::default();
    enable_offloading(&scheduler);
    let (noisy, quiet) = (tenant(&scheduler, 1), tenant(&scheduler, 2));
    let (log, order) = std::sync::mpsc::channel();
    let note = |name: &'static str| {
        let log = log.clone();
        move || log.send(name).unwrap()
    };
    // The first computation must not end before the others have begun to wait.
    let (release, released) = std::sync::mpsc::channel();
    let first = note("noisy");
    tokio::join!(
        biased;
        noisy.offload(move || released.recv().map(|()| first())),
        noisy.offload(note("noisy")),
        noisy.offload(note("noisy")),
        quiet.offload(note("quiet")),
        async { release.send(()).unwrap() },
    );
    let order: Vec<_> = order.try_iter().collect();
    assert_eq!(order.len(), 4);
    assert_eq!(order.iter().position(|name| *name == "quiet"), Some(1));
}

#[tokio::test]
async fn a_starved_thread_gets_no_more_computations() {
    let scheduler = Rc::<Scheduler>::default();
    let default_limit = scheduler.offload.starved_after.get();
    enable_offloading(&scheduler);
    let queue = tenant(&scheduler, 1);
    let (release, released) = std::sync::mpsc::channel();
    let slow = move || {
        released
            .recv()
            .map(|()| std::thread::sleep(Duration::from_millis(60)))
    };
    let shorten = async {
        scheduler.offload.starved_after.set(default_limit);
        release.send(()).unwrap();
    };
    let (computed, ()) = tokio::join!(biased; queue.offload(slow), shorten);
    assert!(computed.is_offloaded);
    assert!(!queue.offload(|| ()).await.is_offloaded);
}
