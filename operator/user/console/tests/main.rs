//! The tests of the console's server. The tests with a browser are in `web/tests`.

#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod typescript;
