//! The encoding of [`GatewayEntry`]: `[number, [value]]`, as a derived one.
//!
//! A listener with filters or client settings has its own number. Older shards ignore unknown fields, so they would serve it without its
//! authorizer. They reject an unknown number.
//!
//! An entry that needs format level 3 or higher has one of [`MARKS`] added to its number, so that its level is known without decoding it.
//! Only a listener with filters or client settings can need more than its mark states.
//!
//! A rule with a [`RuleSpec::stand_in`] is encoded as that stand-in, with the real rule in a field that older shards ignore. They would
//! reject the whole revision otherwise, and hold back all changes of the Gateway until the last of them is upgraded.

use minicbor::{Decode, Decoder, Encode, Encoder, decode, encode};

use super::Level;
use crate::config::{Filter, GatewayEntry, RuleSpec};

/// The field of a stand-in that contains the real rule. [`RuleSpec`] must never have a field with this number.
const REAL_RULE: u64 = 31;
/// What each level from 3 on adds to the number of an entry, highest first. A higher
/// [`Level::MAX`] does not compile without its mark.
const MARKS: [(Level, u8); Level::MAX.0 as usize - 2] =
    [(Level(5), 48), (Level(4), 32), (Level(3), 16)];

impl GatewayEntry {
    /// Whether an encoded entry is a listener with filters or client settings.
    pub(super) fn is_listener_with_extensions(bytes: &[u8]) -> bool {
        number(bytes).is_some_and(|number| without_mark(number.into()) == 5)
    }

    /// The level that the number of an encoded entry states, if any.
    pub(super) fn marked_level(bytes: &[u8]) -> Option<Level> {
        let (level, _) = mark_in(number(bytes)?.into())?;
        Some(level)
    }
}

/// The element of [`MARKS`] that the number of an entry includes.
fn mark_in(number: i64) -> Option<(Level, u8)> {
    MARKS
        .into_iter()
        .find(|(_, mark)| number >= i64::from(*mark))
}

fn without_mark(number: i64) -> i64 {
    number - mark_in(number).map_or(0, |(_, mark)| i64::from(mark))
}

fn number(bytes: &[u8]) -> Option<u8> {
    let mut decoder = Decoder::new(bytes);
    decoder.array().ok()?;
    decoder.u8().ok()
}

impl<C> Encode<C> for GatewayEntry {
    fn encode<W: encode::Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), encode::Error<W::Error>> {
        let needed = self.level_to_mark();
        let mark = MARKS.into_iter().find(|(level, _)| *level <= needed);
        let base = mark.map_or(0, |(_, mark)| mark);
        match self {
            Self::Gateway(spec) => encoder.encode((base, [spec])),
            Self::Listener(spec) if spec.has_extensions() => encoder.encode((base + 5, [spec])),
            Self::Listener(spec) => encoder.encode((base + 1, [spec])),
            Self::Rule(spec) if !spec.stand_in.is_empty() => {
                encoder.encode((base + 2, [StandIn(spec)]))
            }
            Self::Rule(spec) => encoder.encode((base + 2, [spec])),
            Self::StreamRule(spec) => encoder.encode((base + 3, [spec])),
            Self::Policy(spec) => encoder.encode((base + 4, [spec])),
        }?
        .ok()
    }
}

impl<C> Decode<'_, C> for GatewayEntry {
    fn decode(decoder: &mut Decoder<'_>, _: &mut C) -> Result<Self, decode::Error> {
        let (length, number) = (decoder.array()?, without_mark(decoder.i64()?));
        match (length, number, decoder.array()?) {
            (Some(2), 0, Some(1)) => decoder.decode().map(Self::Gateway),
            (Some(2), 1 | 5, Some(1)) => decoder.decode().map(Self::Listener),
            (Some(2), 2, Some(1)) => real_rule(decoder).map(Self::Rule),
            (Some(2), 3, Some(1)) => decoder.decode().map(Self::StreamRule),
            (Some(2), 4, Some(1)) => decoder.decode().map(Self::Policy),
            (_, number, _) => Err(decode::Error::unknown_variant(number)),
        }
    }
}

struct StandIn<'a>(&'a RuleSpec);

impl<C> Encode<C> for StandIn<'_> {
    fn encode<W: encode::Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), encode::Error<W::Error>> {
        let Self(rule) = self;
        // It keeps all references, because an older replica sends a shard only the facts to which it finds one.
        let referring = rule.filters.iter().filter(|of| of.target().is_some());
        let filters = Vec::from_iter([&Filter::Fail(500)].into_iter().chain(referring));
        encoder
            .array(REAL_RULE + 1)?
            .encode(&rule.name)?
            .encode(rule.created_at)?
            .encode(&rule.attachments)?
            .encode(&rule.stand_in)?
            .encode(filters)?
            .encode(&rule.backends)?
            .encode(&rule.timeouts)?
            .encode(&rule.retry)?;
        // From `grpc` on, all fields are empty lists.
        for _ in 8..REAL_RULE {
            encoder.array(0)?;
        }
        encoder.encode(rule)?.ok()
    }
}

