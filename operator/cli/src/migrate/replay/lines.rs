//! Reads the lines of a log, which can be compressed.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

use flate2::bufread::MultiGzDecoder;

/// By default, nginx accepts 8 KiB for the URL and for each header, and an escape has four bytes.
const LINE_BYTES_MAX: usize = 256 * 1024;
const BUFFER_BYTES: usize = 64 * 1024;

/// Passes on each line that is not blank, with its number. A line above the limit is `None`.
pub(super) fn for_each(path: &Path, mut take: impl FnMut(u64, Option<&str>)) -> io::Result<()> {
    let mut source: Box<dyn Read> = if path == Path::new("-") {
        Box::new(io::stdin().lock())
    } else {
        Box::new(File::open(path)?)
    };
    let mut start = Vec::new();
    source.by_ref().take(2).read_to_end(&mut start)?;
    let plain = BufReader::with_capacity(BUFFER_BYTES, start.as_slice().chain(source));
    // RFC 1952 section 2.3.1.
    let mut reader: Box<dyn BufRead> = if start == [0x1f, 0x8b] {
        Box::new(BufReader::with_capacity(
            BUFFER_BYTES,
            MultiGzDecoder::new(plain),
        ))
    } else {
        Box::new(plain)
    };
    let (mut line, mut number) = (Vec::new(), 0);
    loop {
        line.clear();
        number += 1;
        let length = reader
            .by_ref()
            .take(LINE_BYTES_MAX as u64)
            .read_until(b'\n', &mut line)?;
        if length == 0 {
            return Ok(());
        }
        if length == LINE_BYTES_MAX && !line.ends_with(b"\n") {
            reader.skip_until(b'\n')?;
            take(number, None);
        } else if !line.trim_ascii().is_empty() {
            take(
                number,
                Some(&String::from_utf8_lossy(line.trim_ascii_end())),
            );
        }
    }
}
