//! The policies whose cost is measured, and the requests that pass them.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use anyhow::{Context, bail, ensure};

use super::issuer::{AUDIENCE, Issuer};
use crate::manifests::{
    LARGE_BUDGET, ONE_RULE, catch_all, gateway, policy, secret, service, tenant,
};
use crate::proc;
use crate::system::{Expected, System};

/// The Gateway with which each case is compared.
pub(super) const PLAIN: &str = "plain";
pub(super) const HOST: &str = "shop.test";
/// The address of the measured requests.
const CLIENT: &str = "127.0.0.1";
/// Another address in [`ranges`].
pub(super) const SECOND_CLIENT: &str = "127.0.0.2";
/// An address outside them.
const STRANGER: &str = "127.0.0.66";
/// No run uses up this burst of the rate limit.
pub(super) const BURST: u32 = 100_000_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Case {
    /// A second Gateway without policies, which shows the error of the method.
    Control,
    Addresses,
    RateLimit,
    Jwt,
    Oidc,
    /// The address list, the rate limit and the JWT.
    Three,
}

impl Case {
    pub(super) const ALL: [Self; 6] = [
        Self::Control,
        Self::Addresses,
        Self::RateLimit,
        Self::Jwt,
        Self::Oidc,
        Self::Three,
    ];

    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Control => "no policy (control)",
            Self::Addresses => "1,000 address ranges",
            Self::RateLimit => "a rate limit by address",
            Self::Jwt => "a cached JWT",
            Self::Oidc => "an OIDC session",
            Self::Three => "JWT, rate limit and ranges",
        }
    }

    /// The names have the length of [`PLAIN`], because the access log contains them.
    pub(super) fn gateway(self) -> &'static str {
        match self {
            Self::Control => "empty",
            Self::Addresses => "range",
            Self::RateLimit => "limit",
            Self::Jwt => "token",
            Self::Oidc => "login",
            Self::Three => "three",
        }
    }

    pub(super) fn has(self, part: Self) -> bool {
        self == part
            || self == Self::Three && matches!(part, Self::Addresses | Self::RateLimit | Self::Jwt)
    }

    /// Returns the header with which a request passes. Fails unless the proxy refuses strangers and forged credentials.
    pub(super) fn credential(
        self,
        proxy: SocketAddr,
        issuer: &Issuer,
    ) -> anyhow::Result<Option<String>> {
        let header = match self {
            Self::Oidc => Some(log_in(proxy)?),
            _ if self.has(Self::Jwt) => {
                Some(format!("authorization: Bearer {}", issuer.token("none")?))
            }
            _ => None,
        };
        let expect = |from, header: Option<&str>, expected: &[u16]| {
            let status = status(proxy, from, header)?;
            ensure!(
                expected.contains(&status),
                "{}: {proxy} answers {status} instead of {expected:?}",
                self.title()
            );
            Ok(())
        };
        expect(CLIENT, header.as_deref(), &[200])?;
        if self.has(Self::Addresses) {
            expect(STRANGER, header.as_deref(), &[403])?;
        }
        if let Some(header) = &header {
            expect(CLIENT, None, &[302, 401])?;
            // A login leaves several cookies, so each one loses its end.
            let forged = Vec::from_iter(header.split(';').map(|part| &part[..part.len() - 8]));
            expect(CLIENT, Some(&forged.join(";")), &[302, 401])?;
        }
        Ok(header)
    }

    fn policies(self, issuer: &Issuer) -> String {
        let (name, url) = (self.gateway(), issuer.url());
        let ranges = Vec::from_iter(ranges().map(|(address, bits)| format!("{address}/{bits}")));
        let claims = "claimHeaders: [{claim: sub, header: X-User}]";
        let security = [
            (Self::Addresses, format!("clientIPs: {{allow: {ranges:?}}}")),
            (
                Self::Jwt,
                format!(
                    "jwt: {{providers: [{{issuer: {url:?}, audiences: [{AUDIENCE}], {claims}}}]}}"
                ),
            ),
            (
                Self::Oidc,
                format!("oidc: {{issuer: {url:?}, secretRef: {{name: client}}, {claims}}}"),
            ),
        ];
        let security = Vec::from_iter(
            security
                .into_iter()
                .filter_map(|(part, field)| self.has(part).then_some(field)),
        );
        let mut policies = String::new();
        if !security.is_empty() {
            policies += &policy("SecurityPolicy", "bench", name, &security.join(", "));
        }
        if self.has(Self::RateLimit) {
            let limit = format!(
                "rateLimits: [{{name: l, rate: {{count: 1, interval: 1m}}, burst: {BURST}, by: [{{type: ClientIP}}]}}]"
            );
            policies += &policy("TrafficPolicy", "bench", name, &limit);
        }
        policies
    }
}

