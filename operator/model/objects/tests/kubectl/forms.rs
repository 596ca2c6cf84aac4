//! Forms of files that differ between YAML parsers. In them, `<A>` and `<B>` stand for two objects in YAML, `<a>` and `<b>` for two in JSON.

const HEAD: &str = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: NAME-a}\n";
/// Without the closing brace.
const JSON_HEAD: &str =
    r#"{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "NAME-a"}"#;

/// Expands whole files, and the text after `data:` in YAML and in JSON.
fn files(whole: &[&str], yaml: &[&str], json: &[&str]) -> Vec<String> {
    let second = |text: &str| text.replace("-a", "-b");
    let whole = whole.iter().map(|text| {
        let text = text.replace("<A>", HEAD).replace("<B>", &second(HEAD));
        let json = format!("{JSON_HEAD}}}");
        text.replace("<a>", &json).replace("<b>", &second(&json))
    });
    let yaml = yaml.iter().map(|data| format!("{HEAD}data:{data}"));
    let json = json
        .iter()
        .map(|data| format!("{JSON_HEAD}, \"data\": {data}}}"));
    whole.chain(yaml).chain(json).collect()
}

#[rustfmt::skip] // tables
pub(super) fn readable() -> Vec<String> {
    let comments = format!("\n{}  a:\n{}  - b\n", "  # c\n".repeat(300), "  # c\n".repeat(300));
    let aliases = format!("\n  a: &a [{{name: web}}]\n  b: [{}]\n", "*a, ".repeat(500));
    let deep = format!(" {}{}\n", "[".repeat(100), "]".repeat(100));
    let long_key = format!("{{\"{}\": 1}}", "k".repeat(2000));
    files(&[
        "---\n<A>---\n<B>---\n", "<A>--- # c\n<B>", "<A>---#c\n<B>", "<A>---  \t\n\n---\n\n---\n<B>", "<A>---\u{a0}\n<B>", "<A>---", "<A>...\n",
        "<A>...\n---\n<B>... # c\n", "<A>...\n%YAML 1.1\n---\n<B>", "<A>%YAML 1.2\n# c\n---\n<B>", "<A>---\n\u{feff}<B>", "null\n---\n~\n---\n<A>",
        "# c\n\n---\n# Source: a.yaml\n<A>---\n# Source: b.yaml\n", "  apiVersion: v1\n  kind: ConfigMap\n  metadata: {name: NAME}\n",
        "apiVersion: v1\rkind: ConfigMap\rmetadata:\r  name: NAME\r", "# c\rapiVersion: v1\rkind: ConfigMap\rmetadata: {name: NAME}\r",
        "<a><b>", "<a>\n<b>\n", "\n\t <a>\r\n\r\n<b>", "<a>\nnull\n<b>", "<a>\n---\n<b>\n---\n", "<a>\n---\n<B>", "<a>\n<B>", "<a> # c\n", "<A>---\n<b>",
        "{apiVersion: v1, kind: ConfigMap, metadata: {name: NAME,},}",
        "apiVersion: v1\nkind: List\nitems: [<a>, <b>]\n", "apiVersion: v1\nkind: List\nitems:\n---\n<A>", "apiVersion: v1\nkind: List\nitems: []\n---\n<A>",
        "apiVersion: v1\nkind: ConfigMapList\nitems: [{metadata: {name: NAME}}, <b>]\n",
        "apiVersion: a.test/v1\nkind: Bundle\nitems: [<a>]\n", "apiVersion: a.test/v1\nkind: AccessList\nmetadata: {name: NAME}\n",
        "apiVersion: v1\nkind: List\nshared: &s <a>\nitems: [*s, {<<: *s, metadata: {name: NAME-b}}]\n",
        "apiVersion: rbac.authorization.k8s.io/v1\nkind: Role\nmetadata: {name: 'NAME-A:b', labels: {a: b, a: c}}\n",
    ], &[
        &comments, &aliases, &deep,
        " [y, Y, yes, Yes, YES, yEs, n, NO, nO, on, ON, oN, off, Off, true, TRUE, tRUE, False]\n", " [~, null, Null, NULL, nULL, '', =, <<]\n",
        " [0644, 0o644, 0O7, 089, 0x1f, 0X1F, -0x1, +0b11, 0b-1, 1_000, 1_, _1, 0_8, +1, -0, 00, 0x, 1:30, 0x1p2]\n",
        " [80.0, 1e3, 1E+3, 1., .5, -.5, .5_0, ._5, 1.2.3, 8e71234, 8e-71234, 1234e56, -0.0, 1e20, +inf, nan, .Nan, -.nan]\n",
        " [9223372036854775807, 9223372036854775808, -9223372036854775808, 18446744073709551616, 0xffffffffffffffff, 123456789012345678.0]\n",
        " [2026-01-31, 2026-01-31T12:00:00Z, 2026-1-2 3:4:5]\n",
        " {1: a, 0x10: b, 1.10: c, 1e6: d, 0.00001: e, 123456.7: f, .inf: g, -.inf: h, .nan: i, on: j, 'no': k, 2026-01-31: l, '<<': m}\n",
        " [! 12, !a 12, !!str 12, !!str , !!int '12', !!float 1, !!bool 'yes', !!null '', !!set {a}, !!timestamp 2026-01-31, !<tag:yaml.org,2002:str> 1]\n",
        " [!!binary aGk=, !!binary /4n+UE5H]\n", " !!binary |\n  aGVs\n  bG8=\n",
        "\n  a:\n  b: ''\n  ? c\n  ? d\n  : e\n", " {a, b: , c:d, \"e\":f}\n", " [a:b, http://a.test/#b, a b, -a, a: b]\n", " [-, a, -]\n",
        " {a: 1, a: 2}\n", " {a: {b: 1}, a: {c: 2}}\n",
        "\n  a: &a {w: 10, x: 1}\n  b: {w: 5, <<: *a}\n  c: {<<: *a, w: 5}\n", "\n  a: &a {w: 1}\n  b: &b {w: 2, x: 2}\n  c: {<<: [*a, *b]}\n  d: {<<: *a, <<: *b}\n",
        "\n  a: &a {<<: {w: 1}, x: 1}\n  b: {!!merge <<: *a}\n", "\n  a: &a 1\n  b: *a\n  c: &a 2\n  d: *a\n", "\n  &k a: &e\n  b: [*k, *e]\n", "\n  a: &k b\n  *k: c\n",
        " |\n  a\n  ---\n  # b\n  ...\n", " |\n  a", " |+\n  a\n\n", " >-\n  a\n  b\n\n   c\n", " |2\n     a\n", " |\n     \nb: 1\n", " |# c\n  a\n", " |\r\n  a\r\n  b\r\n",
        " \"a\nb\"\n", " 'a\n\n b'\n", " [a,\nb\n]\n", "\n  a: {\n\t\"b\": [\n\t\tc, d: e,\n\t]\n  }\n  f: |\n    g\n    \th\n",
        " a\n  b\n", " \"a\"# c\n", " ['a'# c\n]# c\n", " a#b # c\n", "\tb\t# c\n",
        " \"\\x41\\u00e4\\U0001F600\\e\\0\\N\\_\\ \\\n  a\"\n", " \"it\\'s\"\n", " 'it''s \\n'\n", " \"a\u{85}b\"\n", " \"a\u{2028}b\"\n", " a\u{a0}b\u{feff}c\n",
    ], &[
        &long_key, "[1.0, 1e3, -0, 1E-2, 18446744073709551615]", r#"["\/", "\ud83d\ude00", "\u0000", "yes", "1"]"#, r#"["\ud800x", "\udc00"]"#,
        "{\"a\"\n\t:\n\t[\n\t\t1\n\t]}", r#"{"a": 1, "a": 2}"#, r#"{"<<": {"a": 1}}"#, "\"a\u{85}\u{7f}\u{2028} b\"", "[1, 2,]", "{'a': b}",
    ])
}

