//! The body of a request that may be sent again: what endpoints receive is also copied, up to a limit.
//!
//! Only requests of rules with `retry`, and those for HTTP/2 endpoints, have a [`Recording`]. An attempt reads the copy first, then the rest from the client.

use std::cell::RefCell;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use bytes::Bytes;
use http::HeaderMap;
use http_body::{Body, Frame};

use super::{Progress, RequestBody};
use crate::base::reuse::ReusedRc;
use crate::protocol::http1::{BodyError, Length};
use crate::tenancy::quota::QuotaPart;

/// The body of a request between its attempts. Dropping it ends the copying: the last attempt needs none.
pub(crate) struct Recording(Rc<RefCell<State>>);

/// The body as one attempt receives it. It breaks off when another attempt begins.
pub(crate) struct ReplayBody {
    state: Rc<RefCell<State>>,
    attempt: u8,
}

struct State {
    /// What the client has not sent yet. `None` when it has ended.
    rest: Option<RequestBody>,
    length: Length,
    progress: Option<ReusedRc<Progress>>,
    /// `None` if the body is too long, or if no other attempt follows.
    copy: Option<BodyCopy>,
    /// The current attempt.
    attempt: u8,
    /// Frames of the copy that the current attempt has not received yet, in reverse order.
    to_replay: Vec<Frame<Bytes>>,
    /// Whether the current attempt has failed, and may be followed by another one.
    is_paused: bool,
    /// The task of the current attempt, while it waits for the client.
    reader: Option<Waker>,
}

struct BodyCopy {
    /// What earlier attempts received. The current one shares it.
    earlier: Vec<Bytes>,
    /// What only the current attempt has received.
    current: Vec<u8>,
    bytes: usize,
    bytes_max: usize,
    trailers: Option<HeaderMap>,
    memory: QuotaPart,
}

impl Recording {
    /// Begins to copy `body`, up to `bytes_max`. `None` if an attempt has taken the body.
    pub(crate) fn begin(
        body: &mut Option<RequestBody>,
        memory: QuotaPart,
        bytes_max: usize,
    ) -> Option<Self> {
        let length = body.as_ref()?.length();
        let rest = body.take();
        let recording = Self(Rc::new(RefCell::new(State {
            length,
            progress: rest.as_ref().and_then(RequestBody::progress),
            rest,
            copy: Some(BodyCopy {
                earlier: Vec::new(),
                current: Vec::new(),
                bytes: 0,
                bytes_max,
                trailers: None,
                memory,
            }),
            attempt: 0,
            to_replay: Vec::new(),
            is_paused: false,
            reader: None,
        })));
        *body = Some(recording.body());
        Some(recording)
    }

    pub(crate) fn raise_limit(&self, bytes_max: usize) {
        if let Some(copy) = &mut self.0.borrow_mut().copy {
            copy.bytes_max = bytes_max;
        }
    }

    /// Whether all that endpoints have received can be sent again.
    pub(crate) fn is_replayable(&self) -> bool {
        self.0.borrow().copy.is_some()
    }

    /// Whether the current attempt has received the whole body.
    pub(crate) fn is_sent(&self) -> bool {
        self.0.borrow().is_end_stream()
    }

    /// Passes nothing on to the current attempt, because the rest of a long body would not fit into the copy.
    pub(crate) fn pause(&self) {
        self.0.borrow_mut().is_paused = true;
    }

    /// The current attempt is the last one, and receives the rest.
    pub(crate) fn resume(&self) {
        self.0.borrow_mut().resume();
    }

    /// The body for another attempt. Only if [`Recording::is_replayable`].
    pub(crate) fn restart(&self) -> RequestBody {
        self.0.borrow_mut().restart();
        self.body()
    }

    fn body(&self) -> RequestBody {
        RequestBody::Replay(ReplayBody {
            state: Rc::clone(&self.0),
            attempt: self.0.borrow().attempt,
        })
    }
}

impl Drop for Recording {
    fn drop(&mut self) {
        self.0.borrow_mut().copy = None;
    }
}

impl State {
    fn restart(&mut self) {
        self.attempt = self.attempt.wrapping_add(1);
        self.to_replay.clear();
        if let Some(progress) = &self.progress {
            progress.restarted();
        }
        if let Some(copy) = &mut self.copy {
            if !copy.current.is_empty() {
                copy.earlier.push(std::mem::take(&mut copy.current).into());
            }
            let trailers = copy.trailers.clone().map(Frame::trailers);
            let data = copy.earlier.iter().rev().cloned().map(Frame::data);
            self.to_replay.extend(trailers.into_iter().chain(data));
        }
        // The task of an HTTP/2 connection may still wait for the client on behalf of the previous attempt.
        self.resume();
    }

    fn resume(&mut self) {
        self.is_paused = false;
        if let Some(reader) = self.reader.take() {
            reader.wake();
        }
    }

    fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        if self.is_paused {
            self.reader = Some(cx.waker().clone());
            return Poll::Pending;
        }
        if let Some(frame) = self.to_replay.pop() {
            return Poll::Ready(Some(Ok(frame)));
        }
        let Some(rest) = &mut self.rest else {
            return Poll::Ready(None);
        };
        let frame = Pin::new(rest).poll_frame(cx);
        match &frame {
            Poll::Pending => self.reader = Some(cx.waker().clone()),
            Poll::Ready(Some(Ok(frame))) => {
                let fits = self.copy.as_mut().is_some_and(|copy| copy.add(frame));
                if !fits {
                    self.copy = None;
                }
            }
            Poll::Ready(Some(Err(_))) => self.copy = None,
            Poll::Ready(None) => self.rest = None,
        }
        frame
    }

    fn is_end_stream(&self) -> bool {
        self.to_replay.is_empty() && self.rest.as_ref().is_none_or(Body::is_end_stream)
    }
}

impl BodyCopy {
    /// Returns whether there was room.
    fn add(&mut self, frame: &Frame<Bytes>) -> bool {
        if let Some(data) = frame.data_ref() {
            self.bytes += data.len();
            if self.bytes > self.bytes_max || !self.memory.grow(data.len()) {
                return false;
            }
            self.current.extend_from_slice(data);
        }
        if let Some(trailers) = frame.trailers_ref() {
            self.trailers = Some(trailers.clone());
        }
        true
    }
}

impl ReplayBody {
    pub(crate) fn can_stall(&self) -> bool {
        self.state
            .borrow()
            .rest
            .as_ref()
            .is_some_and(RequestBody::can_stall)
    }

    pub(crate) fn length(&self) -> Length {
        self.state.borrow().length
    }

    pub(crate) fn progress(&self) -> Option<ReusedRc<Progress>> {
        self.state.borrow().progress.clone()
    }

    /// Receives the next frame.
    pub(crate) fn poll_frame(
        &self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let mut state = self.state.borrow_mut();
        if state.attempt != self.attempt {
            return Poll::Ready(Some(Err(BodyError::RequestBroken)));
        }
        state.poll_frame(cx)
    }

    pub(crate) fn is_end_stream(&self) -> bool {
        let state = self.state.borrow();
        state.attempt == self.attempt && state.is_end_stream()
    }
}
