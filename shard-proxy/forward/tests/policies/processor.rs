//! An external processor that sends the bytes that a test gives it. `cargo xtask suites processors` uses one with Envoy's library.

use std::sync::{Arc, Mutex};

use api_snapshot::config::{BackendTarget, Processor, ProcessorMode};
use api_snapshot::facts::BackendProtocol::H2c;
use http::{HeaderMap, Response};
use prost::Message;

use crate::site::Site;
use crate::support::http2::Backend;
use crate::support::{HOUR, backend_key};

/// A message of the shard.
#[derive(Clone, Message)]
pub(crate) struct Question {
    #[prost(message, optional, tag = "2")]
    pub(crate) head: Option<Head>,
    #[prost(message, optional, tag = "3")]
    pub(crate) response: Option<Head>,
    #[prost(message, optional, tag = "4")]
    pub(crate) body: Option<Body>,
    #[prost(bytes = "vec", tag = "8")]
    pub(crate) metadata: Vec<u8>,
}

#[derive(Clone, Message)]
pub(crate) struct Head {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) headers: Vec<u8>,
    #[prost(bool, tag = "3")]
    pub(crate) is_end: bool,
}

#[derive(Clone, Message)]
pub(crate) struct Body {
    #[prost(string, tag = "1")]
    pub(crate) text: String,
    #[prost(bool, tag = "2")]
    pub(crate) is_end: bool,
}

#[derive(Clone)]
pub(crate) enum Act {
    Send(Vec<u8>),
    /// Ends the stream, with a gRPC status unless it is empty.
    End(&'static str),
    Stall,
}

impl Question {
    /// Continues, with these fields of a `CommonResponse`.
    pub(crate) fn proceed(&self, common: &[u8]) -> Act {
        let kinds = [
            self.head.is_some(),
            self.response.is_some(),
            self.body.is_some(),
        ];
        let tag = kinds.iter().position(|is| *is).unwrap() as u8 + 1;
        message(&field(tag, &field(1, common)))
    }

    /// Whether a name or a value of a header has this text.
    pub(crate) fn has(&self, text: &str) -> bool {
        let head = self.head.as_ref().or(self.response.as_ref());
        head.is_some_and(|head| String::from_utf8_lossy(&head.headers).contains(text))
    }
}

pub(crate) fn field(tag: u8, bytes: &[u8]) -> Vec<u8> {
    let mut field = vec![tag << 3 | 2];
    prost::encoding::encode_varint(bytes.len() as u64, &mut field);
    [&field, bytes].concat()
}

pub(crate) fn message(bytes: &[u8]) -> Act {
    Act::Send([&[0][..], &(bytes.len() as u32).to_be_bytes(), bytes].concat())
}

/// The field `header_mutation`.
pub(crate) fn set(headers: &[(&str, &str)]) -> Vec<u8> {
    let option = |(name, value): &(&str, &str)| {
        field(
            1,
            &field(
                1,
                &[field(1, name.as_bytes()), field(3, value.as_bytes())].concat(),
            ),
        )
    };
    field(2, &Vec::from_iter(headers.iter().flat_map(option)))
}

/// An `ImmediateResponse` with further fields.
pub(crate) fn reply(status: u64, further: &[u8]) -> Act {
    let mut code = vec![1 << 3];
    prost::encoding::encode_varint(status, &mut code);
    message(&field(7, &[&field(1, &code), further].concat()))
}

/// It gets only the head of a request, and fails closed.
pub(crate) fn processor(name: &str, change: impl FnOnce(&mut Processor)) -> Processor {
    let mut processor = Processor {
        name: name.into(),
        target: BackendTarget::Backend(backend_key(name)),
        body: None,
        gets_response_headers: false,
        mode: ProcessorMode::FailsClosed,
        timeout_ms: HOUR.as_millis() as u32,
        metadata: Vec::new(),
    };
    change(&mut processor);
    processor
}

pub(crate) struct Server {
    pub(crate) backend: Backend,
    questions: Arc<Mutex<Vec<Question>>>,
}

impl Server {
    pub(crate) fn start(
        site: &Site,
        name: &str,
        act: impl Fn(&Question) -> Act + Send + Sync + 'static,
    ) -> Self {
        let (questions, act) = (Arc::<Mutex<Vec<_>>>::default(), Arc::new(act));
        let all = Arc::clone(&questions);
        let backend = Backend::start(h2::server::Builder::new(), move |request, mut respond| {
            let (all, act) = (Arc::clone(&all), Arc::clone(&act));
            async move {
                let (mut body, mut bytes) = (request.into_body(), Vec::new());
                let mut stream = respond.send_response(Response::new(()), false)?;
                let status = loop {
                    let Some(question) = take_question(&mut bytes) else {
                        let Some(data) = body.data().await.transpose()? else {
                            break "0";
                        };
                        body.flow_control().release_capacity(data.len())?;
                        bytes.extend(data);
                        continue;
                    };
                    all.lock().unwrap().push(question.clone());
                    match act(&question) {
                        Act::Send(answer) => stream.send_data(answer.into(), false)?,
                        Act::End(status) => break status,
                        Act::Stall => std::future::pending().await,
                    }
                };
                let status = (!status.is_empty())
                    .then(|| ("grpc-status".parse().unwrap(), status.parse().unwrap()));
                stream.send_trailers(HeaderMap::from_iter(status))
            }
        });
        site.shard.backend(name, H2c, &[backend.address]);
        Self { backend, questions }
    }

    pub(crate) fn take_questions(&self) -> Vec<Question> {
        std::mem::take(&mut self.questions.lock().unwrap())
    }
}

fn take_question(bytes: &mut Vec<u8>) -> Option<Question> {
    let length = u32::from_be_bytes(bytes.get(1..5)?.try_into().unwrap()) as usize;
    let question = Question::decode(bytes.get(5..5 + length)?).unwrap();
    bytes.drain(..5 + length);
    Some(question)
}
