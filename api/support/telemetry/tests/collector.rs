//! A collector that restarts loses no record, and one that cannot be trusted stops no process.

use std::process::{Command, Stdio};
use std::time::Duration;

use api_telemetry::LogFormat;
use http_body_util::{BodyExt, Empty};
use hyper::body::{Bytes, Incoming};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpListener;
use tokio::sync::mpsc;

/// Set in the child process.
const CHILD: &str = "TEST_OF_EXPORTER";

#[tokio::test]
async fn a_record_is_sent_again_after_a_lost_connection_and_after_unavailable() {
    if std::env::var_os(CHILD).is_some() {
        let _guard = api_telemetry::init("test", "0", LogFormat::Text).unwrap();
        tracing::info!(target: "access", path = "/only-once", "request");
        return tokio::time::sleep(Duration::from_secs(60)).await;
    }
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut child = Command::new(std::env::current_exe().unwrap())
        .args(["collector::a_record", "--nocapture"])
        .envs([
            (CHILD, "1"),
            ("SHARDWAY_LOG", "info"),
            ("OTEL_LOGS_EXPORTER", "otlp"),
        ])
        .env(
            "OTEL_EXPORTER_OTLP_LOGS_ENDPOINT",
            format!("http://{}", socket.local_addr().unwrap()),
        )
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let (sender, mut bodies) = mpsc::channel(16);
    let unavailable = hyper::service::service_fn(move |request: http::Request<Incoming>| {
        let sender = sender.clone();
        async move {
            sender
                .send(request.collect().await.unwrap().to_bytes())
                .await
                .unwrap();
            let response = http::Response::builder().header("content-type", "application/grpc");
            response
                .header("grpc-status", "14")
                .body(Empty::<Bytes>::new())
        }
    });
    let received = tokio::time::timeout(Duration::from_secs(60), async {
        drop(socket.accept().await.unwrap());
        let stream = TokioIo::new(socket.accept().await.unwrap().0);
        tokio::select! {
            ended = hyper::server::conn::http2::Builder::new(TokioExecutor::new()).serve_connection(stream, unavailable) => panic!("{ended:?}"),
            both = async { [bodies.recv().await, bodies.recv().await] } => both,
        }
    });
    let received = received.await;
    child.kill().and_then(|()| child.wait()).unwrap();
    for body in received.unwrap() {
        assert!(String::from_utf8_lossy(&body.unwrap()).contains("/only-once"));
    }
}

#[tokio::test]
async fn damaged_authorities_do_not_stop_the_process() {
    if std::env::var_os(CHILD).is_some() {
        return drop(api_telemetry::init("test", "0", LogFormat::Text).unwrap());
    }
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR"));
    let damaged = "-----BEGIN CERTIFICATE-----\n!\n-----END CERTIFICATE-----\n";
    std::fs::write(folder.join("damaged.crt"), damaged).unwrap();
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("https://{}", socket.local_addr().unwrap());
    for file in ["damaged.crt", "missing.crt"] {
        let output = Command::new(std::env::current_exe().unwrap())
            .args(["collector::damaged", "--nocapture"])
            .envs([(CHILD, "1"), ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", &url)])
            .env("OTEL_EXPORTER_OTLP_CERTIFICATE", folder.join(file))
            .output()
            .unwrap();
        let has_passed = String::from_utf8_lossy(&output.stdout).contains(" 1 passed");
        assert!(has_passed, "{file}: {output:?}");
    }
}
