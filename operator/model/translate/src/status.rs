//! Statuses as far as they follow from the objects. `operator/model/status` adds transition times, addresses, `Programmed` and
//! `shardway.dev/Propagated`.

use std::borrow::Cow;

use api::condition::{Reason, types};
use api::{BackendTlsPolicyKey, GatewayKey, Kind, ListenerSetKey, ObjectKey, PortKey};
use operator_objects::spec::ParentRef;
use serde::Serialize;

use crate::problem::{Problem, join_problems};

/// `status` of a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum ConditionStatus {
    /// The condition is met.
    True,
    /// The condition is not met.
    False,
    /// It is not known whether the condition is met.
    Unknown,
}

/// `metav1.Condition` without its transition time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Condition {
    /// One of [`api::condition::types`].
    #[serde(rename = "type")]
    pub type_: &'static str,
    /// Status.
    pub status: ConditionStatus,
    /// Why it has this status.
    pub reason: Reason,
    /// The object, the field and the fix, for users. At most [`MESSAGE_CHARS_MAX`] characters.
    pub message: Cow<'static, str>,
    /// The `metadata.generation` for which the condition was set.
    pub observed_generation: i64,
    /// What the message reports; it can omit some of them. Not a field of the API.
    #[serde(skip)]
    #[allow(clippy::box_collection)]
    // nearly all conditions have none, and each route has several
    pub problems: Option<Box<Vec<Problem>>>,
}

/// Largest length of a condition's message. The API permits 32,768 bytes, but users do not read that much.
pub const MESSAGE_CHARS_MAX: usize = 2048;

impl Condition {
    /// A condition with status True.
    pub fn yes(
        type_: &'static str,
        reason: Reason,
        message: impl Into<Cow<'static, str>>,
        generation: i64,
    ) -> Self {
        let message = message.into();
        Self::new(type_, ConditionStatus::True, reason, message, generation)
    }

    /// A condition with status False.
    pub fn no(
        type_: &'static str,
        reason: Reason,
        message: impl Into<Cow<'static, str>>,
        generation: i64,
    ) -> Self {
        let message = message.into();
        Self::new(type_, ConditionStatus::False, reason, message, generation)
    }

    /// A condition with status False because of a problem.
    pub(crate) fn problem(type_: &'static str, problem: &Problem, generation: i64) -> Self {
        Self::no(type_, problem.reason, problem.to_string(), generation).with_problems([problem])
    }

    /// `ResolvedRefs`, which is True without a problem.
    pub(crate) fn references(problems: &[Problem], generation: i64) -> Self {
        match problems.first() {
            Some(first) => Self::no(
                types::RESOLVED_REFS,
                first.reason,
                join_problems(problems),
                generation,
            )
            .with_problems(problems),
            None => Self::all_refs_resolved(generation),
        }
    }

    /// The mistakes that it reports. Empty if it has only a message.
    pub fn problems(&self) -> &[Problem] {
        self.problems.as_deref().map_or(&[], Vec::as_slice)
    }

    pub(crate) fn with_problems<'a>(
        mut self,
        problems: impl IntoIterator<Item = &'a Problem>,
    ) -> Self {
        self.problems = Some(Box::new(problems.into_iter().cloned().collect()));
        self
    }

    /// `Accepted`, which is True without a problem.
    pub(crate) fn accepted(
        problem: Option<Problem>,
        message: &'static str,
        generation: i64,
    ) -> Self {
        match problem {
            Some(problem) => Self::problem(types::ACCEPTED, &problem, generation),
            None => Self::yes(types::ACCEPTED, Reason::Accepted, message, generation),
        }
    }

    /// `ResolvedRefs` with status True, which names the objects that can be used only in part.
    pub(crate) fn refs_resolved(partial: &[Problem], generation: i64) -> Self {
        if partial.is_empty() {
            return Self::all_refs_resolved(generation);
        }
        let message = format!(
            "all references are resolved, but {}",
            join_problems(partial)
        );
        Self::yes(
            types::RESOLVED_REFS,
            Reason::ResolvedRefs,
            message,
            generation,
        )
    }

    /// `ResolvedRefs` with status True.
    pub(crate) fn all_refs_resolved(generation: i64) -> Self {
        Self::yes(
            types::RESOLVED_REFS,
            Reason::ResolvedRefs,
            "all references are resolved",
            generation,
        )
    }

    fn new(
        type_: &'static str,
        status: ConditionStatus,
        reason: Reason,
        mut message: Cow<'static, str>,
        observed_generation: i64,
    ) -> Self {
        if let Some((end, _)) = message.char_indices().nth(MESSAGE_CHARS_MAX) {
            message.to_mut().truncate(end);
        }
        if let Cow::Owned(cleaned) = operator_objects::one_line(&message) {
            message = cleaned.into();
        }
        Self {
            type_,
            status,
            reason,
            message,
            observed_generation,
            problems: None,
        }
    }
}

