//! The operator without the command line, as its image has it.

fn main() -> anyhow::Result<()> {
    operator::main()
}
