//! Reads what policies use of Secrets and ConfigMaps. Messages name keys and lines, never their content.

use std::collections::BTreeMap;

use api::{CertificateKey, Kind, ObjectKey};
use api_snapshot::policy_facts::{DataContent, PolicyData, PolicyDataKey, api_key_digest};
use operator_index::Index;

use crate::grants::why_missing;
use crate::problem::join;

/// Each shard of each Gateway with the policy stores the content.
const BYTES_MAX: usize = 256 * 1024;
const PAGE_BYTES_MAX: usize = 64 * 1024;
/// The keys of ingress-nginx, Envoy Gateway and Traefik.
const PASSWORD_KEYS: [&str; 3] = ["auth", ".htpasswd", "users"];
/// About 800 ms, during which the other checks with a cost above 12 wait.
const BCRYPT_COST_MAX: u32 = 14;
/// About 200 ms, during which the checks of other tenants wait.
const SHA_CRYPT_ROUNDS_MAX: u32 = 100_000;

/// The usable content, and what is wrong with the rest.
type Read = Result<(PolicyData, Vec<String>), String>;

/// The content, and the problem if some or all of it is unusable. `None` while the object has not been read.
pub(crate) fn policy_data(
    view: &Index,
    key: &PolicyDataKey,
) -> Option<(PolicyData, Option<String>)> {
    let object = &key.object;
    if view.is_unread(object) {
        return None;
    }
    let Some(values) = values(view, object) else {
        let missing = why_missing(view, Kind::of(object)?, &object.namespace, &object.name);
        return Some((PolicyData::Unusable, Some(missing)));
    };
    let read = match &key.content {
        DataContent::Passwords => passwords(&values),
        DataContent::ApiKeys => api_keys(&values),
        DataContent::OidcClient => oidc_client(&values),
        DataContent::OidcSecret => line(&values, "client-secret").map(|secret| {
            (
                PolicyData::OidcClient {
                    id: String::new(),
                    secret: secret.into(),
                },
                Vec::new(),
            )
        }),
        DataContent::KeySet(name) => key_set(&values, name),
        DataContent::Page(name) => text(&values, name, PAGE_BYTES_MAX)
            .map(|page| (PolicyData::Text(page.into()), Vec::new())),
    };
    let (data, mistakes) = read.unwrap_or_else(|mistake| (PolicyData::Unusable, vec![mistake]));
    let problem = (!mistakes.is_empty())
        .then(|| format!("{object}: {}", join(mistakes.iter().map(String::as_str))));
    Some((data, problem))
}

type Values<'a> = BTreeMap<&'a str, &'a [u8]>;

fn values<'a>(view: &'a Index, object: &ObjectKey) -> Option<Values<'a>> {
    Some(match Kind::of(object)? {
        Kind::Secret => {
            let secret = view.secret(&CertificateKey::new(&object.namespace, &object.name))?;
            Values::from_iter(
                secret
                    .data
                    .iter()
                    .map(|(name, value)| (name.as_str(), value.as_slice())),
            )
        }
        _ => {
            let data = view.config_map(object)?.data.iter();
            Values::from_iter(data.map(|(name, value)| (name.as_str(), value.as_bytes())))
        }
    })
}

/// A value without the byte order mark that some editors write.
fn text<'a>(values: &Values<'a>, name: &str, bytes_max: usize) -> Result<&'a str, String> {
    let bytes = values
        .get(name)
        .ok_or_else(|| format!("it has no key {name}; add it"))?;
    if bytes.len() > bytes_max {
        return Err(format!(
            "{name} has {} bytes; use at most {bytes_max}",
            bytes.len()
        ));
    }
    let text =
        str::from_utf8(bytes).map_err(|_| format!("{name} is not text; save it as UTF-8"))?;
    Ok(text.trim_start_matches('\u{feff}'))
}

/// A value of one line. `echo` and editors add a line break, which no client sends.
fn line<'a>(values: &Values<'a>, name: &str) -> Result<&'a str, String> {
    let line = text(values, name, 4096)?.trim();
    match line.is_empty() || line.contains(char::is_control) {
        true => Err(format!(
            "{name} is empty or has several lines; set one value"
        )),
        false => Ok(line),
    }
}

