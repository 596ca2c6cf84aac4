#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use super::*;

fn matches(expression: &Expression, value: &[u8]) -> bool {
    let mut steps_left = usize::MAX;
    expression.matches(value.iter().copied(), &mut steps_left)
}

#[track_caller]
fn check(expression: &str, matching: &[&str], others: &[&str]) {
    let compiled = Expression::new(expression).unwrap();
    for (values, expected) in [(matching, true), (others, false)] {
        for value in values {
            let found = matches(&compiled, value.as_bytes());
            assert_eq!(found, expected, "{expression} {value}");
        }
    }
}

#[test]
fn the_whole_value_must_match() {
    check("v[0-9]+", &["v1", "v23"], &["", "v", "v1.2", "xv1", "v1 "]);
    check("^/a$", &["/a"], &["/a/", "x/a"]);
    check("", &[""], &["a"]);
    // Also if an earlier alternative matches a part of it.
    check("a|ab|b$", &["a", "ab", "b"], &["abb"]);
    check("(?:a|ab)(?:c|bcd)", &["ac", "abcd", "abc"], &["abbcde"]);
}

#[test]
fn the_examples_of_the_gateway_api_match_as_documented() {
    // GEP-4359, without those that match only a part of the value.
    check(
        r"^(https?://)?www\.example\.(com|org)$",
        &["www.example.com", "https://www.example.org"],
        &["example.com", "wwwXexample.com", "http://www.example.orga"],
    );
    for same in ["^colo(u|)r$", "^colou?r$", "^colo(u)?r$", "^colou{0,1}r$"] {
        check(same, &["color", "colour"], &["colouur", "colo(u)r"]);
    }
    check("[^a-zA-Z]", &["-", " ", "9", "["], &["k", "", "99"]);
    check("^[^^]$", &["1", "-"], &["", "^", "ab"]);
    for same in [r"^[-.*(){}|^$\\]$", r"^[\-\.\*\(\)\{\}\|\^\$\\]$"] {
        check(same, &["-", "^", "\\", "|"], &["a", "]"]);
    }
    check(r"[\]]\d\w\s", &["]1_ ", "]0a\t"], &["]aa ", "]1- "]);
}

#[test]
fn case_and_other_flags_are_supported() {
    check("(?i)team-[a-z]+", &["Team-A", "TEAM-b"], &["team-1"]);
    check(r"[[:alpha:]]+\b", &["abc"], &["ab1"]);
    check(r"[[:alpha:]&]+", &["a&"], &["a-"]);
}

#[test]
fn invalid_expressions_have_a_short_reason() {
    for (text, expected) in [
        ("(a", "unclosed group; correct the regular expression"),
        (
            r"(a)\1",
            "backreferences are not supported; correct the regular expression",
        ),
        (
            "(?=a)",
            "look-around, including look-ahead and look-behind, is not supported; correct the regular expression",
        ),
        (
            r"(?i-s)(?u:\w)",
            "the flag u is not supported; correct the regular expression",
        ),
        (
            "(?ix) a",
            "the flag x is not supported; correct the regular expression",
        ),
    ] {
        assert_eq!(Expression::new(text).unwrap_err().to_string(), expected);
    }
}

#[test]
fn operators_in_character_classes_are_rejected() {
    for (text, found) in [
        ("[[]", "["),
        ("[a[b]]", "["),
        ("[a&&b]", "&&"),
        ("[^]a--b]", "--"),
        ("/[a~~b]", "~~"),
        (r"\[[a\]&&b]", "&&"),
    ] {
        let error = Expression::new(text).unwrap_err();
        assert_eq!(error, InvalidExpression::Ambiguous(found), "{text}");
    }
    // Outside a class, these characters have no special meaning.
    check(r"a&&b--c~~\[[\[]", &["a&&b--c~~[["], &[]);
    check("[]a]+", &["]a"], &["b"]);
}

#[test]
fn expressions_that_are_too_complex_are_rejected() {
    let nested = "(".repeat(60) + &")".repeat(60);
    assert!(matches!(
        Expression::new(&nested),
        Err(InvalidExpression::Syntax(_))
    ));
    let odd_bytes: String = (0..127)
        .map(|at| format!(r"\x{:02x}", 2 * at + 1))
        .collect();
    let slow = [
        format!("[{odd_bytes}]|(?s:.?){{230}}(?s:.*){{850}}"),
        format!("[{odd_bytes}]|(?s:.?){{1900}}"),
        format!(r"(?:\b.?|[{odd_bytes}]){{400}}"),
        format!("(?i){}", "ab".repeat(20_000)),
        // The parser would need seconds for these.
        format!("(?i){}", r"\p{Any}".repeat(500)),
        format!("(?i){}", r"[ä-\x{10ffff}]".repeat(250)),
        format!("(?i){}", r"[ä\S]".repeat(500)),
    ];
    for text in slow.iter().map(String::as_str).chain([
        "(a{1000}){1000}",
        "[ab]*a[ab]{1024}",
        "((a|b|c|d){1,90}){1,90}",
    ]) {
        let (result, steps) = Expression::counted(text);
        let result = result.map(|of| of.bytes());
        assert_eq!(result, Err(InvalidExpression::TooComplex), "{text}");
        assert!(steps > NFA_BYTES_MAX, "{text}: {steps} steps");
    }
}