/// The condition of a type, if it is set.
pub fn condition<'a>(conditions: &'a [Condition], type_: &str) -> Option<&'a Condition> {
    conditions.iter().find(|condition| condition.type_ == type_)
}

/// Whether the condition of a type is set with status True.
pub fn is_true(conditions: &[Condition], type_: &str) -> bool {
    condition(conditions, type_).is_some_and(|condition| condition.status == ConditionStatus::True)
}

/// The newest generation that the conditions are about.
pub(crate) fn newest_generation(conditions: &[Condition]) -> i64 {
    let generations = conditions.iter().map(|of| of.observed_generation);
    generations.max().unwrap_or_default()
}

/// Status of a GatewayClass.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ClassStatus {
    /// Accepted, SupportedVersion.
    pub conditions: Vec<Condition>,
    /// Names of the supported features, in ascending order.
    pub supported_features: Vec<&'static str>,
}

/// Status of a Gateway.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct GatewayStatus {
    /// `Accepted` and `ResolvedRefs`.
    pub conditions: Vec<Condition>,
    /// One for each listener, in the order of the spec. Without those of ListenerSets.
    pub listeners: Vec<ListenerStatus>,
    /// Number of accepted ListenerSets.
    pub attached_listener_sets: u32,
    /// Number of listeners of ListenerSets that the snapshot contains. Not a field of the API.
    #[serde(skip)]
    pub servable_in_sets: usize,
}

/// Status of a ListenerSet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ListenerSetStatus {
    /// `Accepted`.
    pub conditions: Vec<Condition>,
    /// One for each listener, in the order of the spec. Empty if the ListenerSet is not attached.
    pub listeners: Vec<ListenerStatus>,
    /// The Gateway to which it refers. Not a field of the API.
    #[serde(skip)]
    pub gateway: GatewayKey,
}

impl ListenerSetStatus {
    /// Whether the ListenerSet is attached to its Gateway.
    pub fn is_accepted(&self) -> bool {
        is_true(&self.conditions, types::ACCEPTED)
    }
}

/// Status of one listener.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ListenerStatus {
    /// Name of the listener.
    pub name: String,
    /// Kinds of routes that can attach to it.
    #[serde(serialize_with = "group_kinds")]
    pub supported_kinds: Vec<Kind>,
    /// Number of accepted routes that are attached to it.
    pub attached_routes: u32,
    /// `Accepted`, `ResolvedRefs`, `Conflicted`, and `OverlappingTLSConfig` if it is True.
    pub conditions: Vec<Condition>,
    /// Whether the snapshot contains the listener, so that `Programmed` can become True. Not a field of the API.
    #[serde(skip)]
    pub servable: bool,
    /// Its port. Not a field of the API.
    #[serde(skip)]
    pub port: PortKey,
    /// Whether it also serves HTTP/3, if its UDP port can be bound. Not a field of the API.
    #[serde(skip)]
    pub has_http3: bool,
}

/// Status of a route.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RouteStatus {
    /// One for each parentRef to a Gateway that this controller manages, in the order of the spec.
    pub parents: Vec<ParentStatus>,
}

/// Status of a route for one parent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ParentStatus {
    /// The parentRef, as the route contains it.
    #[serde(serialize_with = "parent_ref")]
    pub parent_ref: ParentRef,
    /// [`crate::Settings::controller_name`]
    pub controller_name: &'static str,
    /// `Accepted`, `ResolvedRefs`, and `PartiallyInvalid` if it is True.
    pub conditions: Vec<Condition>,
    /// The Gateway of the parentRef. Not a field of the API.
    #[serde(skip)]
    pub gateway: GatewayKey,
    /// Whether the Gateway serves a rule of the route because of this parentRef. Not a field of the API.
    #[serde(skip)]
    pub served: bool,
}

/// Status of a policy or an XBackend.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PolicyStatus {
    /// One for each affected Gateway, or for each target of one of our policies. Never empty.
    pub ancestors: Vec<AncestorStatus>,
}