fn passwords(values: &Values<'_>) -> Read {
    let is_user = |name: &str| line(values, name).is_ok_and(|value| check_hash(value).is_ok());
    let name = PASSWORD_KEYS
        .into_iter()
        .find(|name| values.contains_key(name) && !is_user(name));
    let Some(name) = name else {
        return passwords_by_key(values);
    };
    let (mut users, mut mistakes) = (BTreeMap::new(), Vec::new());
    for (line, number) in text(values, name, BYTES_MAX)?
        .lines()
        .map(str::trim)
        .zip(1..)
    {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        // A third field is a comment.
        let mut fields = line.split(':');
        let (user, hash) = (
            fields.next().unwrap_or_default(),
            fields.next().unwrap_or_default(),
        );
        let is_name = (1..=256).contains(&user.len()) && !user.contains(char::is_control);
        match if is_name {
            check_hash(hash)
        } else {
            Err("has no valid user")
        } {
            // The first line of a user counts, as in nginx and Apache.
            Ok(()) => {
                users
                    .entry(user.to_owned())
                    .or_insert_with(|| hash.to_owned());
            }
            Err(mistake) => mistakes.push(format!(
                "line {number} of {name} {mistake}, so it is ignored; use `htpasswd -nB USER`"
            )),
        }
    }
    if users.is_empty() {
        mistakes.push(format!("{name} has no valid user; add one"));
        return Ok((PolicyData::Unusable, mistakes));
    }
    Ok((PolicyData::Passwords(Vec::from_iter(users)), mistakes))
}

/// Each key is a user, and its value the hash: `auth-secret-type: auth-map` of ingress-nginx.
fn passwords_by_key(values: &Values<'_>) -> Read {
    if values
        .iter()
        .map(|(user, hash)| user.len() + hash.len())
        .sum::<usize>()
        > BYTES_MAX
    {
        return Err(format!(
            "its users need more than {BYTES_MAX} bytes; remove some"
        ));
    }
    let (mut users, mut mistakes) = (Vec::new(), Vec::new());
    for user in values.keys() {
        let hash = line(values, user).unwrap_or_default();
        match check_hash(hash) {
            Ok(()) => users.push(((*user).to_owned(), hash.to_owned())),
            Err(mistake) => mistakes.push(format!(
                "{user} {mistake}, so it is ignored; use the hash from `htpasswd -nB USER`"
            )),
        }
    }
    match users.is_empty() {
        true => Err("it has no key auth; put the output of `htpasswd -nB USER` there".into()),
        false => Ok((PolicyData::Passwords(users), mistakes)),
    }
}

fn check_hash(hash: &str) -> Result<(), &'static str> {
    let at_most = |number: &str, max: u32| match number.parse::<u32>() {
        Ok(number) if number <= max => Ok(()),
        _ => Err(
            "has a hash that takes too long to check (above cost 14 of bcrypt, or 100,000 rounds)",
        ),
    };
    let sum_length = |scheme| match scheme {
        "5" => 43,
        "6" => 86,
        _ => 22,
    };
    let is_text = hash.len() <= 160 && hash.bytes().all(|byte| byte.is_ascii_graphic());
    match Vec::from_iter(hash.split('$'))[..] {
        ["", "2a" | "2b" | "2y", cost, sum] if is_text && sum.len() == 53 => {
            at_most(cost, BCRYPT_COST_MAX)
        }
        ["", scheme @ ("5" | "6"), rounds, _, sum]
            if is_text && sum.len() == sum_length(scheme) =>
        {
            at_most(rounds.trim_start_matches("rounds="), SHA_CRYPT_ROUNDS_MAX)
        }
        ["", scheme @ ("1" | "apr1" | "5" | "6"), salt, sum]
            if is_text && !salt.starts_with("rounds=") && sum.len() == sum_length(scheme) =>
        {
            Ok(())
        }
        [_] if is_text
            && hash
                .strip_prefix("{SHA}")
                .is_some_and(|sum| sum.len() == 28) =>
        {
            Ok(())
        }
        [_] if is_text
            && hash
                .strip_prefix("{SSHA}")
                .is_some_and(|sum| sum.len() >= 28 && sum.len() % 4 == 0) =>
        {
            Ok(())
        }
        _ if hash
            .strip_prefix("{PLAIN}")
            .is_some_and(|password| (1..=256).contains(&password.len())) =>
        {
            Ok(())
        }
        _ => Err("has no supported hash"),
    }
}

