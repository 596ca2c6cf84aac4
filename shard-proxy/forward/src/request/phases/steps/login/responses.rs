//! The redirects and cookies of a login.

use http::header::{CACHE_CONTROL, LOCATION, SET_COOKIE};
use http::{HeaderValue, StatusCode};
use shard_proxy_table::head::Response;
use shard_proxy_table::step::RequestHead;

use crate::base::cause::Cause;
use crate::request::phases::steps::Stop;
use crate::request::respond;
use crate::request::response_body::ResponseBody;

pub(super) fn with_parameters(url: &str, parameters: &[(&str, &str)]) -> String {
    if parameters.is_empty() {
        return url.to_owned();
    }
    let query = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(parameters)
        .finish();
    format!("{url}{}{query}", if url.contains('?') { '&' } else { '?' })
}

/// `SameSite=Strict` would withhold the cookies when the browser returns from the issuer.
pub(super) fn cookie(head: &RequestHead<'_>, name: &str, value: &str, seconds: u64) -> String {
    let secure = if head.is_https() { "; Secure" } else { "" };
    format!("{name}={value}; Path=/; Max-Age={seconds}; HttpOnly; SameSite=Lax{secure}")
}

pub(super) fn with_cookies(
    status: StatusCode,
    cookies: impl IntoIterator<Item = String>,
) -> Result<Response<ResponseBody>, Cause> {
    let mut response = respond::status(status);
    let headers = response.headers_mut();
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    for cookie in cookies {
        headers.append(
            SET_COOKIE,
            HeaderValue::try_from(cookie).map_err(|_| Cause::LoginFailed)?,
        );
    }
    Ok(response)
}

pub(super) fn redirect(
    url: &str,
    cookies: impl IntoIterator<Item = String>,
) -> Result<Response<ResponseBody>, Cause> {
    let mut response = with_cookies(StatusCode::FOUND, cookies)?;
    response.headers_mut().insert(
        LOCATION,
        HeaderValue::try_from(url).map_err(|_| Cause::LoginFailed)?,
    );
    Ok(response)
}

pub(super) fn answered(response: Response<ResponseBody>) -> Stop {
    Stop::Answered(Box::new(response), None)
}
