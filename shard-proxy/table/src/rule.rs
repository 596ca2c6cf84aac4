//! A compiled HTTP rule. All that requests need is parsed, except a rewritten host name.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use api::{RouteKey, RouteKind, Timestamp};
use api_snapshot::SetHash;
use api_snapshot::config::{Attachment, Retry, RouteMatch, RuleSpec, Timeouts};
use equivalent::Equivalent;
use http::{HeaderName, Method};

use crate::body_match::BodyConditions;
use crate::condition::{PathCondition, ValueCondition};
use crate::counters::RouteCounters;
use crate::extensions::RuleExtensions;
use crate::filter::{CompiledFilter, compile_filters, header_name};
use crate::grpc::{CallCondition, CallRank};
use crate::invalid::{InvalidValue, invalid};
use crate::mirror::{RuleMirror, take_mirrors};
use crate::policy::{EarlyFilters, Policies, RulePlace, RulePolicies};
use crate::step::cors::take_cors;
use crate::step::{Actions, Cors, MakeBackend, Step};
use crate::weight::pick;
use crate::while_asleep::WhileAsleep;

/// One rule of a route. `B` is the user's type for a backend.
#[derive(Debug, Clone)]
pub struct Rule<B> {
    /// The route. Its rules share the key.
    pub route: Arc<RouteKey>,
    /// Its position in the route.
    pub index: u16,
    /// Its filters in order. They run after the steps of its [policies](crate::SubTable::policies).
    pub steps: Box<[Step<B>]>,
    /// Backends in order.
    pub backends: Box<[RuleBackend<B>]>,
    /// Its requests.
    pub counters: Arc<RouteCounters>,
    pub(crate) created_at: Timestamp,
    pub(crate) matches: Box<[CompiledMatch]>,
    /// Rules of one route share them.
    pub(crate) attachments: Arc<[Attachment]>,
    pub(crate) policies: RulePolicies<B>,
    /// Hash of the entry, subtracted from the table's hash when the rule is removed.
    pub(crate) entry_hash: SetHash,
    /// Whether one of its own steps is a check, or decides by the path.
    pub(crate) has_checks: bool,
    /// `None` for most rules. A shard has about 100,000 rules.
    rare: Option<Box<RareParts<B>>>,
}

/// See the methods of [`Rule`] with these names.
#[derive(Debug, Clone)]
struct RareParts<B> {
    name: Option<Box<str>>,
    mirrors: Box<[RuleMirror<B>]>,
    cors: Option<Arc<Cors>>,
    early_actions: Option<Arc<Actions>>,
    extensions: Option<Arc<RuleExtensions>>,
    timeouts: Timeouts,
    retry: Option<Box<Retry>>,
    while_asleep: Option<Box<WhileAsleep>>,
}

impl<B> RareParts<B> {
    fn is_empty(&self) -> bool {
        let Self {
            name,
            mirrors,
            cors,
            early_actions,
            extensions,
            timeouts,
            retry,
            while_asleep,
        } = self;
        name.is_none()
            && mirrors.is_empty()
            && cors.is_none()
            && early_actions.is_none()
            && extensions.is_none()
            && *timeouts == NO_TIMEOUTS
            && retry.is_none()
            && while_asleep.is_none()
    }
}

static NO_TIMEOUTS: Timeouts = Timeouts {
    request_ms: None,
    backend_request_ms: None,
};

/// A backend with its share.
#[derive(Debug, Clone)]
pub struct RuleBackend<B> {
    /// Destination; `None` answers 500.
    pub target: Option<B>,
    /// Weight as the user specified it; 0 gets no requests.
    pub weight: u32,
    /// Filters of the backendRef.
    pub filters: Box<[CompiledFilter]>,
    /// Sum of the weights up to and including this one.
    cumulative: u64,
}

/// A parsed match.
#[derive(Debug, Clone)]
pub(crate) struct CompiledMatch {
    pub(crate) path: PathCondition,
    /// Boxed, because most matches have none.
    pub(crate) method: Option<Box<Method>>,
    pub(crate) headers: Box<[(HeaderName, ValueCondition)]>,
    pub(crate) query: Box<[(String, ValueCondition)]>,
    /// Only for GRPCRoutes, and rare there.
    pub(crate) call: Option<Box<CallCondition>>,
    /// See [`RuleSpec::widened`].
    pub(crate) is_widened: bool,
}

impl CompiledMatch {
    /// See [`PathCondition::rank`]. The expression that a widened match replaces could have had any length.
    pub(crate) fn path_rank(&self) -> (u8, usize) {
        let (kind, length) = self.path.rank();
        match self.path {
            PathCondition::Regex(_) if self.is_widened => (kind, usize::MAX),
            _ => (kind, length),
        }
    }

    /// See [`CallCondition::rank`].
    pub(crate) fn call_rank(&self) -> CallRank {
        let rank = self.call.as_ref().map(|call| call.rank());
        rank.unwrap_or_default()
    }
}