#[test]
fn usual_expressions_are_small() {
    let words = ["googlebot", "bingbot", "crawler", "spider", "slurp", "curl"];
    for (text, bytes_max) in [
        ("/api/v[0-9]+/users/[^/]+".to_owned(), 2_000),
        (
            "[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}".to_owned(),
            2_000,
        ),
        (
            r".*\.(png|jpe?g|gif|css|js|woff2?|svg|ico)".to_owned(),
            3_000,
        ),
        (format!("(?i).*({}).*", words.join("|")), 8_000),
    ] {
        let bytes = Expression::new(&text).unwrap().bytes();
        assert!(bytes <= bytes_max, "{text}: {bytes}");
    }
}

#[test]
fn usual_expressions_need_few_steps() {
    let label = "[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?";
    let words = "googlebot|bingbot|crawler|spider|slurp|curl|wget|python|baidu|yandex|duckduckbot|facebot|twitterbot|linkedin|\
                 semrush|ahrefs|petalbot|applebot|mj12|dotbot";
    for (text, steps_max) in [
        ("/api/v[0-9]+/.*", 10_000),
        ("/(de|en|fr)(/.*)?", 10_000),
        (r"[^/]+\.(png|jpe?g|gif|css|js|woff2?|svg|ico)", 30_000),
        ("Bearer [A-Za-z0-9._~+/-]+=*", 10_000),
        ("[a-z]{1,63}", 30_000),
        ("[a-zA-Z0-9_-]{1,255}", 100_000),
        (r"(.*;)?\s*session=[0-9a-f]{32}(;.*)?", 100_000),
        (&format!(r"{label}(\.{label})*"), 100_000),
        (&format!("/({words})/.*"), 100_000),
        (&format!("(?i).*({words}).*"), STEPS_MAX / 2),
        (".{1,1000}", STEPS_MAX / 2),
    ] {
        let (result, steps) = Expression::counted(text);
        assert!(result.is_ok() && steps <= steps_max, "{text}: {steps}");
    }
}

#[test]
fn results_are_those_of_the_crate_regex() {
    const PARTS: [&str; 12] = [
        "a", ".", "[^a]", "|", "*", "^", "$", r"\b", r"\B", "(?m:^)", "(?m:$)", "(?Rm:$)",
    ];
    const BYTES: &[u8] = b"a-\n\r";
    let mut values = vec![Vec::new()];
    for at in 0..85 {
        let value: &Vec<u8> = &values[at / BYTES.len()];
        values.push([value, &[BYTES[at % BYTES.len()]][..]].concat());
    }
    for at in 0..PARTS.len().pow(3) {
        let parts = [at / 144, at / 12 % 12, at % 12].map(|part| PARTS[part]);
        let text = parts.concat();
        let whole = regex::bytes::RegexBuilder::new(&format!(r"\A(?:{text})\z"))
            .unicode(false)
            .build();
        let (Ok(found), Ok(whole)) = (Expression::new(&text), whole) else {
            continue;
        };
        let nfa = thompson::Compiler::new()
            .configure(thompson::Config::new().utf8(false))
            .build_from_hir(
                &syntax::parse(&text, &mut Work::new(STEPS_MAX))
                    .unwrap()
                    .tree,
            );
        let sets = Sets::new(&nfa.unwrap(), &mut Work::new(STEPS_MAX)).unwrap();
        for value in &values {
            let expected = whole.is_match(value);
            assert_eq!(matches(&found, value), expected, "{text:?} {value:?}");
            let by_sets = sets.matches(value.iter().copied(), &mut 10_000);
            assert_eq!(by_sets, expected, "with sets: {text:?} {value:?}");
        }
    }
}

