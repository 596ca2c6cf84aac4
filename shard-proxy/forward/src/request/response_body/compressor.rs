//! Compresses the body of a response while it streams.
//!
//! The work happens in the polls of the body, so it counts for the tenant's share of the CPU. All codings use a fast level: a
//! high one costs up to three times the CPU, and saves a sixth of the bytes.

use std::cell::Cell;
use std::io::{self, Write};
use std::task::{Context, Poll};

use api_snapshot::config::Coding;
use bytes::Bytes;
use flate2::write::GzEncoder;
use http::HeaderMap;
use http_body::Frame;
use zstd::stream::raw::{CParameter, Encoder as ZstdContext, Operation};
use zstd::stream::zio::Writer;

use crate::protocol::http1::BodyError;
use crate::tenancy::quota::QuotaPart;

/// Memory of one compressor with its buffers, bytes.
const COMPRESSOR_BYTES: usize = 640 * 1024;
/// The same for brotli. The measured peak is 1,119 KiB.
const BROTLI_BYTES: usize = 1280 * 1024;
/// Level 1 of zlib-rs has fixed Huffman codes, so its output is a quarter larger than that of zlib's level 1.
const GZIP_LEVEL: u32 = 2;
/// The lowest one whose output is smaller than that of gzip.
const BROTLI_QUALITY: u32 = 2;
/// A window of 64 KiB. With the default, a stream of zstd needs several MiB.
const WINDOW_LOG: u32 = 16;
/// Input for one step, bytes.
const STEP_BYTES: usize = 32 * 1024;
/// Steps of one poll. A body of zeros produces no output for a long time.
const STEPS_MAX: usize = 4;

type Polled = Poll<Option<Result<Frame<Bytes>, BodyError>>>;

thread_local! {
    /// Creating a context costs as much as compressing a small body.
    static SPARE: Cell<Option<ZstdContext<'static>>> = const { Cell::new(None) };
}

pub(crate) struct Compressor {
    /// With its memory. `None` after the end, and after an error.
    encoder: Option<(Encoder, QuotaPart)>,
    input: Bytes,
    has_unflushed: bool,
    trailers: Option<HeaderMap>,
    /// The failure of the source. It follows the output for the bytes before it.
    error: Option<BodyError>,
}

enum Encoder {
    Zstd(Writer<Vec<u8>, ZstdContext<'static>>),
    Gzip(GzEncoder<Vec<u8>>),
    Brotli(Box<brotli::CompressorWriter<Vec<u8>>>),
}

impl Compressor {
    /// `None` if `memory` has no room. The response is then sent as it is.
    pub(crate) fn new(coding: Coding, mut memory: QuotaPart) -> Option<Self> {
        let bytes = match coding {
            Coding::Brotli => BROTLI_BYTES,
            Coding::Zstd | Coding::Gzip => COMPRESSOR_BYTES,
        };
        memory.grow(bytes).then_some(())?;
        let encoder = match coding {
            Coding::Zstd => Encoder::Zstd(Writer::new(
                Vec::new(),
                SPARE.take().or_else(|| zstd_context().ok())?,
            )),
            Coding::Gzip => Encoder::Gzip(GzEncoder::new(
                Vec::new(),
                flate2::Compression::new(GZIP_LEVEL),
            )),
            Coding::Brotli => Encoder::Brotli(Box::new(brotli::CompressorWriter::new(
                Vec::new(),
                STEP_BYTES,
                BROTLI_QUALITY,
                WINDOW_LOG,
            ))),
        };
        Some(Self {
            encoder: Some((encoder, memory)),
            input: Bytes::new(),
            has_unflushed: false,
            trailers: None,
            error: None,
        })
    }

    pub(super) fn is_end_stream(&self) -> bool {
        self.encoder.is_none() && self.trailers.is_none()
    }

