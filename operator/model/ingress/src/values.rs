//! Parsers for the values of annotations. Each error names the value and the fix.

use std::net::IpAddr;

use api::{Kind, ObjectKey};
use ipnet::IpNet;
use operator_objects::manifest::is_dns_subdomain;

pub(crate) type Parsed<T> = Result<T, String>;

/// `text` if it `is_valid`.
pub(crate) fn checked(text: &str, is_valid: bool, expected: &str) -> Parsed<String> {
    match is_valid {
        true => Ok(text.to_owned()),
        false => Err(invalid(text, expected)),
    }
}

pub(crate) fn invalid(text: &str, expected: &str) -> String {
    let text = operator_objects::abridge(text, 200);
    format!("{text:?} is not supported; write {expected}")
}

/// Source: `strconv.ParseBool` of Go.
pub(crate) fn boolean(text: &str) -> Parsed<bool> {
    match text {
        "1" | "t" | "T" | "true" | "True" | "TRUE" => Ok(true),
        "0" | "f" | "F" | "false" | "False" | "FALSE" => Ok(false),
        _ => Err(invalid(text, "\"true\" or \"false\"")),
    }
}

pub(crate) fn number(text: &str) -> Parsed<u32> {
    text.parse()
        .map_err(|_| invalid(text, "a whole number without a unit"))
}

pub(crate) fn one_of(text: &str, choices: &[&'static str]) -> Parsed<&'static str> {
    let mut all = choices.iter().copied();
    all.find(|choice| *choice == text)
        .ok_or_else(|| invalid(text, &choices.join(" or ")))
}

pub(crate) fn redirect_status(text: &str) -> Parsed<u32> {
    number(one_of(text, &["301", "302", "303", "307", "308"])?)
}

/// A size of nginx as a quantity of Kubernetes; `None` for zero.
pub(crate) fn size(text: &str) -> Parsed<Option<String>> {
    let digits = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let unit = match text[digits.len()..].to_ascii_lowercase().as_str() {
        "" => Some(0),
        "k" => Some(1),
        "m" => Some(2),
        "g" => Some(3),
        _ => None,
    };
    let (Ok(mut count), Some(mut unit)) = (digits.parse::<u64>(), unit) else {
        return Err(invalid(text, "a size such as 512k, 8m or 1g"));
    };
    const COUNT_MAX: u64 = 999_999_999;
    while count > COUNT_MAX && unit < 3 {
        (count, unit) = (count / 1024, unit + 1);
    }
    let unit = ["", "Ki", "Mi", "Gi"][unit];
    Ok((count > 0).then(|| format!("{}{unit}", count.min(COUNT_MAX))))
}

/// A duration of the Gateway API, whose numbers have at most five digits.
pub(crate) fn duration(seconds: u32) -> String {
    match seconds {
        0..100_000 => format!("{seconds}s"),
        _ => format!("{}h{}s", (seconds / 3600).min(99_999), seconds % 3600),
    }
}

/// At least one item, with commas between them. Repeated items count once.
pub(crate) fn list(text: &str, parse: impl Fn(&str) -> Parsed<String>) -> Parsed<Vec<String>> {
    let mut seen = std::collections::BTreeSet::new();
    let items = text.split(',').map(str::trim);
    let items = items.filter(|item| !item.is_empty() && seen.insert(*item));
    let items = items.map(parse).collect::<Parsed<Vec<_>>>()?;
    match items.is_empty() {
        true => Err(invalid(text, "at least one item")),
        false => Ok(items),
    }
}

pub(crate) fn ranges(text: &str) -> Parsed<Vec<String>> {
    list(text, |item| {
        let address = item.parse::<IpAddr>().map(IpNet::from);
        let range = address.or_else(|_| item.parse::<IpNet>());
        let range =
            range.map_err(|_| invalid(item, "an address, or a range such as 10.0.0.0/8"))?;
        Ok(range.trunc().to_string())
    })
}

/// The name of a header, a cookie or a parameter.
pub(crate) fn token(text: &str) -> Parsed<String> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    let is_valid = (1..=128).contains(&text.len()) && text.bytes().all(is_plain);
    checked(text, is_valid, "a name of letters, digits, - and _")
}

/// The value of a header. It has no variable of nginx, and cannot end its line.
pub(crate) fn literal(text: &str) -> Parsed<String> {
    let is_plain = |byte| matches!(byte, b' '..=b'~') && byte != b'$';
    let is_valid = text.bytes().all(is_plain);
    checked(text, is_valid, "one line of ASCII without variables")
}

pub(crate) fn object_name(text: &str) -> Parsed<String> {
    let expected = "a name of lower-case letters, digits, dashes and dots";
    checked(text, is_dns_subdomain(text), expected)
}

/// A hostname, or a wildcard.
pub(crate) fn hostname(text: &str) -> Parsed<String> {
    let is_name = text.len() <= 253 && is_dns_subdomain(text.strip_prefix("*.").unwrap_or(text));
    let is_valid = is_name && text.parse::<IpAddr>().is_err();
    checked(text, is_valid, "a hostname in lower case, without a port")
}

/// The Secret in `NAME` or `NAMESPACE/NAME`. One of another namespace must be `listed` in a value of the chart, unless there is no list.
pub(crate) fn secret(
    text: &str,
    own: &str,
    listed: Option<&[ObjectKey]>,
    chart_value: &str,
) -> Parsed<ObjectKey> {
    let (namespace, name) = text.split_once('/').unwrap_or((own, text));
    let key = Kind::Secret.object(&object_name(namespace)?, &object_name(name)?);
    match namespace == own || listed.is_none_or(|listed| listed.contains(&key)) {
        true => Ok(key),
        false => Err(invalid(
            text,
            &format!(
                "a Secret in the namespace of the Ingress, or one in the value {chart_value} of the chart"
            ),
        )),
    }
}

/// Whether a text is a variable of nginx for the host of the request.
pub(crate) fn is_own_host(text: &str) -> bool {
    ["$host", "$http_host", "$best_http_host", "$server_name"].contains(&text)
}

/// The parts of `SCHEME://HOST[:PORT][/REST]`. Each can contain variables.
pub(crate) struct Url<'a> {
    pub(crate) scheme: &'a str,
    pub(crate) host: &'a str,
    pub(crate) port: Option<u16>,
    /// The path and the query; can be empty.
    pub(crate) rest: &'a str,
}

impl<'a> Url<'a> {
    pub(crate) fn parse(text: &'a str) -> Option<Self> {
        let (scheme, rest) = text.split_once("://")?;
        let (authority, rest) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let (host, port) = match authority.split_once(':') {
            Some((host, port)) => (host, Some(port.parse().ok().filter(|port| *port > 0)?)),
            None => (authority, None),
        };
        let is_valid = ["http", "https", "$scheme"].contains(&scheme)
            && (is_own_host(host) || is_dns_subdomain(host));
        is_valid.then_some(Self {
            scheme,
            host,
            port,
            rest,
        })
    }
}

/// A time of nginx with one unit.
pub(crate) fn seconds(time: &str) -> Parsed<u64> {
    const DAY: u64 = 24 * 3600;
    let digits = time.trim_end_matches(char::is_alphabetic);
    let unit_seconds = match &time[digits.len()..] {
        "" | "s" => 1,
        "m" => 60,
        "h" => 3600,
        "d" => DAY,
        "w" => 7 * DAY,
        "M" => 30 * DAY,
        "y" => 365 * DAY,
        _ => return Err(invalid(time, "a time such as 10m or 7d")),
    };
    Ok(u64::from(number(digits)?) * unit_seconds)
}
