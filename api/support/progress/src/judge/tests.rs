use std::cell::Cell;

use super::State::{InKernel, Runnable, Sleeping, Stopped};
use super::*;

/// A thread that does the same in each round.
#[derive(Clone, Copy)]
struct Actor {
    /// `None` if it has no pulse.
    kind: Option<Kind>,
    state: State,
    cpu_ms: u64,
    beats: bool,
    wakes: bool,
    is_in_declared_wait: bool,
    drives_timers: bool,
}

fn late(kind: Kind, state: State) -> Actor {
    Actor {
        kind: Some(kind),
        state,
        cpu_ms: 0,
        beats: false,
        wakes: false,
        is_in_declared_wait: false,
        drives_timers: false,
    }
}

impl Actor {
    fn using(self, cpu_ms: u64) -> Self {
        Self { cpu_ms, ..self }
    }

    fn beating(mut self) -> Self {
        self.beats = true;
        self
    }

    fn waking(mut self) -> Self {
        self.wakes = true;
        self
    }

    fn in_wait(mut self) -> Self {
        self.is_in_declared_wait = true;
        self
    }

    fn without_pulse(self) -> Self {
        Self { kind: None, ..self }
    }
}

struct Process {
    actors: Vec<Actor>,
    memory_mib: u64,
    rounds: u32,
    samples: Cell<u32>,
    judge: Judge,
}

impl Kernel for Process {
    fn threads(&self) -> Vec<ThreadId> {
        (0..self.actors.len() as u32).map(ThreadId).collect()
    }

    fn sample(&self, ThreadId(thread): ThreadId) -> Option<Sample> {
        self.samples.set(self.samples.get() + 1);
        let (actor, rounds) = (self.actors[thread as usize], u64::from(self.rounds));
        Some(Sample {
            name: thread.to_string(),
            state: actor.state,
            cpu: Duration::from_millis(actor.cpu_ms * rounds),
            sleeps: u64::from(actor.wakes) * rounds,
            memory_mib: self.memory_mib,
        })
    }
}

impl Process {
    fn new(actors: &[Actor]) -> Self {
        Self {
            actors: actors.to_vec(),
            memory_mib: 0,
            rounds: 0,
            samples: Cell::new(0),
            judge: Judge::default(),
        }
    }

    /// The first verdict in this time. Its time begins with the round that has seen the last beat.
    fn run(&mut self, seconds: u32) -> String {
        for _ in 0..2 * seconds {
            let readings: Vec<Reading> = (self.threads().into_iter().zip(&self.actors))
                .filter_map(|(thread, actor)| {
                    Some(Reading {
                        thread,
                        kind: actor.kind?,
                        drives_timers: actor.drives_timers,
                        beats: u64::from(actor.beats) * u64::from(self.rounds / 2),
                        is_in_declared_wait: actor.is_in_declared_wait,
                        task: None,
                    })
                })
                .collect();
            let (mut judge, now) = (std::mem::take(&mut self.judge), ROUND * self.rounds);
            let stuck = judge.round(now, &readings, self);
            self.judge = judge;
            self.rounds += 1;
            if let Some(Stuck { thread, cause, .. }) = stuck {
                return format!("{thread} {} at {now:?}", cause.as_str());
            }
        }
        "none".into()
    }
}

#[track_caller]
fn check(actors: &[Actor], expected: &str) {
    assert_eq!(Process::new(actors).run(3600), expected);
}

#[test]
fn a_stuck_worker_leaves_time_to_end_the_process_within_six_seconds() {
    let busy = late(Kind::Traffic, Runnable).using(500).beating();
    let worker = |state| late(Kind::Traffic, state);
    check(&[busy, worker(Stopped)], "1 stopped at 3s");
    check(&[busy, worker(Sleeping)], "1 blocked at 3s");
    check(&[busy, worker(Sleeping).waking()], "1 blocked at 3s");
    check(&[busy, worker(Runnable).using(500)], "1 spinning at 2s");
    check(&[busy, worker(Runnable).using(170)], "1 spinning at 4s");
    let password_check = late(Kind::Helper, Runnable).using(100).in_wait();
    check(&[password_check, worker(Sleeping)], "1 blocked at 3s");
    let frozen_disk = late(Kind::Helper, InKernel).in_wait();
    check(&[frozen_disk, worker(Sleeping)], "1 blocked at 3s");
}