fn api_keys(values: &Values<'_>) -> Read {
    // A digest has 32 bytes.
    if values.keys().map(|name| name.len() + 32).sum::<usize>() > BYTES_MAX {
        return Err(format!(
            "its {} keys need more than {BYTES_MAX} bytes; remove some",
            values.len()
        ));
    }
    let (mut clients, mut mistakes) = (BTreeMap::new(), Vec::new());
    for name in values.keys() {
        match line(values, name) {
            Ok(key) => {
                if key.starts_with("Bearer ") {
                    mistakes.push(format!("{name} begins with Bearer; store only the key, and set `prefix` in apiKey.from"));
                }
                let first = clients
                    .entry(api_key_digest(key.as_bytes()))
                    .or_insert(*name);
                if first != name {
                    mistakes.push(format!("{name} has the same value as {first}, and counts as that client; change one"));
                }
            }
            Err(mistake) => mistakes.push(mistake),
        }
    }
    if clients.is_empty() {
        mistakes.push("it has no valid key; add one for each client".into());
        return Ok((PolicyData::Unusable, mistakes));
    }
    let clients = clients
        .into_iter()
        .map(|(digest, name)| (digest, name.to_owned()));
    Ok((PolicyData::ApiKeys(clients.collect()), mistakes))
}

fn oidc_client(values: &Values<'_>) -> Read {
    let (id, secret) = (
        line(values, "client-id")?.into(),
        line(values, "client-secret")?.into(),
    );
    Ok((PolicyData::OidcClient { id, secret }, Vec::new()))
}

fn key_set(values: &Values<'_>, name: &str) -> Read {
    let text = text(values, name, BYTES_MAX)?;
    api_key_set::signing_keys(text.as_bytes()).map_err(|mistake| format!("{name} {mistake}"))?;
    Ok((PolicyData::Text(text.into()), Vec::new()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    const SHA: &str = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=";

    #[test]
    fn a_secret_can_have_a_key_for_each_user() {
        let values = [("ann", SHA), ("bob", "clear"), ("users", "{PLAIN}a $b\r\n")];
        let (data, mistakes) =
            passwords(&values.map(|(user, hash)| (user, hash.as_bytes())).into()).unwrap();
        assert_eq!(
            data,
            PolicyData::Passwords(vec![
                ("ann".into(), SHA.into()),
                ("users".into(), "{PLAIN}a $b".into())
            ])
        );
        assert!(matches!(&mistakes[..], [only] if only.starts_with("bob has no supported hash")));
    }

    #[test]
    fn a_hash_that_was_cut_or_has_another_encoding_is_reported() {
        for hash in [
            SHA,
            "$apr1$saltsalt$6BwcdpRros16.J9J/tHRr/",
            "$5$saltstring$5B8vYYiY.CVt1RlTTf8KbXBH3hsxY/GNooZaBBGWEc5",
        ] {
            assert_eq!(
                [hash, &hash[..hash.len() - 3]].map(|hash| check_hash(hash).is_ok()),
                [true, false],
                "{hash}"
            );
        }
        assert!(check_hash(&format!("{{SHA}}{}", "ab".repeat(20))).is_err());
    }

    #[test]
    fn an_api_key_with_its_scheme_is_reported() {
        let (_, mistakes) = api_keys(&[("a", &b"Bearer key"[..])].into()).unwrap();
        assert!(mistakes[0].starts_with("a begins with Bearer"));
    }
}
