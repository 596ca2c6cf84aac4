//! Memory that each request needs, and that its worker keeps for the next one.

use std::any::Any;
use std::cell::RefCell;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::thread::LocalKey;

/// Free values of one type in a worker. A busy worker has about as many requests in progress; further values are freed.
const FREE_MAX: usize = 128;

/// The free values of one type. A static cannot name the type of a future, so it is known only at run time.
#[derive(Default)]
pub(crate) struct FreeList(RefCell<Option<Box<dyn Any>>>);

impl FreeList {
    pub(crate) const fn new() -> Self {
        Self(RefCell::new(None))
    }

    /// The value that was freed last.
    #[inline]
    pub(crate) fn take<T: 'static>(&self) -> Option<T> {
        self.0
            .borrow_mut()
            .as_mut()?
            .downcast_mut::<Vec<T>>()?
            .pop()
    }

    /// Keeps a value whose drop runs no code of a request.
    #[inline]
    pub(crate) fn keep<T: 'static>(&self, value: T) {
        let mut list = self.0.borrow_mut();
        let list = list.get_or_insert_with(|| Box::new(Vec::<T>::new()));
        if let Some(list) = list
            .downcast_mut::<Vec<T>>()
            .filter(|list| list.len() < FREE_MAX)
        {
            list.push(value);
        }
    }
}

/// A future on the heap, in the memory of an earlier one.
pub(crate) struct ReusedFuture<F: 'static> {
    /// `None` only during the drop.
    memory: Option<Pin<Box<Option<F>>>>,
    free: &'static LocalKey<FreeList>,
}

impl<F> ReusedFuture<F> {
    /// `create` is called after the memory is found, so that the future is copied once less.
    #[inline]
    pub(crate) fn new(free: &'static LocalKey<FreeList>, create: impl FnOnce() -> F) -> Self {
        let mut memory: Pin<Box<Option<F>>> =
            free.with(FreeList::take).unwrap_or_else(|| Box::pin(None));
        memory.set(Some(create()));
        Self {
            memory: Some(memory),
            free,
        }
    }
}

impl<F: Future> Future for ReusedFuture<F> {
    type Output = F::Output;

    #[inline]
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let future = self
            .memory
            .as_mut()
            .and_then(|memory| memory.as_mut().as_pin_mut());
        future.map_or(Poll::Pending, |future| future.poll(cx))
    }
}

impl<F> Drop for ReusedFuture<F> {
    fn drop(&mut self) {
        if let Some(mut memory) = self.memory.take() {
            memory.set(None);
            // The list no longer exists while the thread ends.
            let _ = self.free.try_with(|free| free.keep(memory));
        }
    }
}

/// A type for [`Reused`] or for [`ReusedRc`]. Use a type with only one of them, because its list keeps only one kind of memory.
pub(crate) trait Reusable: 'static {
    /// The free list of this type alone.
    const FREE: &'static LocalKey<FreeList>;
}

/// As [`Box`], in the memory of an earlier value.
pub(crate) struct Reused<T: Reusable>(Option<Box<Option<T>>>);

impl<T: Reusable> Reused<T> {
    #[inline]
    pub(crate) fn new(value: T) -> Self {
        let mut memory: Box<Option<T>> = T::FREE.with(FreeList::take).unwrap_or_default();
        *memory = Some(value);
        Self(Some(memory))
    }

    pub(crate) fn into_inner(mut self) -> T {
        self.0
            .as_mut()
            .and_then(|memory| memory.take())
            .expect(HAS_VALUE)
    }
}

const HAS_VALUE: &str = "only the drop removes the value";

impl<T: Reusable> std::ops::Deref for Reused<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        self.0.as_deref().and_then(Option::as_ref).expect(HAS_VALUE)
    }
}

impl<T: Reusable> std::ops::DerefMut for Reused<T> {
    #[inline]
    fn deref_mut(&mut self) -> &mut T {
        self.0
            .as_deref_mut()
            .and_then(Option::as_mut)
            .expect(HAS_VALUE)
    }
}

impl<T: Reusable> Drop for Reused<T> {
    fn drop(&mut self) {
        if let Some(mut memory) = self.0.take() {
            *memory = None;
            let _ = T::FREE.try_with(|free| free.keep(memory));
        }
    }
}

/// As [`Rc`], in the memory of an earlier value.
#[derive(Debug)]
pub(crate) struct ReusedRc<T: Reusable>(Rc<Option<T>>);

impl<T: Reusable> ReusedRc<T> {
    #[inline]
    pub(crate) fn new(value: T) -> Self {
        let mut memory: Rc<Option<T>> = T::FREE.with(FreeList::take).unwrap_or_default();
        *Rc::get_mut(&mut memory).expect("free memory has one owner") = Some(value);
        Self(memory)
    }

    /// The value, unless it has another owner.
    #[inline]
    pub(crate) fn into_inner(mut self) -> Option<T> {
        Rc::get_mut(&mut self.0)?.take()
    }
}

impl<T: Reusable> std::ops::Deref for ReusedRc<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        Option::as_ref(&self.0).expect(HAS_VALUE)
    }
}

impl<T: Reusable> Clone for ReusedRc<T> {
    fn clone(&self) -> Self {
        Self(Rc::clone(&self.0))
    }
}

impl<T: Reusable> Drop for ReusedRc<T> {
    fn drop(&mut self) {
        if let Some(memory) = Rc::get_mut(&mut self.0) {
            *memory = None;
            let _ = T::FREE.try_with(|free| free.keep(Rc::clone(&self.0)));
        }
    }
}