/// A rule that is compared and hashed by its route and position.
#[derive(Debug)]
pub(crate) struct NamedRule<B>(pub(crate) Arc<Rule<B>>);

impl<B> Clone for NamedRule<B> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<B> NamedRule<B> {
    fn name(&self) -> RuleName<'_> {
        RuleName(&self.0.route, self.0.index)
    }
}

impl<B> PartialEq for NamedRule<B> {
    fn eq(&self, other: &Self) -> bool {
        self.name() == other.name()
    }
}

impl<B> Eq for NamedRule<B> {}

impl<B> Hash for NamedRule<B> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name().hash(state);
    }
}

/// The key of a rule: its route and position.
#[derive(PartialEq, Eq, Hash)]
pub(crate) struct RuleName<'a>(pub(crate) &'a RouteKey, pub(crate) u16);

impl<B> Equivalent<NamedRule<B>> for RuleName<'_> {
    fn equivalent(&self, key: &NamedRule<B>) -> bool {
        *self == key.name()
    }
}

impl<B> Rule<B> {
    pub(crate) fn compile(
        route: RouteKey,
        index: u16,
        entry_hash: SetHash,
        mut spec: RuleSpec,
        make_backend: &mut MakeBackend<'_, B>,
    ) -> Result<Self, InvalidValue> {
        // The table stores positions of matches and attachments as 16-bit numbers. The API allows 64 matches.
        let counts = [
            ("number of matches", spec.matches.len()),
            ("number of attachments", spec.attachments.len()),
        ];
        if let Some((what, count)) = counts.iter().find(|(_, n)| *n > usize::from(u16::MAX)) {
            return Err(invalid(what, count.to_string()));
        }
        let mirrors = take_mirrors(&mut spec, &mut |target| {
            Some(make_backend(target.key()?, route.kind, target.tls()))
        })?;
        let cors = take_cors(&mut spec)?;
        let early_actions = Actions::take_early(&mut spec)?;
        let while_asleep = WhileAsleep::take(&mut spec)?;
        let extensions = RuleExtensions::take(&mut spec)?;
        let mut steps = Step::of_filters(spec.filters, make_backend)?;
        if extensions.as_ref().is_some_and(|of| of.has_session()) {
            let last_check = steps
                .iter()
                .rposition(|step| step.properties().needs_body_or_service);
            steps.insert(last_check.map_or(0, |at| at + 1), Step::Session);
        }
        let mut properties = steps.iter().map(Step::properties);
        let has_checks = properties.any(|step| step.needs_body_or_service || step.depends_on_path);
        let mut matches: Box<[CompiledMatch]> = spec
            .matches
            .into_iter()
            .map(compile_match)
            .collect::<Result<_, _>>()?;
        for condition in spec.grpc {
            let index = condition.match_index;
            let of = matches.get_mut(usize::from(index));
            let of = of.ok_or_else(|| invalid("match of a condition", index.to_string()))?;
            of.call = Some(Box::new(CallCondition::compile(condition)?));
        }
        for index in spec.widened {
            let of = matches.get_mut(usize::from(index));
            of.ok_or_else(|| invalid("widened match", index.to_string()))?
                .is_widened = true;
        }
        let mut total_weight = 0;
        let compiled = spec
            .backends
            .into_iter()
            .map(|backend| {
                total_weight += u64::from(backend.weight);
                Ok(RuleBackend {
                    target: backend
                        .target
                        .key()
                        .map(|key| make_backend(key, route.kind, backend.target.tls())),
                    weight: backend.weight,
                    filters: compile_filters(backend.filters)?,
                    cumulative: total_weight,
                })
            })
            .collect::<Result<_, InvalidValue>>()?;
        let rare = RareParts {
            name: spec.name.map(Into::into),
            mirrors,
            cors,
            early_actions,
            extensions,
            timeouts: spec.timeouts,
            retry: spec.retry.map(Box::new),
            while_asleep,
        };
        Ok(Self {
            route: Arc::new(route),
            index,
            steps: steps.into(),
            backends: compiled,
            counters: Arc::default(),
            created_at: spec.created_at,
            matches,
            // Decoded lists have spare capacity, and clones have none.
            attachments: spec.attachments.as_slice().into(),
            policies: RulePolicies::default(),
            entry_hash,
            has_checks,
            rare: (!rare.is_empty()).then(|| Box::new(rare)),
        })
    }

    /// `rules[].name`.
    pub fn name(&self) -> Option<&str> {
        self.rare.as_ref()?.name.as_deref()
    }

    /// The path, the prefix or the expression of one of its matches.
    pub fn path_pattern(&self, match_index: u16) -> &str {
        match &self.matches[usize::from(match_index)].path {
            PathCondition::Exact(path) | PathCondition::Prefix(path) => path,
            PathCondition::Regex(expression) => expression.text(),
        }
    }

    /// Backends that get copies of requests.
    #[inline]
    pub fn mirrors(&self) -> &[RuleMirror<B>] {
        self.rare.as_ref().map_or(&[], |rare| &rare.mirrors)
    }