    /// The next compressed frame. When `source` pauses, the client gets all that has arrived.
    pub(super) fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
        source: impl FnMut(&mut Context<'_>) -> Polled,
    ) -> Polled {
        let polled = self.poll_output(cx, source);
        // An encoder that is finished after an error would make a truncated body look complete.
        if let Poll::Ready(Some(Err(_))) = polled {
            self.encoder = None;
        }
        polled
    }

    fn poll_output(
        &mut self,
        cx: &mut Context<'_>,
        mut source: impl FnMut(&mut Context<'_>) -> Polled,
    ) -> Polled {
        let data = |output: io::Result<Vec<u8>>| {
            let frame = output.map(|bytes| Frame::data(bytes.into()));
            Poll::Ready(Some(frame.map_err(BodyError::broken)))
        };
        if let Some(error) = self.error.take() {
            return Poll::Ready(Some(Err(error)));
        }
        let mut steps = 0;
        while let Some((encoder, _)) = &mut self.encoder {
            if !self.input.is_empty() {
                if steps == STEPS_MAX {
                    cx.waker().wake_by_ref();
                    return Poll::Pending;
                }
                (steps, self.has_unflushed) = (steps + 1, true);
                match encoder.write(&self.input.split_to(self.input.len().min(STEP_BYTES))) {
                    Ok(output) if output.is_empty() => continue,
                    output => return data(output),
                }
            }
            match source(cx) {
                Poll::Ready(Some(Ok(frame))) if frame.is_data() => {
                    self.input = frame.into_data().unwrap_or_default();
                }
                Poll::Ready(Some(Err(error))) if self.has_unflushed => {
                    self.error = Some(error);
                    return data(encoder.flush());
                }
                Poll::Ready(Some(Err(error))) => return Poll::Ready(Some(Err(error))),
                Poll::Ready(last) => {
                    self.trailers = last.and_then(|frame| frame.ok()?.into_trailers().ok());
                    return data(
                        self.encoder
                            .take()
                            .map_or(Ok(Vec::new()), |(encoder, _)| encoder.finish()),
                    );
                }
                Poll::Pending if std::mem::take(&mut self.has_unflushed) => match encoder.flush() {
                    Ok(output) if output.is_empty() => return Poll::Pending,
                    output => return data(output),
                },
                Poll::Pending => return Poll::Pending,
            }
        }
        Poll::Ready(
            self.trailers
                .take()
                .map(|trailers| Ok(Frame::trailers(trailers))),
        )
    }
}

/// Each function returns the output so far.
impl Encoder {
    fn write(&mut self, input: &[u8]) -> io::Result<Vec<u8>> {
        match self {
            Self::Zstd(writer) => writer.write_all(input),
            Self::Gzip(writer) => writer.write_all(input),
            Self::Brotli(writer) => writer.write_all(input),
        }?;
        Ok(self.take_output())
    }

    fn flush(&mut self) -> io::Result<Vec<u8>> {
        match self {
            Self::Zstd(writer) => writer.flush(),
            Self::Gzip(writer) => writer.flush(),
            Self::Brotli(writer) => writer.flush(),
        }?;
        Ok(self.take_output())
    }

    fn finish(self) -> io::Result<Vec<u8>> {
        match self {
            Self::Gzip(writer) => writer.finish(),
            Self::Brotli(writer) => writer.finish(),
            Self::Zstd(mut writer) => {
                writer.finish()?;
                let (output, mut context) = writer.into_inner();
                SPARE.set(context.reinit().ok().map(|()| context));
                Ok(output)
            }
        }
    }

    fn take_output(&mut self) -> Vec<u8> {
        std::mem::take(match self {
            Self::Zstd(writer) => writer.writer_mut(),
            Self::Gzip(writer) => writer.get_mut(),
            Self::Brotli(writer) => writer.get_mut(),
        })
    }
}

fn zstd_context() -> io::Result<ZstdContext<'static>> {
    let mut context = ZstdContext::new(1)?;
    context.set_parameter(CParameter::WindowLog(WINDOW_LOG))?;
    Ok(context)
}