#[test]
fn results_for_characters_are_those_of_the_crate_regex() {
    const PARTS: [&str; 9] = [
        r"\p{L}",
        r"\P{Lu}",
        "[äö]",
        "[^ä]",
        "(?i:[ä-ë])",
        "€",
        ".",
        "|",
        "*",
    ];
    let characters = ["", "a", "ä", "Ä", "é", "€", "𝒜"];
    let values = characters.map(|first| characters.map(|second| format!("{first}{second}")));
    for (first, second) in PARTS.iter().flat_map(|of| PARTS.map(|second| (of, second))) {
        let text = format!("[ß]?{first}{second}");
        let Ok(whole) = regex::Regex::new(&format!(r"\A(?:{text})\z")) else {
            continue;
        };
        let found = Expression::new(&text).unwrap();
        for value in values.iter().flatten() {
            let found = matches(&found, value.as_bytes());
            assert_eq!(found, whole.is_match(value), "{text:?} {value:?}");
        }
    }
}

#[test]
fn unicode_classes_read_characters_and_shorthands_stay_ascii() {
    check(
        r"\p{L}{1,64} \p{Lu}\p{Ll}+",
        &["José Ñu", "李 Öl"],
        &["a1 Bc", "a bc"],
    );
    check(
        r"[äöü]\d\w[\s,]\bx",
        &["ä1_ x"],
        &["ä٣_ x", "ä1é x", "a1_ x"],
    );
    check(r"\p{Greek}.", &["α€"], &["a€", "α€€"]);
    let letters = Expression::new(r"\p{L}+").unwrap();
    // Cut off, too long, and not a first byte.
    for malformed in [
        &b"\xc3"[..],
        b"\xc3a",
        b"\xc1\x81",
        b"\xa4",
        b"\xff\x80\x80\x80",
    ] {
        assert!(!matches(&letters, malformed), "{malformed:?}");
    }
    assert!(letters.bytes() < 16 << 10, "{}", letters.bytes());
}

#[test]
fn characters_beyond_ascii_match_their_escapes_in_paths() {
    for (text, path, expected) in [
        ("/[äöü]+", "/%C3%A4%c3%bc", true),
        ("/über", "/%C3%BCber", true),
        (r"/\p{L}+", "/%E2%82%AC", false),
        ("/ä/b", "/%C3%A4%2Fb", false),
        ("/%C3%A4", "/%C3%A4", true),
    ] {
        let found = Expression::new(text)
            .unwrap()
            .matches_encoded(path.as_bytes(), &mut 1);
        assert_eq!(found, expected, "{text} {path}");
    }
}

#[test]
fn quoted_text_is_literal() {
    check(r"/\Qa.b(c\E/.+", &["/a.b(c/d"], &["/axb(c/d"]);
    check(r"\Q[\E+\Q\d*", &[r"[[\d*"], &["[1"]);
    check(r"\\Q.", &[r"\Qa"], &["."]);
    assert!(Expression::new(r"\Qa\E").unwrap().is_extended());
    assert!(!Expression::new(r"\\Qa").unwrap().is_extended());
}

#[test]
fn expressions_with_too_many_states_for_a_table_match_within_a_limit() {
    let long = format!("a@{}.com", "b".repeat(65));
    let twice = format!("@{}@b.com", "b".repeat(70));
    check(
        r".*@.{1,64}\.com",
        &["a@b.com", &twice],
        &["a@.com", "a.com", &long],
    );
    let words =
        Vec::from_iter((0..120).map(|at: u32| format!("{:x}z", at.wrapping_mul(0x9e37_79b9) >> 8)));
    let list = format!(r"(?i)^.*\b({}|mobile.+firefox).*$", words.join("|"));
    let (last, inside) = (
        format!("x {} y", words[119].to_uppercase()),
        format!("x{}", words[119]),
    );
    check(
        &list,
        &[&last, "Mobile; Firefox/1"],
        &[&inside, "Firefox Mobile"],
    );

    let expression = Expression::new("[ab]*a[ab]{200}").unwrap();
    assert!(expression.is_extended() && expression.can_begin_with(b'b'));
    assert!(!expression.can_begin_with(b'/'));
    let (value, mut steps_left) = (|| std::iter::repeat_n(b'a', 1000), 1_000_000);
    assert!(expression.matches(value(), &mut steps_left));
    let mut too_few = (1_000_000 - steps_left) / 2;
    assert!(!expression.matches(value(), &mut too_few));
    assert_eq!(too_few, 0);
}

#[test]
fn equal_expressions_share_their_memory() {
    let one = Expression::shared("/shared/[0-9]+").unwrap();
    let other = Expression::shared("/shared/[0-9]+").unwrap();
    assert!(Arc::ptr_eq(&one, &other));
    drop((one, other));
    // Unused ones are removed from time to time.
    for at in 0..100 {
        drop(Expression::shared(&format!("/shared/{at}")).unwrap());
    }
    assert!(SHARED.len() < 50);
}