#[rustfmt::skip] // tables
pub(super) fn refused() -> Vec<String> {
    files(&[
        "<A>--- <b>\n", "<A>----\n<B>", "<A>---<B>", "%YAML 1.1\n---\n<A>", "<A>\u{feff}---\n<B>", "<a><b>\n---\n<A>", "[<a>, <b>]", "<a>,<b>", "<a>\n{\"a\":",
        "<A>---\n{}\n", "<A>---\ntext\n", "<A>data: &a 1\n---\n<B>data: *a\n", "apiVersion: v1\nkind: List\nitems: {a: b}\n", "{{- if .Values.a }}\n<A>{{- end }}\n",
    ], &[
        " .inf\n", " [.nan]\n", " {~: a}\n", " {[a]: b}\n", " {{ .Values.a }}\n", " !!int a\n", " !!binary '*'\n", " &a [*a]\n", " *.a.test\n", " {<<: a}\n",
        "\n  a: &a [{b: c}]\n  d: {<<: *a}\n", " [a?b]\n", " [:a]\n", " \"a\\/b\"\n", " \"\\ud83d\\ude00\"\n", " \"\\d\"\n", " \"a\n---b\"\n", " a\n\t\n", "\n\ta: b\n",
        " a # \u{1b}\n", " \"\u{7f}\"\n", " a\u{2028}b\n", " a: b\n", " @a\n", " [a\n", "\n  a:\u{a0}b\n  c: d\n",
    ], &[])
}

/// kubectl reads only their first object.
#[rustfmt::skip] // a table
pub(super) fn truncated() -> Vec<String> {
    let mut files = files(&["<A>...\n<B>", "<A>...\n]\n", "# c\n<a>\n<b>\n", "<A>---\n<B>"], &[], &[]);
    files[3] = files[3].replace('\n', "\r");
    files
}
