//! The body of a streaming call of the shard itself.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use bytes::Bytes;
use http_body::Frame;

use super::PolledFrame;

/// The pieces that wait for the connection. The caller adds the next message only after the answer to the previous one.
#[derive(Clone, Default)]
pub(crate) struct Outbox(Rc<RefCell<State>>);

#[derive(Default)]
struct State {
    pieces: VecDeque<Bytes>,
    is_closed: bool,
    reader: Option<Waker>,
}

impl Outbox {
    pub(crate) fn push(&self, piece: Bytes) {
        self.change(|state| state.pieces.push_back(piece));
    }

    /// Ends the body after the pieces that wait.
    pub(crate) fn close(&self) {
        self.change(|state| state.is_closed = true);
    }

    pub(super) fn poll_frame(&self, cx: &Context<'_>) -> PolledFrame {
        let state = &mut *self.0.borrow_mut();
        match state.pieces.pop_front() {
            Some(piece) => Poll::Ready(Some(Ok(Frame::data(piece)))),
            None if state.is_closed => Poll::Ready(None),
            None => {
                state.reader = Some(cx.waker().clone());
                Poll::Pending
            }
        }
    }

    fn change(&self, change: impl FnOnce(&mut State)) {
        let state = &mut *self.0.borrow_mut();
        change(state);
        if let Some(reader) = state.reader.take() {
            reader.wake();
        }
    }
}
