//! Decides which controller stands for each class, and which Ingresses it has. [pure]

use std::collections::{BTreeMap, BTreeSet};

use api::Kind;
use operator_ingress::{class_name_for, is_ingress};
use operator_objects::Document;
use operator_objects::spec::Ingress;
use serde_json::Value;

use super::Decisions;
use super::input::Input;
use crate::nginx::Controller;

/// One entry of `ingress.classes`.
pub(super) struct Class<'a> {
    pub(super) controller: &'a Controller<'a>,
    pub(super) name: String,
    pub(super) aliases: Vec<&'a str>,
    pub(super) takes_classless: bool,
    pub(super) ingresses: Vec<&'a Document>,
}

/// How a controller comes to serve a class, from the weakest claim to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    Annotation,
    IngressClass,
    /// `--ingress-class` names the IngressClass too.
    Both,
    /// Its release has made the IngressClass.
    Own,
}

/// A class that several controllers serve gets the address of one of them, so it gains no client.
pub(super) fn assign<'a>(
    controllers: &'a [Controller<'a>],
    input: &'a Input,
    decisions: &mut Decisions,
) -> Vec<Class<'a>> {
    let by_class = ingresses_by_class(input);
    let mut owners = BTreeMap::<usize, Vec<(Claim, &str)>>::new();
    for (name, mut claims) in claims(controllers, &input.documents) {
        claims.sort_by_key(|(claim, _)| std::cmp::Reverse(*claim));
        let ingresses = by_class.get(&Some(name)).map_or(&[][..], Vec::as_slice);
        let has_annotation = ingresses
            .iter()
            .any(|own| own.object["spec"]["ingressClassName"].is_null());
        let Some(&(claim, owner)) = claims.first() else {
            continue;
        };
        let mut others = claims[1..]
            .iter()
            .filter(|(claim, _)| *claim > Claim::Annotation || has_annotation);
        if let Some((_, other)) = others.next().filter(|_| !ingresses.is_empty()) {
            decisions.ask(format!(
                "{} serves the class {name} too, but its hosts get only the address that replaces {}; check which clients use them",
                controllers[*other].workload.key(),
                controllers[owner].workload.key()
            ));
        }
        // The default of the flag must not adopt the Ingresses that name a class in their spec.
        let has_class = || {
            input
                .documents
                .iter()
                .any(|class| controllers[owner].serves(class))
        };
        if claim > Claim::Annotation || has_annotation || !has_class() {
            owners.entry(owner).or_default().push((claim, name));
            let serves_field = claim > Claim::Annotation || !has_class();
            let serves_annotation = controllers[owner].annotation_class() == name;
            let is_ignored = |own: &&&Document| match (
                &own.object["spec"]["ingressClassName"],
                Ingress::class_of(&own.object),
            ) {
                (_, None) => false,
                (Value::Null, Some(_)) => !serves_annotation,
                (_, Some(_)) => !serves_field,
            };
            if let Some(ignored) = ingresses.iter().find(is_ignored) {
                decisions.problem(format!(
                    "{} ignores {}, because it reads the class {name} only from {}; Shardway would serve that Ingress, so delete it or change its class",
                    controllers[owner].workload.key(),
                    ignored.key(),
                    if serves_field { "ingressClassName" } else { "the annotation" }
                ));
            }
        }
    }
    let classless = taker_of_classless(controllers, input, &owners, decisions);
    let mut classes = Vec::new();
    for (position, controller) in controllers.iter().enumerate() {
        let mut names = owners.remove(&position).unwrap_or_default();
        names.sort_by_key(|(claim, _)| std::cmp::Reverse(*claim));
        let Some((_, first)) = names.first() else {
            decisions.ask(format!(
                "{} has no class of its own, so no address replaces it; check which clients use it",
                controller.workload.key()
            ));
            continue;
        };
        let (name, takes_classless) = (class_name_for(first), classless == Some(position));
        let keys = names.iter().map(|(_, name)| Some(*name));
        let keys = keys.chain(takes_classless.then_some(None));
        classes.push(Class {
            controller,
            aliases: names
                .iter()
                .map(|(_, own)| *own)
                .filter(|own| *own != name)
                .collect(),
            ingresses: keys
                .filter_map(|key| by_class.get(&key))
                .flatten()
                .copied()
                .collect(),
            name,
            takes_classless,
        });
    }
    report_left_out(&by_class, &classes, decisions);
    classes
}

