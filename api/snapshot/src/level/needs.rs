//! The trait [`NeedsLevel`], for plain values and containers, and the macro for structs.

use std::net::IpAddr;

use api::{Name, Timestamp};

use super::Level;

/// A stored value, which programs understand from some format level on.
///
/// Each implementation names all variants and all fields of its type, and asks the types inside it.
/// So a new variant, field or type does not compile until it has a level.
pub trait NeedsLevel {
    /// The lowest level at which this value can be stored. The variant or the field that contains
    /// it can need a higher one.
    fn level(&self) -> Level;
}

/// Implements [`NeedsLevel`] for structs, as the highest level of their fields.
///
/// The fields before the semicolon are as old as their struct. Each later field follows it as
/// `field => LEVEL`, and needs that level unless it has the default value of its type.
///
/// The error "pattern requires `..`" means that a list lacks a field. Add the field, not the `..`.
macro_rules! struct_levels {
    ($($name:ident { $($field:ident),+ $(; $($later:ident => $level:ident),+ $(,)?)? })+) => {$(
        impl $crate::level::NeedsLevel for $name {
            #[inline]
            fn level(&self) -> $crate::Level {
                let Self { $($field,)+ $($($later,)+)? } = self;
                $crate::Level::FIRST
                    $(.max($crate::level::NeedsLevel::level($field)))+
                    $($(.max($crate::level::needs::if_set($later, $crate::Level::$level)))+)?
            }
        }
    )+};
}
pub(super) use struct_levels;

/// The level of a field that was added at the level `added`, and is not stored while it is unset.
#[inline]
pub(super) fn if_set<T: NeedsLevel + Default + PartialEq>(field: &T, added: Level) -> Level {
    if *field == T::default() {
        Level::FIRST
    } else {
        added.max(field.level())
    }
}

macro_rules! plain_values {
    ($($name:ty),+) => {$(
        impl NeedsLevel for $name {
            #[inline]
            fn level(&self) -> Level {
                Level::FIRST
            }
        }
    )+};
}

plain_values! { bool, u8, u16, u32, u64, i64, [u8; 32], String, IpAddr, Name, Timestamp }

impl<T: NeedsLevel> NeedsLevel for Option<T> {
    #[inline]
    fn level(&self) -> Level {
        self.as_ref().map_or(Level::FIRST, T::level)
    }
}

impl<T: NeedsLevel> NeedsLevel for Box<T> {
    #[inline]
    fn level(&self) -> Level {
        T::level(self)
    }
}

impl<T: NeedsLevel> NeedsLevel for Vec<T> {
    #[inline]
    fn level(&self) -> Level {
        self.iter().map(T::level).fold(Level::FIRST, Level::max)
    }
}

impl<A: NeedsLevel, B: NeedsLevel> NeedsLevel for (A, B) {
    #[inline]
    fn level(&self) -> Level {
        self.0.level().max(self.1.level())
    }
}
