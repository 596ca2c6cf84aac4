//! Recognizes the requests of scanners in the samples of an error. [pure]

use std::net::IpAddr;

/// Segments that scanners try on each site, besides hidden files.
const PROBED_SEGMENTS: [&str; 10] = [
    "actuator",
    "boaform",
    "cgi-bin",
    "phpinfo.php",
    "phpmyadmin",
    "phpunit",
    "wp-admin",
    "wp-includes",
    "wp-login.php",
    "xmlrpc.php",
];

/// Whether scanners have sent these requests, each a client and a URL: most of them ask for a file
/// that scanners look for, and at most one is from a client that asks for no such file.
pub(crate) fn are_probes<'a>(requests: impl Iterator<Item = (IpAddr, &'a str)>) -> bool {
    let (probes, others): (Vec<_>, Vec<_>) = requests.partition(|(_, url)| is_probe(url));
    let is_scanner = |client: &IpAddr| probes.iter().any(|(scanner, _)| scanner == client);
    let of_real_clients = others.iter().filter(|(client, _)| !is_scanner(client));
    probes.len() > others.len() && of_real_clients.count() <= 1
}

fn is_probe(url: &str) -> bool {
    // The scheme, an empty part and the host precede the path.
    url.split('/').skip(3).any(|segment| {
        segment.starts_with('.') && segment != ".well-known"
            || PROBED_SEGMENTS.contains(&&*segment.to_ascii_lowercase())
    })
}

/// Whether a requested host can belong to the owner of a hostname. A typo or a deleted route leaves
/// the domain or the first label as it is, but a scanner for open proxies names any host.
pub(crate) fn is_related(host: &str, own: &str) -> bool {
    let (Some((label, parent)), Some((own_label, own_parent))) =
        (host.split_once('.'), own.split_once('.'))
    else {
        // Such a name is only known inside the network.
        return true;
    };
    let is_typo =
        parent == own_parent && operator_objects::hint(label, std::iter::once(own_label)).is_some();
    label == own_label && label != "www" || is_typo || domain(host) == domain(own)
}

/// The name that is probably registered. Below a country, a short label such as `co` is a suffix too.
fn domain(host: &str) -> &str {
    let mut labels = host.rsplit('.');
    let (top, second) = (labels.next().unwrap_or(""), labels.next().unwrap_or(""));
    let count = if top.len() == 2 && second.len() <= 3 {
        3
    } else {
        2
    };
    let dot = host.rmatch_indices('.').nth(count - 1);
    dot.map_or(host, |(at, _)| &host[at + 1..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_scanners_do_not_hide_real_clients() {
        let check = |paths: &[&str]| {
            let urls: Vec<_> = paths
                .iter()
                .map(|path| format!("http://a.test{path}"))
                .collect();
            are_probes(urls.iter().map(|url| ([192, 0, 2, 1].into(), url.as_str())))
        };
        assert!(check(&["/.env", "/app/.git/config", "/"]));
        assert!(check(&["/phpMyAdmin/index.php"]));
        assert!(!check(&["/.env", "/cart"]));
        assert!(!check(&["/.well-known/acme-challenge/*"]));
        assert!(!check(&[]));
    }

    #[test]
    fn a_busy_scanner_does_not_hide_other_clients() {
        let check = |last_bytes: [u8; 5]| {
            let urls = ["http://a.test/wp-admin"; 3].into_iter();
            let clients = last_bytes.map(|last| IpAddr::from([192, 0, 2, last]));
            are_probes(
                clients
                    .into_iter()
                    .zip(urls.chain(["http://a.test/cart"; 2])),
            )
        };
        assert!(check([1, 1, 1, 1, 2]));
        assert!(!check([1, 1, 1, 2, 3]));
    }

    #[test]
    fn a_typo_is_related_but_a_foreign_site_is_not() {
        for (host, own, expected) in [
            ("shop.acme.com", "shpo.acme.com", true),
            ("shop.acme.com", "shop.acem.com", true),
            ("acme.com", "*.eu.acme.com", true),
            ("acme.com", "acem.com", true),
            ("intranet", "shop.acme.com", true),
            ("www.example.com", "www.acme.com", false),
            ("example.com", "shop.acme.com", false),
            ("google.com", "acme.com", false),
            ("news.bbc.co.uk", "shop.acme.co.uk", false),
            ("old.acme.co.uk", "shop.acme.co.uk", true),
        ] {
            assert_eq!(is_related(host, own), expected, "{host} {own}");
        }
    }
}
