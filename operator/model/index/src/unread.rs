//! Objects that the source has not read since its start. Their last valid versions stand in for them, if the operator has stored any.

use api::{Kind, ObjectKey};
use operator_objects::spec::ReferenceGrant;

use crate::{Dirty, Index};

impl Index {
    /// Marks an object as unread until its next event. Translate all objects next.
    pub fn set_unread(&mut self, key: &ObjectKey) {
        self.unread.insert(key.clone());
    }

    /// Whether [`Index::set_unread`] has marked an object, or the Ingress from which it is derived.
    pub fn stands_in(&self, key: &ObjectKey) -> bool {
        !self.unread.is_empty()
            && self
                .unread
                .contains(key.source_ingress().as_ref().unwrap_or(key))
    }

    /// The marked objects.
    pub fn unread_objects(&self) -> impl Iterator<Item = &ObjectKey> {
        self.unread.iter()
    }

    /// Removes the mark of an object, and returns what must be translated again although its version stays the same.
    pub fn set_read(&mut self, key: &ObjectKey) -> Dirty {
        let mut dirty = Dirty::default();
        if self.unread.remove(key) {
            dirty.mark(key);
            self.mark_referring(key, &mut dirty);
            self.dependents(key, None)
                .filter(|_| Kind::of(key) == Some(Kind::ReferenceGrant))
                .for_each(|user| dirty.mark(&user));
        }
        dirty
    }

    /// The grants in a namespace that can permit the references of an object.
    ///
    /// An unread grant may have been deleted. So it counts only for objects that are unread too, and stay as they were.
    pub fn grants_for<'a>(
        &'a self,
        from: impl Fn() -> ObjectKey + 'a,
        namespace: &'a str,
    ) -> impl Iterator<Item = &'a ReferenceGrant> {
        self.grants_in(namespace).filter(move |grant| {
            self.unread.is_empty()
                || !self.stands_in(&Kind::ReferenceGrant.object(namespace, &grant.meta.name))
                || self.stands_in(&from())
        })
    }
}
