//! Large bodies and long HTTP/2 streams through a Gateway.

use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};

use perf_e2e::{Up, rss_mib, wait_for};

/// Size of a large body.
const LARGE_BYTES: u64 = 192 * 1024 * 1024;

#[test]
fn large_bodies_are_streamed_in_constant_memory() {
    let up = Up::start("quickstart");
    let (address, port, _) = up.binding("team-a", "web", 80);
    let large = up.data.join("large");
    let file = fs::File::create(&large).unwrap();
    file.set_len(LARGE_BYTES).unwrap();
    let shards = up.children("shard-proxy");
    let max_rss = || {
        let rss = shards.iter().map(|pid| rss_mib(*pid));
        rss.fold(0.0, f64::max)
    };
    let before = max_rss();
    for protocol in ["--http1.1", "--http2-prior-knowledge"] {
        // The backend echoes the body while it receives it, so both directions are busy at the same time.
        let received = up.shell(&format!(
            "curl -s -f -m 120 {protocol} -H 'Host: shop.team-a.test' -T {} http://{address}:{port}/echo | wc -c",
            large.display()
        ));
        assert_eq!(received.trim().parse(), Ok(LARGE_BYTES), "{protocol}");
    }
    let grown = max_rss() - before;
    assert!(grown < 24.0, "a shard grew by {grown:.1} MiB");
}

#[test]
fn open_http2_streams_continue_when_their_route_changes() {
    let up = Up::start("quickstart");
    let (address, port, _) = up.binding("team-a", "web", 80);
    // An upload over HTTP/2 whose second half follows the changes.
    let mut slow = Command::new("sh")
        .arg("-c")
        .arg(format!(
            "curl -s -f -m 120 --http2-prior-knowledge -X POST -H 'Expect:' \
             -H 'Host: shop.team-a.test' -T - http://{address}:{port}/echo | wc -c"
        ))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let (mut upload, half) = (slow.stdin.take().unwrap(), vec![0; 1_500_000]);
    // This is more than the pipe holds, so the stream is open afterwards.
    upload.write_all(&half).unwrap();
    for (from, to) in [("weight: 80", "weight: 0"), ("weight: 0", "weight: 80")] {
        let lines = up.output().matches("HTTPRoute team-a/shop").count();
        up.edit("team-a.yaml", |text| text.replacen(from, to, 1));
        wait_for("the change", || {
            let more = up.output().matches("HTTPRoute team-a/shop").count() > lines;
            more.then_some(())
        });
    }
    let running = slow.try_wait().unwrap().is_none();
    upload.write_all(&half).unwrap();
    drop(upload);
    let output = slow.wait_with_output().unwrap();
    assert_eq!(String::from_utf8(output.stdout).unwrap().trim(), "3000000");
    assert!(running, "the upload ended before the last change");
}
