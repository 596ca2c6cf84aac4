//! A request must not cross the moment at which an endpoint closes an idle connection.

use std::time::Duration;

use api_snapshot::facts::{Backend, BackendProtocol, Endpoint, EndpointAddress};

use crate::support::{HOUR, Scripted, Shard, backend_key, rule, status, wait_for};

const GET: &[u8] = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n";
const POST: &[u8] = b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\na";
const SILENT: &str = "HTTP/1.1 204 \r\n\r\n";
const SHORT: &str = "HTTP/1.1 204 \r\nKeep-Alive: timeout=1, max=9\r\n\r\n";
const LONG: &str = "HTTP/1.1 204 \r\nKeep-Alive: timeout=3600\r\n\r\n";
const PAUSE: Duration = Duration::from_millis(600);

#[test]
fn a_connection_is_left_before_its_endpoint_can_close_it() {
    let soon = PAUSE / 2;
    for (response, annotation_ms, unrepeatable_idle_max, request, is_reused) in [
        (SHORT, None, HOUR, GET, false),
        (LONG, None, soon, POST, true),
        (SILENT, None, soon, POST, false),
        (SILENT, None, soon, GET, true),
        (LONG, Some(1000), HOUR, GET, false),
        (SILENT, Some(3_600_000), soon, POST, true),
    ] {
        let backend = Scripted::answering(response);
        let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
            config.unrepeatable_idle_max = unrepeatable_idle_max;
        });
        let address = EndpointAddress::Ip(backend.address.ip());
        let fact = Backend {
            protocol: BackendProtocol::Http1,
            endpoints: vec![Endpoint::new(address, backend.address.port())],
            wake_timeout_ms: None,
            retry_constraint: None,
            keep_alive_ms: annotation_ms,
            shard_zones: None,
            settings: None,
        };
        shard.plane.set_backend(&backend_key("a"), &fact);
        assert_eq!(status(&shard.ask(GET)), 204);
        std::thread::sleep(PAUSE);
        assert_eq!(status(&shard.ask(request)), 204);
        let case = format!("{response} {annotation_ms:?} {}", request.escape_ascii());
        assert_eq!(backend.connections() == 1, is_reused, "{case}");
    }
}

#[test]
fn rare_posts_use_a_connection_again_once_the_endpoint_has_kept_one_for_longer() {
    let backend = Scripted::answering(SILENT);
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.unrepeatable_idle_max = PAUSE / 2;
    });
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    wait_for(|| {
        let before = backend.connections();
        assert_eq!(status(&shard.ask(POST)), 204);
        std::thread::sleep(PAUSE);
        (backend.connections() == before).then_some(())
    });
}
