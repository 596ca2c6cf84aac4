//! Whole heads, and a response with its body.

use http::StatusCode;

use super::Headers;

/// The head of a request.
pub mod request {
    use http::{Extensions, Method, Uri, Version};

    use super::Headers;

    /// As [`http::request::Parts`].
    #[derive(Debug, Clone, Default)]
    #[allow(missing_docs)] // the fields of the crate `http`
    pub struct Parts {
        pub method: Method,
        pub uri: Uri,
        pub version: Version,
        pub headers: Headers,
        pub extensions: Extensions,
    }

    impl From<http::request::Parts> for Parts {
        fn from(parts: http::request::Parts) -> Self {
            Self {
                method: parts.method,
                uri: parts.uri,
                version: parts.version,
                headers: Headers::from(&parts.headers),
                extensions: parts.extensions,
            }
        }
    }
}

/// The head of a response.
pub mod response {
    use http::{Extensions, StatusCode, Version};

    use super::Headers;

    /// As [`http::response::Parts`].
    #[derive(Debug, Clone, Default)]
    #[allow(missing_docs)] // the fields of the crate `http`
    pub struct Parts {
        pub status: StatusCode,
        pub version: Version,
        pub headers: Headers,
        pub extensions: Extensions,
    }
}

/// As [`http::Response`].
#[derive(Debug)]
pub struct Response<B> {
    head: response::Parts,
    body: B,
}

impl<B> Response<B> {
    /// A response with status 200 and without headers.
    #[inline]
    pub fn new(body: B) -> Self {
        Self::from_parts(response::Parts::default(), body)
    }

    /// A response with this head.
    #[inline]
    pub fn from_parts(head: response::Parts, body: B) -> Self {
        Self { head, body }
    }

    /// The head and the body.
    #[inline]
    pub fn into_parts(self) -> (response::Parts, B) {
        (self.head, self.body)
    }

    /// The same head with another body.
    pub fn map<T>(self, convert: impl FnOnce(B) -> T) -> Response<T> {
        Response::from_parts(self.head, convert(self.body))
    }

    /// The status.
    #[inline]
    pub fn status(&self) -> StatusCode {
        self.head.status
    }

    /// The status.
    #[inline]
    pub fn status_mut(&mut self) -> &mut StatusCode {
        &mut self.head.status
    }

    /// The headers.
    #[inline]
    pub fn headers(&self) -> &Headers {
        &self.head.headers
    }

    /// The headers.
    #[inline]
    pub fn headers_mut(&mut self) -> &mut Headers {
        &mut self.head.headers
    }

    /// The body.
    #[inline]
    pub fn body(&self) -> &B {
        &self.body
    }

    /// The body.
    #[inline]
    pub fn body_mut(&mut self) -> &mut B {
        &mut self.body
    }
}
