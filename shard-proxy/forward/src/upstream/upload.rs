//! The body of a request to an HTTP/2 endpoint, while it is being sent.

use std::future::poll_fn;
use std::rc::Rc;
use std::task::Poll;

use tokio::task::JoinHandle;

use super::shared::StreamPermit;
use crate::base::reuse::ReusedRc;
use crate::protocol::http2::{BodySender, SendHalf, Sender};
use crate::protocol::request_body::{Progress, RequestBody};

/// The task that sends the rest of a request. Dropping this cancels the request.
pub(crate) struct Upload(Option<Box<Running>>);

/// Boxed, because the future of each request would grow.
struct Running {
    task: JoinHandle<()>,
    progress: Option<ReusedRc<Progress>>,
}

impl Upload {
    /// Sends what has arrived of a body. Only the rest needs a task.
    pub(super) async fn start(
        stream: Sender,
        body: Option<RequestBody>,
        permit: &Rc<StreamPermit>,
    ) -> Self {
        let Some(body) = body else { return Self(None) };
        let progress = body.progress();
        let mut sender = BodySender::new(body);
        if poll_fn(|cx| Poll::Ready(sender.poll(cx, &stream)))
            .await
            .is_ready()
        {
            permit.uploaded();
            return Self(None);
        }
        let permit = Rc::clone(permit);
        let task = crate::tenancy::scheduler::spawn(async move {
            poll_fn(|cx| sender.poll(cx, &stream)).await;
            if !stream.has_received_all() {
                permit.uploaded();
            }
            drop((sender, stream, permit));
        });
        Self(Some(Box::new(Running { task, progress })))
    }

    /// Lets the request continue after the whole response: the endpoint may need the rest. The time limits of request bodies apply.
    pub(super) fn detach(mut self) {
        if let Some(Running {
            mut task,
            progress: Some(progress),
        }) = self.0.take().map(|running| *running)
            && !task.is_finished()
        {
            crate::tenancy::scheduler::spawn(async move {
                tokio::select! {
                    biased;
                    _ = &mut task => {}
                    () = progress.stalls() => task.abort(),
                }
            });
        }
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        if let Some(running) = &self.0 {
            running.task.abort();
        }
    }
}