    /// The filter CORS. It is merged with the policies, because it must run before their authentication.
    pub fn cors(&self) -> Option<&Arc<Cors>> {
        self.rare.as_ref()?.cors.as_ref()
    }

    /// The actions with `beforePolicies`. They are merged with the policies too.
    pub fn early_actions(&self) -> Option<&Arc<Actions>> {
        self.rare.as_ref()?.early_actions.as_ref()
    }

    /// `None` for most rules.
    #[inline]
    pub fn extensions(&self) -> Option<&Arc<RuleExtensions>> {
        self.rare.as_ref()?.extensions.as_ref()
    }

    /// Time limits.
    #[inline]
    pub fn timeouts(&self) -> &Timeouts {
        self.rare
            .as_ref()
            .map_or(&NO_TIMEOUTS, |rare| &rare.timeouts)
    }

    /// When requests are sent again; `None` for the proxy's own default.
    #[inline]
    pub fn retry(&self) -> Option<&Retry> {
        self.rare.as_ref()?.retry.as_deref()
    }

    /// The response for a backend at zero. Without one, requests wait for the backend.
    #[inline]
    pub fn while_asleep(&self) -> Option<&WhileAsleep> {
        self.rare.as_ref()?.while_asleep.as_deref()
    }

    /// Chooses a backend by weight from a uniformly distributed number, and returns its position. `None` if all weights
    /// are 0.
    pub fn pick_index(&self, random: u64) -> Option<usize> {
        let weights = self.backends.iter().map(|backend| backend.cumulative);
        pick(random, self.backends.last()?.cumulative, weights)
    }

    /// Its filters that need only the head of a message.
    #[inline]
    pub fn filters(&self) -> impl Iterator<Item = &CompiledFilter> {
        self.steps.iter().filter_map(Step::filter)
    }

    /// The listeners and hosts on which it is served.
    pub fn attachments(&self) -> &[Attachment] {
        &self.attachments
    }

    /// The steps of its policies. In clear text, a redirect to HTTPS comes before all authentications, because a password needs TLS
    /// (RFC 7617 section 4), and an issuer knows only the callback with HTTPS.
    #[inline]
    pub fn inherited_steps<'p>(&self, policies: &'p Policies<B>, is_tls: bool) -> &'p [Step<B>] {
        match !is_tls && self.only_redirects_to_https() {
            true => policies.before_authentication(),
            false => &policies.steps,
        }
    }

    /// With another host or path, the redirect could reveal what a policy protects.
    fn only_redirects_to_https(&self) -> bool {
        let mut steps = self.steps.iter().map(Step::filter);
        let first =
            steps.find(|filter| !matches!(filter, Some(CompiledFilter::ResponseHeaders(_))));
        matches!(first, Some(Some(CompiledFilter::Redirect(to)))
            if to.scheme.as_deref() == Some("https") && to.hostname.is_none() && to.path.is_none())
    }

    pub(crate) fn place(&self) -> RulePlace<'_> {
        RulePlace {
            route: &self.route,
            index: self.index,
            name: self.name(),
            attachments: &self.attachments,
            filters: EarlyFilters {
                cors: self.cors(),
                actions: self.early_actions(),
            },
        }
    }

    pub(crate) fn with_policies(&self, policies: RulePolicies<B>) -> Self
    where
        B: Clone,
    {
        Self {
            policies,
            ..self.clone()
        }
    }

    /// Its conditions on the body.
    #[inline]
    pub fn body_conditions(&self) -> Option<&BodyConditions> {
        self.extensions()?.body_conditions.as_ref()
    }

    /// Its rank among rules with equal matches. A filter that cannot run may have been a body match, so its rule comes first. Otherwise, another
    /// rule would serve its requests without its filters.
    pub(crate) fn body_rank(&self) -> usize {
        match self.body_conditions() {
            Some(conditions) => conditions.count(),
            None if self
                .filters()
                .any(|filter| matches!(filter, CompiledFilter::Fail(500))) =>
            {
                usize::MAX
            }
            None => 0,
        }
    }

    /// Whether it is a rule of a GRPCRoute.
    pub fn is_grpc(&self) -> bool {
        self.route.kind == RouteKind::GrpcRoute
    }
}

fn compile_match(spec: RouteMatch) -> Result<CompiledMatch, InvalidValue> {
    Ok(CompiledMatch {
        path: PathCondition::compile(spec.path)?,
        method: spec
            .method
            .map(|method| {
                Method::from_bytes(method.as_bytes())
                    .map(Box::new)
                    .map_err(|_| invalid("method", method))
            })
            .transpose()?,
        headers: spec
            .headers
            .into_iter()
            .map(|of| Ok((header_name(of.name)?, ValueCondition::compile(of.value)?)))
            .collect::<Result<_, _>>()?,
        query: spec
            .query
            .into_iter()
            .map(|of| Ok((of.name, ValueCondition::compile(of.value)?)))
            .collect::<Result<_, _>>()?,
        call: None,
        is_widened: false,
    })
}