fn real_rule(decoder: &mut Decoder<'_>) -> Result<RuleSpec, decode::Error> {
    if decoder.probe().array()? == Some(REAL_RULE + 1) {
        decoder.array()?;
        (0..REAL_RULE).try_for_each(|_| decoder.skip())?;
    }
    decoder.decode()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use api::{CertificateKey, Timestamp};

    use super::*;
    use crate::config::*;
    use crate::{decode, encode};

    /// A listener as shards without closed listeners know it.
    #[derive(Debug, Encode, Decode)]
    struct OlderListener {
        #[n(0)]
        port: u16,
        #[n(1)]
        protocol: ListenerProtocol,
        #[n(2)]
        hostname: Option<String>,
        #[n(3)]
        certificates: Vec<CertificateKey>,
        #[cbor(n(4), skip_if = "Option::is_none")]
        client_validation: Option<ClientValidation>,
        #[cbor(n(5), skip_if = "Vec::is_empty")]
        filters: Vec<Filter>,
        #[cbor(n(6), skip_if = "Vec::is_empty")]
        client_settings: Vec<ClientSetting>,
    }

    /// A rule as shards without stand-ins know it.
    #[derive(Debug, Encode, Decode)]
    struct OlderRule {
        #[n(0)]
        name: Option<String>,
        #[n(1)]
        created_at: Timestamp,
        #[n(2)]
        attachments: Vec<Attachment>,
        #[n(3)]
        matches: Vec<RouteMatch>,
        #[n(4)]
        filters: Vec<Filter>,
        #[n(5)]
        backends: Vec<WeightedBackend>,
        #[n(6)]
        timeouts: Timeouts,
        #[n(7)]
        retry: Option<Retry>,
        #[cbor(n(8), skip_if = "Vec::is_empty")]
        grpc: Vec<GrpcCondition>,
    }

    /// The entry as an older version reads it, and whether that version would write the same bytes.
    fn as_older<T: Encode<()> + for<'b> Decode<'b, ()>>(entry: &GatewayEntry) -> (T, bool) {
        let bytes = encode(entry);
        assert_eq!(&decode::<GatewayEntry>("entry", &bytes).unwrap(), entry);
        let older: (u8, [T; 1]) = decode("entry", &bytes).unwrap();
        let is_equal = encode(&older) == bytes;
        let (_, [older]) = older;
        (older, is_equal)
    }

    #[test]
    fn an_older_shard_reads_a_closed_listener_as_one_that_refuses_all_clients() {
        let closed = ListenerSpec::closed(443, PortProtocol::Tls, Some("a.test".into())).unwrap();
        let (older, _) = as_older::<OlderListener>(&GatewayEntry::Listener(closed.clone()));
        assert_eq!(older.protocol, ListenerProtocol::Https);
        assert_eq!(
            (older.certificates, older.filters),
            (vec![], vec![Filter::Fail(500)])
        );
        let open = GatewayEntry::Listener(ListenerSpec {
            is_closed: false,
            ..closed
        });
        assert!(as_older::<OlderListener>(&open).1, "its hash stays");
    }

    #[test]
    fn an_older_shard_reads_only_the_stand_in_of_a_rule() {
        let of = |path| {
            vec![RouteMatch {
                path,
                method: None,
                headers: Vec::new(),
                query: Vec::new(),
            }]
        };
        let mut rule = RuleSpec {
            name: None,
            created_at: Timestamp(1),
            attachments: Vec::new(),
            matches: of(PathMatch::Regex("/[äö]".into())),
            filters: vec![Filter::BodyLimit(1)],
            backends: Vec::new(),
            timeouts: Timeouts::default(),
            retry: None,
            grpc: Vec::new(),
            widened: Vec::new(),
            stand_in: Vec::new(),
        };
        assert!(
            as_older::<OlderRule>(&GatewayEntry::Rule(rule.clone())).1,
            "its hash stays"
        );
        rule.widened = vec![0];
        let (older, _) = as_older::<OlderRule>(&GatewayEntry::Rule(rule.clone()));
        assert_eq!(older.matches, rule.matches);
        rule.stand_in = of(PathMatch::Prefix("/".into()));
        let (older, _) = as_older::<OlderRule>(&GatewayEntry::Rule(rule.clone()));
        assert_eq!(
            (older.matches, older.filters),
            (rule.stand_in, vec![Filter::Fail(500)])
        );
    }
}
