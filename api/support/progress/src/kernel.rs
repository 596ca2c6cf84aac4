//! What Linux reports about the threads of this process. See `proc_pid_status(5)`.

use std::fs;
use std::time::Duration;

use crate::judge::{Kernel, Sample, State, ThreadId};

/// The unit of times in `/proc` (`USER_HZ`), milliseconds.
const TICK_MS: u64 = 10;

/// The id of the current thread. `gettid` would differ if `/proc` is of another PID namespace.
pub(crate) fn own_thread() -> Option<ThreadId> {
    let path = fs::read_link("/proc/thread-self").ok()?;
    path.file_name()?.to_str()?.parse().ok().map(ThreadId)
}

/// The kernel that runs this process.
pub(crate) struct Linux;

impl Kernel for Linux {
    fn threads(&self) -> Vec<ThreadId> {
        let entries = fs::read_dir("/proc/self/task").into_iter().flatten();
        entries
            .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok())
            .map(ThreadId)
            .collect()
    }

    fn sample(&self, ThreadId(thread): ThreadId) -> Option<Sample> {
        let read = |file| fs::read_to_string(format!("/proc/self/task/{thread}/{file}")).ok();
        parse(&read("status")?, &read("stat")?)
    }
}

fn parse(status: &str, stat: &str) -> Option<Sample> {
    let field = |name: &str| {
        let mut lines = status.lines();
        lines.find_map(|line| Some(line.strip_prefix(name)?.trim()))
    };
    let number = |name| field(name)?.split(' ').next()?.parse::<u64>().ok();
    // The name in parentheses can contain anything.
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
    let state = match fields.next()? {
        "R" => State::Runnable,
        "S" => State::Sleeping,
        "D" => State::InKernel,
        "t" | "T" => State::Stopped,
        _ => return None,
    };
    let user_and_system = fields.skip(10).take(2);
    let ticks: Option<u64> = user_and_system.map(|time| time.parse::<u64>().ok()).sum();
    Some(Sample {
        name: field("Name:")?.to_owned(),
        state,
        cpu: Duration::from_millis(ticks? * TICK_MS),
        sleeps: number("voluntary_ctxt_switches:").unwrap_or(0),
        // A sandbox can lack the first field.
        memory_mib: number("RssAnon:").or_else(|| number("VmRSS:")).unwrap_or(0) / 1024,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_has_the_fields_of_both_files() {
        let status = "Name:\ta) b\nVmRSS:\t 9000 kB\nRssAnon:\t    4096 kB\n\
            voluntary_ctxt_switches:\t7\nnonvoluntary_ctxt_switches:\t90\n";
        let stat = "12 (a) b) t 1 12 12 0 -1 4194304 100 0 0 0 30 4 500 600 20 0 9 0";
        let expected = Sample {
            name: "a) b".into(),
            state: State::Stopped,
            cpu: Duration::from_millis(340),
            sleeps: 7,
            memory_mib: 4,
        };
        assert_eq!(parse(status, stat), Some(expected));
    }

    #[test]
    fn the_current_thread_is_listed_and_runnable() {
        let own = own_thread().filter(|own| Linux.threads().contains(own));
        let state = own
            .and_then(|own| Linux.sample(own))
            .map(|sample| sample.state);
        assert_eq!(state, Some(State::Runnable));
    }
}
