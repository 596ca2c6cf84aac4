//! EnvoyExtensionPolicy. Each field that remains is a lost restriction, because any extension can refuse requests.

use api::Kind;
use operator_ingress::Verdict::{Changed, Ignored, Refused};
use operator_objects::Document;
use serde_json::{Value, json};

use crate::security::{Context, OWN_CONNECTIONS, backend};
use crate::spec::{Remainder, Spec};

const NO_CODE: &str = "shards run no code of users; move it into an external processor";

#[rustfmt::skip] // a table
const REMAINDERS: &[Remainder] = &[
    ("extProc.backendSettings", Ignored, OWN_CONNECTIONS),
    ("extProc.statusOnError", Changed, "the status is 503"),
    ("extProc.processingMode.allowModeOverride", Refused, "a processor cannot ask for further parts of a request"),
    ("extProc.processingMode.response.body", Refused, "a processor cannot get the body of a response"),
    ("lua", Refused, NO_CODE),
    ("wasm", Refused, NO_CODE),
    ("", Refused, "it is not translated"),
];

/// The attributes that each processor gets.
const ATTRIBUTES: [&str; 3] = ["source.address", "request.protocol", "xds.route_name"];

pub(crate) fn convert(
    spec: &mut Spec,
    policy: &Document,
    documents: &[Document],
) -> &'static [Remainder] {
    let mut number = 0;
    let processors = spec.each("extProc", |item| {
        number += 1;
        processor(item, number, Context { policy, documents })
    });
    if !processors.is_empty() {
        let message = "a processor can change only headers, and cannot select another route; without failOpen, a failure gives 503";
        spec.remark("extProc", Changed, message);
    }
    spec.put(
        "extProc",
        Kind::SecurityPolicy,
        "processors",
        processors.into(),
    );
    REMAINDERS
}

fn processor(item: &mut Spec, number: usize, context: Context<'_>) -> Value {
    // An empty object selects the headers.
    let [gets_request, gets_response] = ["request", "response"].map(|side| {
        let path = format!("processingMode.{side}");
        let is_selected = item.has(&path);
        if *item.peek(&path) == json!({}) {
            item.take(&path);
        }
        let attributes = item.texts(&format!("{path}.attributes"));
        let is_sent = |name: &&String| side == "request" && ATTRIBUTES.contains(&name.as_str());
        if let Some(name) = attributes.iter().find(|name| !is_sent(name)) {
            let message = format!(
                "a processor does not get {name}; with a request, it gets {}",
                ATTRIBUTES.join(", ")
            );
            item.remark(&format!("{path}.attributes"), Refused, &message);
        }
        is_selected
    });
    if !gets_request {
        item.remark(
            "processingMode",
            Changed,
            "a processor always gets the headers of the request",
        );
    }
    json!({
        "name": format!("processor-{number}"),
        "backendRef": backend(item, "", context),
        "body": body(item),
        "responseHeaders": gets_response.then_some(true),
        "mode": (item.flag("shadowMode") == Some(true)).then_some("Observe"),
        "timeout": item.text("messageTimeout").unwrap_or_else(|| "200ms".into()),
        "onFailure": (item.flag("failOpen") == Some(true)).then_some("Allow"),
    })
}

fn body(item: &mut Spec) -> Value {
    const PATH: &str = "processingMode.request.body";
    let (on_larger, note) = match item.peek(PATH).as_str() {
        Some("Buffered" | "Streamed") => (
            None,
            "the processor gets the body in one message; one above 1 MiB gets 413",
        ),
        Some("BufferedPartial") => (Some("Prefix"), "the processor gets the first MiB"),
        _ => return Value::Null,
    };
    item.take(PATH);
    item.remark(PATH, Changed, note);
    json!({"maxSize": "1Mi", "onLarger": on_larger})
}
