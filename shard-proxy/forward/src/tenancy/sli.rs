//! Which requests are bad, and whose fault that is. [pure]
//!
//! A client's mistakes are not failures, even with status 5xx. Refusals because of overload are failures.

use http::StatusCode;

use crate::base::cause::Cause;

/// Unknown, Internal, Unavailable and DataLoss. A client can cause the other statuses of gRPC.
const GRPC_FAILURES: [u8; 4] = [2, 13, 14, 15];

/// Who can fix a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    Backend,
    Configuration,
    Platform,
}

impl Fault {
    pub(crate) const ALL: [Self; 3] = [Self::Backend, Self::Configuration, Self::Platform];

    /// `None` if the request has not failed.
    #[inline]
    pub(crate) fn of(
        status: StatusCode,
        grpc_status: Option<u8>,
        cause: Option<Cause>,
    ) -> Option<Self> {
        match cause {
            // The backend's error also counts if the client does not read all of it.
            None | Some(Cause::DownstreamClosed | Cause::Denied | Cause::ProcessorAnswered) => {
                (status.as_u16() >= 500
                    || grpc_status.is_some_and(|code| GRPC_FAILURES.contains(&code)))
                .then_some(Self::Backend)
            }
            Some(
                Cause::Overloaded
                | Cause::NoResources
                | Cause::NoShard
                | Cause::UpstreamLimit
                | Cause::CutOff,
            ) => Some(Self::Platform),
            Some(
                Cause::InvalidBackend
                | Cause::NoBackend
                | Cause::FilterFailed
                | Cause::PolicyFailed
                | Cause::SessionTooLarge
                | Cause::ListenerClosed
                | Cause::AddressRefused
                | Cause::UpstreamCertificate
                | Cause::BuffersFull
                | Cause::WrongCoding
                | Cause::Resolving,
            ) => Some(Self::Configuration),
            Some(
                Cause::NoEndpoint
                | Cause::Overflow
                | Cause::ConnectFailed
                | Cause::UpstreamTls
                | Cause::UpstreamClosed
                | Cause::UpstreamCancelled
                | Cause::UpstreamOverloaded
                | Cause::UpstreamReset
                | Cause::UpstreamProtocol
                | Cause::UpstreamTimeout
                | Cause::UpstreamTruncated
                | Cause::AuthorizerFailed
                | Cause::ProcessorFailed
                | Cause::IssuerFailed
                | Cause::EndpointsBusy
                | Cause::RetryConstraint
                | Cause::WakeOverflow
                | Cause::WakeTimeout,
            ) => Some(Self::Backend),
            Some(
                Cause::NoListener
                | Cause::NoRoute
                | Cause::Asleep
                | Cause::AddressDenied
                | Cause::OriginDenied
                | Cause::Unauthenticated
                | Cause::Forbidden
                | Cause::CrossSite
                | Cause::LoginRequired
                | Cause::LoginFailed
                | Cause::PasswordsBusy
                | Cause::RateLimited
                | Cause::Misdirected
                | Cause::OverBudget
                | Cause::BadRequest
                | Cause::InvalidPath
                | Cause::TraceRefused
                | Cause::EncodedSlash
                | Cause::AmbiguousPath
                | Cause::HeadTooLarge
                | Cause::BodyTooLarge
                | Cause::BodyEncoded
                | Cause::BodyMalformed
                | Cause::PathTooLong
                | Cause::ClientTimeout
                | Cause::Loop
                | Cause::NotServed
                | Cause::NoUpgrade
                | Cause::CallDeadline,
            ) => None,
        }
    }

    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Backend => "backend",
            Self::Configuration => "configuration",
            Self::Platform => "platform",
        }
    }
}