#[test]
fn time_without_a_cpu_does_not_count() {
    for kind in Kind::ALL {
        check(&[late(kind, Runnable)], "none");
    }
    let throttled = late(Kind::Traffic, Runnable).using(50);
    check(&[throttled], "0 spinning at 11s");
}

#[test]
fn a_pause_that_is_charged_as_cpu_time_counts_as_one_round() {
    let worker = late(Kind::Traffic, Runnable).using(60_000);
    assert_eq!(Process::new(&[worker]).run(2), "none");
}

#[test]
fn a_thread_that_waits_for_a_slow_thread_is_not_the_stuck_one() {
    let waiter = late(Kind::Traffic, Sleeping);
    check(&[waiter, late(Kind::Helper, Runnable)], "none");
    let endless = late(Kind::Control, Runnable).using(500);
    check(&[waiter, endless], "1 spinning at 11s");
    check(&[waiter, endless.without_pulse()], "1 spinning at 11s");
}

#[test]
fn a_step_gets_more_cpu_time_in_a_larger_process() {
    for (is_unoptimised, expected) in [(false, "0 spinning at 261s"), (true, "0 spinning at 1511s")]
    {
        let mut process = Process::new(&[late(Kind::Control, Runnable).using(500)]);
        (process.judge, process.memory_mib) = (Judge::new(is_unoptimised), 1016);
        assert_eq!(process.run(3600), expected);
    }
}

#[test]
fn a_slow_disk_is_no_fault_but_a_dead_one_is() {
    let (writer, waiter) = (late(Kind::Control, InKernel), late(Kind::Control, Sleeping));
    check(&[writer.waking(), waiter], "none");
    check(&[writer, waiter], "0 waiting at 121s");
    check(&[writer.in_wait()], "none");
    check(&[writer.in_wait(), waiter], "1 waiting at 121s");
    check(&[late(Kind::Traffic, InKernel)], "0 waiting at 31s");
}

#[test]
fn a_control_thread_that_wakes_gets_more_time() {
    check(&[late(Kind::Control, Sleeping)], "0 blocked at 11s");
    let retrying = late(Kind::Control, Sleeping).waking();
    check(&[retrying], "0 waiting at 120.5s");
}

#[test]
fn a_blocked_runtime_is_named_before_the_threads_that_need_its_timers() {
    let main = late(Kind::Control, Sleeping);
    let worker = Actor {
        drives_timers: true,
        ..main
    };
    check(&[main, worker], "1 blocked at 9s");
}

#[test]
fn a_thread_that_need_not_beat_can_sleep_but_not_stop_or_spin() {
    for role in [Actor::in_wait, Actor::without_pulse] {
        let actor = |state| role(late(Kind::Control, state));
        check(&[actor(Sleeping)], "none");
        check(&[actor(Sleeping).using(400)], "none");
        check(&[actor(Runnable).using(500).waking()], "none");
        check(&[actor(Stopped).waking()], "none");
        check(&[actor(Stopped)], "0 stopped at 5.5s");
        check(&[actor(Runnable).using(500)], "0 spinning at 11.5s");
    }
}

#[test]
fn threads_that_beat_are_not_sampled() {
    let mut process = Process::new(&Kind::ALL.map(|kind| late(kind, Sleeping).beating()));
    assert_eq!(process.run(60), "none");
    assert_eq!(
        (process.samples.get(), process.judge.late().count()),
        (0, 0)
    );
}

#[test]
fn the_confirmed_time_stays_before_the_last_beat_of_a_stuck_thread() {
    for (state, cpu_ms, is_stuck) in [
        (Stopped, 0, true),
        (Runnable, 100, true),
        (Runnable, 0, false),
    ] {
        let mut process = Process::new(&[late(Kind::Helper, Sleeping).beating()]);
        process.run(10);
        process.actors[0] = late(Kind::Helper, state).using(cpu_ms);
        assert_eq!(process.run(4), "none");
        assert_eq!(process.judge.late().count(), 1);
        let confirmed_at = process.judge.confirmed_at();
        assert_eq!(
            confirmed_at < Duration::from_secs(10),
            is_stuck,
            "{state:?}"
        );
    }
}
