//! The flag `--kubeconfig`.

use std::process::Command;

#[test]
fn the_flag_takes_precedence_over_the_variable() {
    let output = Command::new(env!("CARGO_BIN_EXE_shardway"))
        .args(["status", "--kubeconfig", "/missing/of-flag"])
        .env("KUBECONFIG", "/missing/of-variable")
        .output()
        .unwrap();
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success());
    assert!(error.contains("/missing/of-flag"), "{error}");
}
