#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
use bytes::BytesMut;
use http::{HeaderMap, HeaderName, HeaderValue};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

/// The first four agree in their tag.
const NAMES: [&str; 7] = [
    "x-aa-1", "x-ab-1", "x-ba-1", "x-bb-1", "host", "cookie", "a",
];

fn written(headers: &Headers) -> String {
    let mut text = BytesMut::new();
    headers.write_lines(&mut text);
    String::from_utf8(text.to_vec()).unwrap()
}

/// Each `[name|value]` of the text is a line.
fn received(marked: &str) -> Option<Headers> {
    let (mut head, mut lines, mut marks) = (Vec::new(), Vec::new(), Vec::new());
    for byte in marked.bytes() {
        match byte {
            b'[' | b']' => marks.push(head.len()),
            byte => head.push(byte),
        }
        if let [a, b, c, d] = marks[..] {
            lines.push(ReceivedLine {
                name: a..b,
                value: c..d,
            });
            marks.clear();
        }
    }
    Headers::received(&head, lines.into_iter())
}

#[test]
fn each_received_line_is_written_in_the_usual_form() {
    let head = "GET / HTTP/1.1\r\n[Host]: [a]\r\n[B]:[b]\r\n[C]:  [c] \r\n[d]: [1]\n[e] : [1\r\n\t2]\r\n[F]: []\r\n[g]:\t[g]\r\n\r\n";
    let expected = "host: a\r\nb: b\r\nc: c\r\nd: 1\r\ne: 1 2\r\nf: \r\ng: g\r\n";
    assert_eq!(written(&received(head).unwrap()), expected);
    for invalid in [
        "[a b]: [c]\r\n",
        "[]: [c]\r\n",
        "[a]: [b\rc]\r\n",
        "[a]: [b\0]\r\n",
        "[é]: [c]\r\n",
    ] {
        assert_eq!(received(invalid), None, "{invalid:?}");
    }
}

#[test]
fn names_and_values_are_those_that_the_library_accepts() {
    for byte in 0..=u8::MAX {
        let name = HeaderName::from_bytes(&[byte])
            .ok()
            .filter(|name| name.as_str().as_bytes() == [byte]);
        assert_eq!(Name::new(&[byte]).map(Name::to_owned), name, "{byte}");
        let value = HeaderValue::from_bytes(&[byte]).ok();
        assert_eq!(Value::new(&[byte]).map(Value::to_owned), value, "{byte}");
    }
}

#[test]
fn reused_memory_shows_nothing_of_an_earlier_head() {
    let mut first = received("[a]: [secret]\r\n").unwrap();
    let target = first.copy_target(b"/first");
    drop(first);
    let mut second = Headers::new();
    assert_eq!(second.copy_target(b"/second"), "/second");
    assert_eq!((written(&second), second.get("a")), (String::new(), None));
    assert_eq!(target, "/first");
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(31), ..ProptestConfig::default() })]

    #[test]
    fn changes_have_the_effect_that_they_have_on_a_map(
        changes in prop::collection::vec((0..4_u8, prop::sample::select(&NAMES[..]), "[a-z]{0,3}"), 0..30),
    ) {
        let mut headers = received("[Host]: [h]\r\n[x-ab-1]: [1]\r\n[X-AB-1]: [2]\r\n").unwrap();
        let mut map = headers.to_map().unwrap();
        for (change, name, value) in changes {
            let value = HeaderValue::from_str(&value).unwrap();
            match change {
                0 => prop_assert_eq!(headers.remove(name), map.remove(name).is_some()),
                1 => {
                    headers.insert(name, &value);
                    map.insert(name, value);
                }
                2 => {
                    headers.append(name, &value);
                    map.append(name, value);
                }
                _ => {
                    let other = HeaderMap::from_iter([(HeaderName::from_static(name), value)]);
                    headers.replace_from(&Headers::from(&other));
                    map.extend(other);
                }
            }
            prop_assert_eq!(&headers.to_map().unwrap(), &map);
            for name in NAMES {
                let values = headers.get_all(name).map(Value::to_owned);
                prop_assert!(values.eq(map.get_all(name).iter().cloned()));
            }
            let lines = headers.iter().map(|(name, value)| format!("{}: {}\r\n", name.as_str(), value.to_str().unwrap()));
            prop_assert_eq!(written(&headers), lines.collect::<String>());
        }
    }
}