/// The position of the controller whose address gets the Ingresses without a class.
fn taker_of_classless(
    controllers: &[Controller<'_>],
    input: &Input,
    owners: &BTreeMap<usize, Vec<(Claim, &str)>>,
    decisions: &mut Decisions,
) -> Option<usize> {
    let is_classless = |own: &Document| is_ingress(own) && Ingress::class_of(&own.object).is_none();
    if let Some(default) = default_class(input).filter(|_| input.documents.iter().any(is_classless))
    {
        let mut all = owners.iter();
        let owner = all.find(|(_, names)| names.iter().any(|(_, name)| *name == default));
        let fate = if owner.is_some() {
            "are adopted for"
        } else {
            "get"
        };
        decisions.ask(format!(
            "the Ingresses without a class {fate} the default class {default}; if they are older than that class, they have no controller, or another one"
        ));
        return owner.map(|(position, _)| *position);
    }
    let all = controllers.iter().enumerate();
    let mut watching = all.filter(|(_, own)| own.is_on("watch-ingress-without-class"));
    let (position, first) = watching.next()?;
    if let Some((_, second)) = watching.next() {
        decisions.ask(format!(
            "{} serves the Ingresses without a class too, but they get only the address that replaces {}; check withoutClass in the values",
            second.workload.key(),
            first.workload.key()
        ));
    }
    Some(position)
}

/// The class that the API server gives to each new Ingress without one. A cluster has done that already.
fn default_class(input: &Input) -> Option<&str> {
    let mut all = input.documents.iter().filter(|_| !input.is_complete);
    let default = all.find(|class| is_default_class(class));
    default.map(|class| class.name.as_str())
}

pub(super) fn is_default_class(class: &Document) -> bool {
    let annotations = &class.object["metadata"]["annotations"];
    Kind::IngressClass.is(&class.group, &class.kind)
        && annotations["ingressclass.kubernetes.io/is-default-class"] == "true"
}

/// For each class, the positions of the controllers that serve it.
fn claims<'a>(
    controllers: &'a [Controller<'a>],
    documents: &'a [Document],
) -> BTreeMap<&'a str, Vec<(Claim, usize)>> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for (position, controller) in controllers.iter().enumerate() {
        let annotation = controller.annotation_class();
        let mut own = BTreeMap::from([(annotation, Claim::Annotation)]);
        for class in documents.iter().filter(|class| controller.serves(class)) {
            let claim = if controller.has_made(class) {
                Claim::Own
            } else if class.name == annotation {
                Claim::Both
            } else {
                Claim::IngressClass
            };
            own.insert(&class.name, claim);
        }
        for (name, claim) in own {
            all.entry(name).or_default().push((claim, position));
        }
    }
    all
}

fn ingresses_by_class(input: &Input) -> BTreeMap<Option<&str>, Vec<&Document>> {
    let default = default_class(input);
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for ingress in input.documents.iter().filter(|own| is_ingress(own)) {
        let class = Ingress::class_of(&ingress.object).or(default);
        all.entry(class).or_default().push(ingress);
    }
    all
}

fn report_left_out(
    by_class: &BTreeMap<Option<&str>, Vec<&Document>>,
    classes: &[Class<'_>],
    decisions: &mut Decisions,
) {
    let adopted: BTreeSet<_> = classes
        .iter()
        .flat_map(|class| &class.ingresses)
        .map(|own| own.key())
        .collect();
    for (class, ingresses) in by_class {
        if let Some(first) = ingresses
            .first()
            .filter(|first| !adopted.contains(&first.key()))
        {
            let class = class.map_or("no class".into(), |name| format!("the class {name}"));
            decisions.ask(format!(
                "no ingress-nginx of the input serves the Ingresses with {class}, so they are left out; there are {}, such as {}",
 ingresses.len(),
 first.key()
            ));
        }
    }
}
