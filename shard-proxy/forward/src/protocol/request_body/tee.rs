//! The body of a request that mirrors also get.
//!
//! ```text
//!   client --> TeeBody --> endpoint
//!                  | copies each frame, never waits
//!                  +--> MirrorBody --> endpoint of a mirror
//! ```
//! A mirror that falls behind by more than [`WAITING_BYTES_MAX`] gets nothing more, and its request is aborted. The original continues.

use std::cell::RefCell;
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Context, Poll, Waker, ready};

use bytes::{Bytes, BytesMut};
use http::HeaderMap;
use http_body::{Body, Frame};

use super::{Progress, RequestBody};
use crate::base::reuse::ReusedRc;
use crate::base::stats::MirrorResult;
use crate::protocol::http1::{BodyError, Length};
use crate::tenancy::quota::QuotaPart;

/// Bytes that can wait for one mirror. A fast upload sends as much within a millisecond, so that short pauses of a mirror have no effect.
const WAITING_BYTES_MAX: usize = 1024 * 1024;
/// Waiting bytes above which the tasks of mirrors run before the next frame is read. Otherwise, a fast upload would leave them no time.
const YIELD_BYTES: usize = 64 * 1024;

/// The body as the endpoint of the original request receives it.
pub(crate) struct TeeBody {
    body: RequestBody,
    copies: Vec<Rc<RefCell<State>>>,
    must_yield: bool,
}

/// The body as a mirror receives it.
pub(crate) struct MirrorBody(Rc<RefCell<State>>);

/// How far the copy of a body is, for the task that sends it.
pub(crate) struct CopyProgress(Rc<RefCell<State>>);

struct State {
    waiting: BytesMut,
    trailers: Option<HeaderMap>,
    /// Bytes that the mirror has taken last. They are in its connection's buffer until it asks for more.
    taken: usize,
    end: Option<End>,
    memory: QuotaPart,
    reader: Option<Waker>,
    observer: Option<Waker>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    /// The whole body was copied.
    Complete,
    /// The mirror does not need the rest.
    Unwanted,
    Failed(MirrorResult),
}

impl TeeBody {
    pub(crate) fn new(body: RequestBody) -> Self {
        Self {
            body,
            copies: Vec::new(),
            must_yield: false,
        }
    }

    /// Adds a mirror. `memory` limits the waiting bytes of all mirrors.
    pub(crate) fn copy(&mut self, memory: QuotaPart) -> (MirrorBody, CopyProgress) {
        let state = Rc::new(RefCell::new(State {
            waiting: BytesMut::new(),
            trailers: None,
            taken: 0,
            end: None,
            memory,
            reader: None,
            observer: None,
        }));
        self.copies.push(Rc::clone(&state));
        (MirrorBody(Rc::clone(&state)), CopyProgress(state))
    }

    pub(crate) fn length(&self) -> Length {
        self.body.length()
    }

    pub(crate) fn can_stall(&self) -> bool {
        self.body.can_stall()
    }

    pub(crate) fn progress(&self) -> Option<ReusedRc<Progress>> {
        self.body.progress()
    }

    /// Receives the next frame.
    pub(crate) fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        if std::mem::take(&mut self.must_yield) {
            // Wakes this task after all others that are ready, and after the sockets were checked.
            let _ = pin!(tokio::task::yield_now()).poll(cx);
            return Poll::Pending;
        }
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        match &frame {
            Some(Ok(frame)) => {
                self.copies.retain(|copy| copy.borrow_mut().add(frame));
                if self.body.is_end_stream() {
                    self.end(End::Complete);
                }
                let mut copies = self.copies.iter();
                self.must_yield = copies.any(|copy| copy.borrow().waiting.len() > YIELD_BYTES);
            }
            Some(Err(_)) => self.end(End::Failed(MirrorResult::Incomplete)),
            None => self.end(End::Complete),
        }
        Poll::Ready(frame)
    }

    pub(crate) fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn end(&mut self, end: End) {
        for copy in self.copies.drain(..) {
            copy.borrow_mut().end(end);
        }
    }
}

/// Without its end, no mirror may take the body for complete.
impl Drop for TeeBody {
    fn drop(&mut self) {
        self.end(End::Failed(MirrorResult::Incomplete));
    }
}

impl State {
    /// Copies a frame. Returns whether the mirror needs more. The data is copied, because a small frame can keep a large buffer.
    fn add(&mut self, frame: &Frame<Bytes>) -> bool {
        if self.end.is_some() {
            return false;
        }
        if let Some(data) = frame.data_ref() {
            let waiting = self.waiting.len() + self.taken + data.len();
            if waiting > WAITING_BYTES_MAX || !self.memory.grow(data.len()) {
                self.end(End::Failed(MirrorResult::Behind));
                return false;
            }
            self.waiting.extend_from_slice(data);
        }
        if let Some(trailers) = frame.trailers_ref() {
            self.trailers = Some(trailers.clone());
        }
        self.wake();
        true
    }

    fn end(&mut self, end: End) {
        if self.end.is_none() {
            self.end = Some(end);
            if end != End::Complete {
                self.waiting = BytesMut::new();
            }
            self.wake();
        }
    }

    fn wake(&mut self) {
        let observer = self.observer.take_if(|_| self.end.is_some());
        for waker in [self.reader.take(), observer].into_iter().flatten() {
            waker.wake();
        }
    }
}

impl MirrorBody {
    /// Receives the next frame.
    pub(crate) fn poll_frame(
        &self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let state = &mut *self.0.borrow_mut();
        state.memory.shrink(std::mem::take(&mut state.taken));
        if let Some(End::Failed(_)) = state.end {
            return Poll::Ready(Some(Err(BodyError::RequestBroken)));
        }
        if !state.waiting.is_empty() {
            let data = std::mem::take(&mut state.waiting).freeze();
            state.taken = data.len();
            return Poll::Ready(Some(Ok(Frame::data(data))));
        }
        if let Some(trailers) = state.trailers.take() {
            return Poll::Ready(Some(Ok(Frame::trailers(trailers))));
        }
        if state.end.is_some() {
            return Poll::Ready(None);
        }
        state.reader = Some(cx.waker().clone());
        Poll::Pending
    }

    pub(crate) fn is_end_stream(&self) -> bool {
        let state = self.0.borrow();
        state.end == Some(End::Complete) && state.waiting.is_empty() && state.trailers.is_none()
    }
}

impl Drop for MirrorBody {
    fn drop(&mut self) {
        self.0.borrow_mut().end(End::Unwanted);
    }
}

impl CopyProgress {
    /// Waits until the mirror has everything that it needs.
    ///
    /// Cancel safe.
    ///
    /// # Errors
    /// Why the mirror does not get the whole body.
    pub(crate) async fn ends(&self) -> Result<(), MirrorResult> {
        poll_fn(|cx| {
            let mut state = self.0.borrow_mut();
            match state.end {
                None => {
                    state.observer = Some(cx.waker().clone());
                    Poll::Pending
                }
                Some(End::Complete | End::Unwanted) => Poll::Ready(Ok(())),
                Some(End::Failed(result)) => Poll::Ready(Err(result)),
            }
        })
        .await
    }
}
