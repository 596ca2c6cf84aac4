//! A sharded front: several data planes that pass clients on to each other.

mod clear_text;
mod drains;
mod http3;
mod pool;
mod tls;
