//! A client and a server for gRPC calls whose answers repeat their messages.

use anyhow::{Context, ensure};
use bytes::Bytes;
use h2::client::{ResponseFuture, SendRequest};
use h2::server::SendResponse;
use h2::{RecvStream, SendStream};
use http::header::{CONTENT_TYPE, TE};
use http::{HeaderMap, HeaderValue, Request, Response};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};

const GRPC: &str = "application/grpc";
/// Proxies do not read messages, so their content is arbitrary.
static ZEROS: [u8; 16 * 1024] = [0; 16 * 1024];

/// Serves calls until it is cancelled.
pub(crate) async fn echo(listener: TcpListener) {
    while let Ok((stream, _)) = listener.accept().await {
        tokio::spawn(serve(stream));
    }
}

async fn serve(stream: TcpStream) -> anyhow::Result<()> {
    stream.set_nodelay(true)?;
    let mut connection = h2::server::handshake(stream).await?;
    while let Some((request, respond)) = connection.accept().await.transpose()? {
        tokio::spawn(answer(request.into_body(), respond));
    }
    Ok(())
}

async fn answer(mut messages: RecvStream, mut respond: SendResponse<Bytes>) -> anyhow::Result<()> {
    let head = Response::builder().header(CONTENT_TYPE, GRPC).body(())?;
    let mut answers = respond.send_response(head, false)?;
    while let Some(data) = messages.data().await.transpose()? {
        messages.flow_control().release_capacity(data.len())?;
        if !data.is_empty() {
            answers.send_data(data, false)?;
        }
    }
    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", HeaderValue::from_static("0"));
    Ok(answers.send_trailers(trailers)?)
}

/// Starts HTTP/2 on a stream. The connection ends with its last call after the result is dropped.
pub(crate) async fn connect(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
) -> anyhow::Result<SendRequest<Bytes>> {
    let (sender, connection) = h2::client::handshake(stream).await?;
    tokio::spawn(connection);
    Ok(sender)
}

/// A call to [`echo`].
pub(crate) struct Call {
    messages: SendStream<Bytes>,
    head: ResponseFuture,
    /// Set when the head has arrived.
    answers: Option<RecvStream>,
}

impl Call {
    pub(crate) async fn start(connection: &SendRequest<Bytes>, url: &str) -> anyhow::Result<Self> {
        let request = Request::post(url).header(CONTENT_TYPE, GRPC);
        let request = request.header(TE, "trailers").body(())?;
        let mut sender = connection.clone().ready().await?;
        let (head, messages) = sender.send_request(request, false)?;
        Ok(Self {
            messages,
            head,
            answers: None,
        })
    }

    /// Sends a message of at most 16 KiB, and receives its answer.
    pub(crate) async fn exchange(&mut self, bytes: usize) -> anyhow::Result<()> {
        let message = Bytes::from_static(&ZEROS[..bytes]);
        self.messages.send_data(message, false)?;
        self.receive(bytes).await
    }

    /// Sends the only message of a call, and receives the answer and the status.
    pub(crate) async fn unary(mut self, bytes: usize) -> anyhow::Result<()> {
        let message = Bytes::from_static(&ZEROS[..bytes]);
        self.messages.send_data(message, true)?;
        self.receive(bytes).await?;
        self.receive_status().await
    }

    /// Ends the call. It fails unless its status is OK.
    pub(crate) async fn finish(mut self) -> anyhow::Result<()> {
        self.messages.send_data(Bytes::new(), true)?;
        self.receive_status().await
    }

    async fn receive(&mut self, bytes: usize) -> anyhow::Result<()> {
        let (answers, mut received) = (self.answers().await?, 0);
        while received < bytes {
            let data = answers.data().await.context("the call has ended early")??;
            answers.flow_control().release_capacity(data.len())?;
            received += data.len();
        }
        Ok(())
    }

    async fn receive_status(&mut self) -> anyhow::Result<()> {
        let answers = self.answers().await?;
        while answers.data().await.transpose()?.is_some() {}
        let trailers = answers.trailers().await?.unwrap_or_default();
        let status = trailers.get("grpc-status");
        ensure!(
            status.is_some_and(|status| status == "0"),
            "a call has ended with the status {status:?}"
        );
        Ok(())
    }

    async fn answers(&mut self) -> anyhow::Result<&mut RecvStream> {
        let answers = match self.answers.take() {
            Some(answers) => answers,
            None => (&mut self.head).await?.into_body(),
        };
        Ok(self.answers.insert(answers))
    }
}
