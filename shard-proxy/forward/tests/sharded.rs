//! A sharded front: several data planes that pass clients on to each other.

mod clear_text;
mod drains;
mod pool;
mod tls;
