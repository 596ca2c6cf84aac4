//! Tells the code its level of optimisation. `debug_assertions` does not: the profile `up` has
//! neither.

fn main() {
    let level = std::env::var("OPT_LEVEL").unwrap_or_default();
    println!("cargo::rustc-env=OPT_LEVEL={level}");
    println!("cargo::rerun-if-changed=build.rs");
}
