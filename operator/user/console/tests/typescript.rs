//! The page's types are those of the API. `REWRITE=1` writes them.

use std::collections::BTreeMap;
use std::path::Path;

use ts_rs::{Config, TS, TypeVisitor};

/// The declarations of some types and of all that they contain, by name.
struct Declarations(Config, BTreeMap<String, String>);

impl TypeVisitor for Declarations {
    fn visit<T: TS + 'static + ?Sized>(&mut self) {
        // Only declared types have a file.
        if T::output_path().is_none() || self.1.contains_key(&T::ident(&self.0)) {
            return;
        }
        let text = format!(
            "{}export {}",
            T::docs().unwrap_or_default(),
            T::decl(&self.0)
        );
        self.1.insert(T::ident(&self.0), text);
        T::visit_dependencies(self);
    }
}

macro_rules! visit {
    ($visitor:expr, $($type:ty),*) => { $($visitor.visit::<$type>();)* };
}

#[test]
fn the_types_of_the_page_are_current() {
    use api_admin::*;
    let mut all = Declarations(Config::new().with_large_int("number"), BTreeMap::new());
    visit!(
        all,
        Page<Change>,
        Change,
        Choices,
        Edits,
        Error,
        ExplainRequest,
        GatewayDetail,
        ListQuery,
        LoginOptions,
        NewSecret
    );
    visit!(
        all,
        CertificateRow,
        PolicyRow,
        ServiceRow,
        migration::Converted,
        migration::Migration,
        Incident,
        ObjectProblem,
        overview::Members,
        overview::Overview,
        overview::TenantDetail,
        Pool,
        Preview,
        RouteDetail,
        Saved,
        Session,
        TenantRow,
        TokenLogin,
        rollout::RollbackPlan,
        rollout::Rollouts,
        operator_explain::Explanation
    );
    let declarations = Vec::from_iter(all.1.into_values()).join("\n\n");
    let lines = declarations
        .lines()
        .map(|line| format!("{}\n", line.trim_end()));
    let expected = format!(
        "// Generated from api/admin and operator/user/explain by operator/user/console/tests/typescript.rs. Do not edit.\n\n{}",
        String::from_iter(lines)
    );
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("web/src/api/types.ts");
    if std::env::var_os("REWRITE").is_some() {
        std::fs::write(&file, &expected).unwrap();
    }
    let is_current = std::fs::read_to_string(file).is_ok_and(|text| text == expected);
    assert!(is_current, "types.ts is stale; run the test with REWRITE=1");
}
