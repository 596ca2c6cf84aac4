//! Selects the lines of the access log that belong to a tenant, a namespace or a route. [pure]

use api::{Kind, ObjectKey};

use super::fields::{self, Fields};
use crate::namespace;
use crate::placement::is_named;

/// A line must meet each flag that is set.
#[derive(Debug, Default, clap::Args)]
pub(super) struct Requests {
    /// Only the requests and connections of this tenant: NAME, tenant/NAME or namespace/NAME
    #[arg(long, value_name = "TENANT")]
    tenant: Option<String>,
    /// Only those of the routes in this namespace, and those to its Gateways that match no route
    #[arg(short, long, value_name = "NAMESPACE", value_parser = namespace::parse)]
    namespace: Option<String>,
    /// Only those of this route. For an Ingress: ingress/NAMESPACE/NAME
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = crate::rollback::parse_route)]
    route: Option<ObjectKey>,
}

impl Requests {
    /// Whether any flag is set.
    pub(super) fn are_selected(&self) -> bool {
        self.needle().is_some()
    }

    /// True for each line if no flag is set.
    pub(super) fn include(&self, line: &str) -> bool {
        // A search is much faster than parsing, and most lines are those of others.
        self.needle()
            .is_none_or(|needle| line.contains(needle) && self.include_fields(&fields::parse(line)))
    }

    /// A text that each selected line contains.
    fn needle(&self) -> Option<&str> {
        let route = self.route.as_ref().map(|route| route.name.as_str());
        route
            .or(self.namespace.as_deref())
            .or(self.tenant.as_deref())
    }

    fn include_fields(&self, fields: &Fields) -> bool {
        let text = |name: &str| fields.get(name).and_then(|value| value.as_str());
        // `NAMESPACE/NAME rules[N]`, without a kind, or `Ingress/NAMESPACE/NAME`.
        let route = text("route").and_then(|route| route.split(' ').next());
        let ingress = route.and_then(|route| route.strip_prefix("Ingress/"));
        let names = ingress.or(route).and_then(|names| names.split_once('/'));
        let owner = names.or_else(|| text("gateway")?.split_once('/'));
        let is_route = |key: &ObjectKey| {
            names == Some((key.namespace.as_str(), key.name.as_str()))
                && ingress.is_some() == (Kind::of(key) == Some(Kind::Ingress))
        };
        let is_namespace = |name: &str| owner.is_some_and(|(namespace, _)| namespace == name);
        let is_tenant = |name: &str| text("tenant").is_some_and(|own| is_named(name, own, own));
        text("target") == Some("access")
            && self.route.as_ref().is_none_or(is_route)
            && self.namespace.as_deref().is_none_or(is_namespace)
            && self.tenant.as_deref().is_none_or(is_tenant)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_belongs_to_its_route_or_else_to_its_gateway() {
        let lines = [
            r#"access: request gateway="edge/web" route="shop/cart rules[0]" tenant=tenant/acme"#,
            r#"access: request gateway="edge/web" route="Ingress/shop/cart" tenant=tenant/acme"#,
            r#"access: request gateway="edge/web" path="/ route=\"shop/cart\" acme" tenant=namespace/edge"#,
            r#"access: tunnel gateway="edge/web" route="shop/cart-2 rules[0]" tenant=tenant/acme-2"#,
            r#"forward: failed gateway="edge/web" route="shop/cart rules[0]" tenant=tenant/acme"#,
        ]
        .map(|line| format!("2027-01-01T10:00:00Z  INFO {line}"));
        let requests = |tenant: &str, namespace: &str, kind: Option<Kind>| Requests {
            tenant: (!tenant.is_empty()).then(|| tenant.to_owned()),
            namespace: (!namespace.is_empty()).then(|| namespace.to_owned()),
            route: kind.map(|kind| kind.object("shop", "cart")),
        };
        for (requests, expected) in [
            (requests("", "", None), &[0, 1, 2, 3, 4][..]),
            (requests("acme", "", None), &[0, 1]),
            (requests("namespace/edge", "", None), &[2]),
            (requests("", "shop", None), &[0, 1, 3]),
            (requests("", "edge", None), &[2]),
            (requests("acme-2", "shop", None), &[3]),
            (requests("", "", Some(Kind::HttpRoute)), &[0]),
            (requests("", "", Some(Kind::Ingress)), &[1]),
        ] {
            let selected = (0..lines.len()).filter(|at| requests.include(&lines[*at]));
            assert_eq!(selected.collect::<Vec<_>>(), expected, "{requests:?}");
        }
    }
}
