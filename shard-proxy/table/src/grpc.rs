//! GRPCRoutes: conditions on the service and the method that no path condition can express.

use std::fmt::{self, Display, Formatter};

use api_snapshot::config::GrpcCondition;

use crate::condition::ValueCondition;
use crate::invalid::InvalidValue;
use crate::request::Lookup;

/// Conditions on the parts of a path `/SERVICE/METHOD`; none holds for all.
#[derive(Debug, Clone)]
pub(crate) struct CallCondition {
    service: Option<ValueCondition>,
    method: Option<ValueCondition>,
}

/// Precedence of a condition among others with the same path condition; more is first.
pub(crate) type CallRank = [(u8, usize); 2];

impl CallCondition {
    /// # Errors
    /// If a regular expression is invalid.
    pub(crate) fn compile(spec: GrpcCondition) -> Result<Self, InvalidValue> {
        Ok(Self {
            service: spec.service.map(ValueCondition::compile).transpose()?,
            method: spec.method.map(ValueCondition::compile).transpose()?,
        })
    }

    /// Whether the path of a request is that of a call for which the conditions hold.
    pub(crate) fn holds(&self, request: &Lookup<'_>) -> bool {
        let holds = |condition: &Option<ValueCondition>, name: &str| match condition {
            None => true,
            Some(ValueCondition::Exact(exact)) => exact == name,
            Some(ValueCondition::Regex(expression)) => request.matches(expression, name.as_bytes()),
        };
        let call = request.path.strip_prefix('/');
        let call = call.and_then(|call| call.rsplit_once('/'));
        call.is_some_and(|(service, method)| {
            !service.is_empty() && holds(&self.service, service) && holds(&self.method, method)
        })
    }

    /// Precedence by the characters of the service, then of the method (gateway-api v1 `GRPCRouteRule.matches`). Exact names come before
    /// regular expressions, whose own characters count.
    pub(crate) fn rank(&self) -> CallRank {
        [&self.service, &self.method].map(|condition| match condition {
            None => (0, 0),
            Some(ValueCondition::Regex(expression)) => (1, expression.text().len()),
            Some(ValueCondition::Exact(name)) => (2, name.len()),
        })
    }
}

impl Display for CallCondition {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let conditions = [("service", &self.service), ("method", &self.method)];
        for (position, (name, condition)) in conditions.into_iter().enumerate() {
            if let Some(condition) = condition {
                let and = if position > 0 && self.service.is_some() {
                    " and "
                } else {
                    ""
                };
                write!(f, "{and}{name} {condition}")?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use crate::head::Headers;
    use api_snapshot::config::ValuePattern;
    use http::Method;

    use super::*;
    use crate::RequestView;

    #[test]
    fn a_condition_compares_the_parts_of_the_path() {
        let condition = |service, method| {
            let spec = GrpcCondition {
                match_index: 0,
                service,
                method,
            };
            CallCondition::compile(spec).unwrap()
        };
        let holds = |condition: &CallCondition, path: &str| {
            let view = RequestView {
                body: None,
                host: "a.test",
                path,
                query: None,
                method: &Method::POST,
                headers: &Headers::new(),
            };
            condition.holds(&Lookup::new(&view))
        };
        let exact = |name: &str| Some(ValuePattern::Exact(name.into()));
        let regex = |name: &str| Some(ValuePattern::Regex(name.into()));
        for (service, method, path, expected) in [
            (None, exact("Get"), "/a.B/Get", true),
            (None, exact("Get"), "/a.B/get", false),
            (None, exact("Get"), "/Get", false),
            (None, exact("Get"), "//Get", false),
            (regex("a\\..*"), None, "/a.B/Get", true),
            (regex("a\\..*"), None, "/b.a.B/Get", false),
            (regex(".*B"), regex("Get|List"), "/a.B/List", true),
            (regex(".*B"), regex("Get|List"), "/a.B/ListAll", false),
        ] {
            let condition = condition(service, method);
            assert_eq!(holds(&condition, path), expected, "{condition} {path}");
        }
    }
}
