//! The search field of a list. [pure]

/// Words that must all occur in the texts of an item.
#[derive(Debug, Clone)]
pub struct Search(Vec<String>);

impl Search {
    /// A search for the words of a query. Names have no slash, so `team-a/shop` is two words; a pasted URL stands for its host.
    pub fn new(query: Option<&str>) -> Self {
        let query = query.unwrap_or_default().to_lowercase();
        let words = query
            .split_whitespace()
            .map(|word| match word.split_once("://") {
                Some((_, rest)) => rest.split(['/', ':', '?']).next().unwrap_or_default(),
                None => word,
            });
        let words = words.flat_map(|word| word.split('/'));
        let mut words = Vec::from_iter(words.filter(|word| !word.is_empty()).map(str::to_owned));
        words.sort();
        words.dedup();
        Self(words)
    }

    /// Whether each word is in one of some lower-case texts. `texts` is called for each word, so that no list is needed.
    pub fn matches<'t, I: Iterator<Item = &'t str>>(&self, texts: impl Fn() -> I) -> bool {
        let mut words = self.0.iter();
        words.all(|word| texts().any(|text| text.contains(word.as_str())))
    }

    /// As [`Search::matches`], for one text in any case.
    pub fn matches_text(&self, text: impl FnOnce() -> String) -> bool {
        self.0.is_empty() || {
            let text = text().to_lowercase();
            self.matches(|| std::iter::once(text.as_str()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_words_must_occur() {
        for (query, expected) in [
            ("", true),
            (" Team-A/Sho ", true),
            ("https://shop.test:443/cart", true),
            ("shop team-b", false),
        ] {
            let texts = || ["team-a", "shop", "shop.test"].into_iter();
            assert_eq!(Search::new(Some(query)).matches(texts), expected, "{query}");
        }
    }
}