/// Status of a policy for one Gateway.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AncestorStatus {
    /// The Gateway, or the target of one of our policies.
    #[serde(serialize_with = "parent_ref")]
    pub ancestor_ref: ParentRef,
    /// The Gateway whose rollout `Programmed` must wait for. Not a field of the API.
    #[serde(skip)]
    pub gateway: Option<GatewayKey>,
    /// [`crate::Settings::controller_name`]
    pub controller_name: &'static str,
    /// `Accepted` and `ResolvedRefs`.
    pub conditions: Vec<Condition>,
}

impl AncestorStatus {
    pub(crate) fn of_gateway(
        gateway: GatewayKey,
        controller_name: &'static str,
        conditions: Vec<Condition>,
    ) -> Self {
        let ancestor_ref = ParentRef {
            kind: Kind::Gateway.into(),
            namespace: Some(gateway.namespace.into()),
            name: gateway.name.into(),
            section_name: None,
            port: None,
        };
        Self {
            ancestor_ref,
            gateway: None,
            controller_name,
            conditions,
        }
    }
}

/// The status of one object.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
#[serde(untagged)]
pub enum ObjectStatus<'a> {
    /// Of a GatewayClass.
    Class(&'a ClassStatus),
    /// Of a Gateway.
    Gateway(&'a GatewayStatus),
    /// Of a ListenerSet.
    ListenerSet(&'a ListenerSetStatus),
    /// Of a policy or an XBackend.
    Policy(&'a PolicyStatus),
    /// Of a route.
    Route(&'a RouteStatus),
}

impl<'a> ObjectStatus<'a> {
    /// All its conditions, also those of listeners, parents and ancestors.
    pub fn conditions(self) -> Vec<&'a Condition> {
        let with_listeners = |own: &'a [Condition], listeners: &'a [ListenerStatus]| {
            Vec::from_iter(listeners.iter().flat_map(|of| &of.conditions).chain(own))
        };
        match self {
            Self::Class(status) => with_listeners(&status.conditions, &[]),
            Self::Gateway(status) => with_listeners(&status.conditions, &status.listeners),
            Self::ListenerSet(status) => with_listeners(&status.conditions, &status.listeners),
            Self::Policy(status) => status
                .ancestors
                .iter()
                .flat_map(|of| &of.conditions)
                .collect(),
            Self::Route(status) => status
                .parents
                .iter()
                .flat_map(|of| &of.conditions)
                .collect(),
        }
    }
}

/// Object key of a GatewayClass.
pub fn class_object(name: &str) -> ObjectKey {
    Kind::GatewayClass.object("", name)
}

/// Object key of a Gateway.
pub fn gateway_object(key: &GatewayKey) -> ObjectKey {
    Kind::Gateway.object(&key.namespace, &key.name)
}

/// Object key of a ListenerSet.
pub fn listener_set_object(key: &ListenerSetKey) -> ObjectKey {
    Kind::ListenerSet.object(&key.namespace, &key.name)
}

/// Object key of a BackendTLSPolicy.
pub fn backend_tls_policy_object(key: &BackendTlsPolicyKey) -> ObjectKey {
    Kind::BackendTlsPolicy.object(&key.namespace, &key.name)
}

fn group_kinds<S: serde::Serializer>(kinds: &[Kind], serializer: S) -> Result<S::Ok, S::Error> {
    #[derive(Serialize)]
    struct View<'a> {
        group: &'a str,
        kind: &'a str,
    }
    serializer.collect_seq(kinds.iter().map(|kind| View {
        group: kind.info().group,
        kind: kind.name(),
    }))
}

fn parent_ref<S: serde::Serializer>(parent: &ParentRef, serializer: S) -> Result<S::Ok, S::Error> {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct View<'a> {
        group: &'a str,
        kind: &'a str,
        #[serde(skip_serializing_if = "Option::is_none")]
        namespace: Option<&'a str>,
        name: &'a str,
        #[serde(skip_serializing_if = "Option::is_none")]
        section_name: Option<&'a str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        port: Option<u16>,
    }
    let view = View {
        group: parent.kind.group(),
        kind: parent.kind.kind(),
        namespace: parent.namespace.as_deref(),
        name: &parent.name,
        section_name: parent.section_name.as_deref(),
        port: parent.port,
    };
    view.serialize(serializer)
}