/// Starts one shard on CPU 0, with [`PLAIN`] and a Gateway for each case. Also returns [`Case::credential`] of each case.
pub(super) fn start_shard(
    backend: &str,
    issuer: &Issuer,
) -> anyhow::Result<(System, Vec<Option<String>>)> {
    let site = |name: &str| gateway("bench", name) + &catch_all("bench", name, name, ONE_RULE);
    let mut manifests = tenant("bench", LARGE_BUDGET)
        + &service("bench", "b", backend)
        + &secret(
            "bench",
            "client",
            &format!("{{client-id: {AUDIENCE}, client-secret: unchecked}}"),
        )
        + &site(PLAIN);
    manifests.extend(Case::ALL.map(|case| site(case.gateway()) + &case.policies(issuer)));
    let gateways = Case::ALL.len() + 1;
    let system = System::with_one_shard(
        manifests,
        Expected {
            gateways,
            routes: gateways,
        },
        Some(0),
    )?;
    let mut credentials = Vec::new();
    for case in Case::ALL {
        let buckets = || system.labelled_metric(0, "shardway_proxy_rate_limit_keys", "");
        let before = buckets()?;
        credentials.push(case.credential(system.shards_of(case.gateway())?[0], issuer)?);
        ensure!(
            !case.has(Case::RateLimit) || buckets()? > before,
            "{}: the client has no bucket",
            case.title()
        );
    }
    Ok((system, credentials))
}

/// The allowed addresses with the lengths of their prefixes. No two are adjacent, so a proxy cannot merge them.
pub(super) fn ranges() -> impl Iterator<Item = (String, u8)> {
    let others =
        (0..999).map(|number| (format!("{}.{}.0.0", 1 + number % 222, 1 + number / 222), 24));
    others.chain([("127.0.0.0".to_owned(), 30)])
}

pub(super) fn request(header: Option<&str>) -> Vec<u8> {
    let header = header.map(|line| format!("{line}\r\n")).unwrap_or_default();
    format!("GET / HTTP/1.1\r\nhost: {HOST}\r\n{header}\r\n").into_bytes()
}

/// The status of a GET from the address `from`.
pub(super) fn status(proxy: SocketAddr, from: &str, header: Option<&str>) -> anyhow::Result<u16> {
    let url = format!("http://{HOST}/");
    let response = curl(
        proxy,
        &["--interface", from, "-H", header.unwrap_or("cookie:"), &url],
    )?;
    let status = response
        .split(' ')
        .nth(1)
        .and_then(|code| code.parse().ok());
    status.with_context(|| format!("{proxy} does not answer"))
}

/// Follows the redirects of a login, and returns the header with its cookies. curl itself would drop secure cookies.
fn log_in(proxy: SocketAddr) -> anyhow::Result<String> {
    let mut url = format!("http://{HOST}/");
    let mut cookies = BTreeMap::new();
    for _ in ["page", "issuer", "callback"] {
        let response = curl(
            proxy,
            &[
                "-H",
                "accept: text/html",
                "-H",
                &cookie_header(&cookies),
                &url,
            ],
        )?;
        let headers = response.lines().filter_map(|line| line.split_once(": "));
        let values = |name: &'static str| {
            headers
                .clone()
                .filter_map(move |(found, value)| found.eq_ignore_ascii_case(name).then_some(value))
        };
        for (name, value) in
            values("set-cookie").filter_map(|line| line.split(';').next()?.split_once('='))
        {
            match value {
                "" | "deleted" => cookies.remove(name),
                _ => cookies.insert(name.to_owned(), value.to_owned()),
            };
        }
        let Some(location) = values("location").next() else {
            bail!("the login at {proxy} ends at {url}:\n{response}");
        };
        url = location.to_owned();
    }
    Ok(cookie_header(&cookies))
}

fn cookie_header(cookies: &BTreeMap<String, String>) -> String {
    let pairs = Vec::from_iter(
        cookies
            .iter()
            .map(|(name, value)| format!("{name}={value}")),
    );
    format!("cookie: {}", pairs.join("; "))
}

/// A response with its head. Requests for [`HOST`] go to `proxy`.
fn curl(proxy: SocketAddr, arguments: &[&str]) -> anyhow::Result<String> {
    let target = format!("{HOST}::{proxy}");
    let flags = ["-si", "-m10", "--noproxy", "*", "--connect-to", &target];
    proc::output("curl", &[&flags, arguments].concat())
}
