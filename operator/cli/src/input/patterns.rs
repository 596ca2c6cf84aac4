//! The patterns with which Argo CD selects files and folders. [pure]

/// Whether [`matches`] reads a pattern as Argo CD does.
pub(super) fn is_supported(pattern: &str) -> bool {
    !pattern.contains(['[', '{', '\\'])
}

/// Matches `?` to one character, and `*` to any text, also with slashes.
pub(super) fn matches(pattern: &str, text: &str) -> bool {
    let [pattern, text] = [pattern, text].map(|text| text.chars().collect::<Vec<char>>());
    let (mut at, mut read) = (0, 0);
    // The position after the last star, and the end of the text that it covers.
    let mut star = None;
    while read < text.len() {
        match (pattern.get(at), star) {
            (Some('*'), _) => {
                at += 1;
                star = Some((at, read));
            }
            (Some(own), _) if *own == '?' || *own == text[read] => (at, read) = (at + 1, read + 1),
            (_, Some((after, covered))) => {
                (at, read) = (after, covered + 1);
                star = Some((at, read));
            }
            (_, None) => return false,
        }
    }
    pattern[at..].iter().all(|own| *own == '*')
}

/// Matches as Go's `path.Match` does, in which no wildcard covers a slash.
pub(super) fn matches_each_segment(pattern: &str, path: &str) -> bool {
    let (patterns, segments) = (pattern.split('/'), path.split('/'));
    patterns.clone().count() == segments.clone().count()
        && patterns
            .zip(segments)
            .all(|(pattern, segment)| matches(pattern, segment))
}

/// The patterns of `x{a,b}y`, or the one without braces. Returns `None` for other syntax.
pub(super) fn alternatives(pattern: &str) -> Option<Vec<String>> {
    let all = match pattern.split_once('{') {
        Some((before, rest)) => {
            let (inner, after) = rest.split_once('}')?;
            let choices = inner.split(',');
            choices
                .map(|choice| format!("{before}{choice}{after}"))
                .collect()
        }
        None => vec![pattern.to_owned()],
    };
    all.iter()
        .all(|pattern| is_supported(pattern))
        .then_some(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_star_for_files_covers_slashes() {
        assert!(matches("apps/*.y?ml", "apps/a/b.yaml.yaml"));
        assert!(!matches("apps/*.yaml", "apps/a.yaml.txt"));
        assert!(matches_each_segment("apps/*/prod*", "apps/a/prod"));
        assert!(!matches_each_segment("apps/*", "apps/a/prod"));
        let expanded = |pattern| alternatives(pattern).map(|all| all.join(" "));
        assert_eq!(expanded("{a,*.b}").as_deref(), Some("a *.b"));
        assert_eq!(expanded("a.{b,c}.d").as_deref(), Some("a.b.d a.c.d"));
        assert_eq!(expanded("{a,b}.{c,d}"), None);
        assert_eq!(expanded("{a,{b,c}}"), None);
    }
}
