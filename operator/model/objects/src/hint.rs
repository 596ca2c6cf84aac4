//! "did you mean": suggestions for misspelt names.

/// The most similar of the valid names, if it is similar enough to suggest it.
pub fn hint<'a>(name: &str, valid: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    // The time grows with the length, and no valid name is that long.
    if name.len() > 256 {
        return None;
    }
    valid
        .map(|valid| (distance(valid, name), valid))
        .min()
        .filter(|(distance, _)| *distance <= 1 + name.len() / 4)
        .map(|(_, valid)| valid)
}

/// Levenshtein distance of two names, ignoring case.
fn distance(a: &str, b: &str) -> usize {
    let (a, b): (Vec<char>, Vec<char>) = (
        a.to_lowercase().chars().collect(),
        b.to_lowercase().chars().collect(),
    );
    let mut row: Vec<usize> = (0..=b.len()).collect();
    for (i, x) in a.iter().enumerate() {
        let mut corner = row[0];
        row[0] = i + 1;
        for (j, y) in b.iter().enumerate() {
            let replaced = corner + usize::from(x != y);
            corner = row[j + 1];
            row[j + 1] = replaced.min(corner + 1).min(row[j] + 1);
        }
    }
    row[b.len()]
}
