//! Lists what each public item guarantees to its users and what it requires of them.

use std::collections::{BTreeMap, BTreeSet};

use rustdoc_types::{
    Attribute, Enum, Generics, Id, Impl, Item, ItemEnum, StructKind, Trait, Type, VariantKind,
    Visibility,
};

use super::Features;
use super::index::{Definition, Index, Names, is_hidden};
use super::render::{Scope, UNNAMEABLE, explicit_parameters, join};

/// Traits that the compiler implements and that stable code cannot name.
const UNSTABLE_TRAITS: [&str; 4] =
    ["::Freeze", "::StructuralPartialEq", "::TrivialClone", "::UnsafeUnpin"];

#[derive(Debug, Default)]
pub(super) struct Contract {
    /// A later version may only add to these.
    guarantees: BTreeSet<String>,
    /// A later version may only remove from these.
    requirements: BTreeSet<String>,
}

impl Contract {
    fn guarantee(&mut self, text: impl Into<String>) {
        self.guarantees.insert(text.into());
    }

    fn require(&mut self, text: impl Into<String>) {
        self.requirements.insert(text.into());
    }

    fn add_bounds(&mut self, scope: &Scope<'_>, generics: &Generics) {
        for predicate in scope.predicates(generics) {
            // `?Sized` removes a requirement.
            if predicate.contains(": ?") {
                self.guarantee(format!("accepts `{predicate}`"));
            } else {
                self.require(format!("`{predicate}`"));
            }
        }
    }

    /// Adds the generic parameters of a type or a trait, and returns the scope of its body.
    fn add_generics<'a>(&mut self, scope: &Scope<'a>, generics: &Generics) -> Scope<'a> {
        let scope = scope.with_generics(generics);
        self.add_bounds(&scope, generics);
        let parameters: Vec<_> = explicit_parameters(generics).collect();
        let lifetimes = generics.params.len() - parameters.len();
        self.guarantee(format!("has {lifetimes} lifetime parameters"));
        self.guarantee(format!("accepts {} generic arguments", parameters.len()));
        for (position, parameter) in parameters.into_iter().enumerate() {
            if let Some(default) = scope.default_value(parameter) {
                self.guarantee(format!("accepts {position} generic arguments"));
                self.guarantee(format!("defaults `T{position}` to `{default}`"));
            }
        }
        scope
    }
}

/// Contracts by the name of their item.
#[derive(Debug, Default)]
pub(super) struct Contracts(BTreeMap<String, Contract>);

/// Returns one line for each way in which `new` breaks users of `old`.
pub(super) fn breaking_changes(old: &Contracts, new: &Contracts) -> Vec<String> {
    let mut changes = Vec::new();
    for (name, old) in &old.0 {
        let Some(new) = new.0.get(name) else {
            changes.push(format!("{name}: removed"));
            continue;
        };
        let gained = join(&new.guarantees - &old.guarantees, ", ");
        let hint = if gained.is_empty() { gained } else { format!("; it now {gained}") };
        for lost in old.guarantees.difference(&new.guarantees) {
            changes.push(format!("{name}: no longer {lost}{hint}"));
        }
        for added in new.requirements.difference(&old.requirements) {
            changes.push(format!("{name}: now requires {added}"));
        }
    }
    changes
}

/// Returns the contracts of the packages, of all public paths, and of the items in `names`.
pub(super) fn collect(index: &Index, names: &Names, features: &Features) -> Contracts {
    let mut contracts = Contracts::default();
    for (package, features) in features {
        contracts.entry(&format!("package {package}"));
        for (feature, enabled) in features {
            let contract = contracts.entry(&format!("feature {package}/{feature}"));
            for other in enabled.iter().filter(|other| features.contains_key(*other)) {
                contract.guarantee(format!("enables `{other}`"));
            }
        }
    }
    for ((path, kind), definition) in &index.public_paths {
        let contract = contracts.entry(&format!("{kind} {path}"));
        match (definition, names.get(definition)) {
            (Definition::Foreign(_, name), _) => contract.guarantee(format!("is `{name}`")),
            // Two paths of one type must not become two types.
            (_, Some(name)) if ["enum", "struct", "trait"].contains(&kind.as_str()) => {
                contract.guarantee(format!("is `{name}`"));
            }
            _ => {}
        }
        if let (Some((krate, item)), Some(name)) = (index.item(definition), names.get(definition)) {
            // Users cannot tell whether two paths lead to the same function.
            let has_members =
                matches!(item.inner, ItemEnum::Enum(_) | ItemEnum::Struct(_) | ItemEnum::Trait(_));
            contracts.add_item(
                &Scope::new(index, names, krate),
                if has_members { name } else { path },
                item,
            );
        }
    }
    // An implementation need not be in the crate of its type.
    for (position, krate) in index.crates.iter().enumerate() {
        for item in krate.index.values().filter(|item| !is_hidden(item)) {
            if let ItemEnum::Impl(implementation) = &item.inner {
                contracts.add_impl(&Scope::new(index, names, position), implementation);
            }
        }
    }
    contracts
}

impl Contracts {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    fn entry(&mut self, name: &str) -> &mut Contract {
        self.0.entry(name.to_owned()).or_default()
    }

    fn add_item(&mut self, scope: &Scope<'_>, name: &str, item: &Item) {
        let contract = self.entry(name);
        for attribute in &item.attrs {
            if let Attribute::Repr(repr) = attribute {
                contract.guarantee(format!("has the layout {repr:?}"));
            }
        }
        match &item.inner {
            ItemEnum::Function(function) => {
                let scope = scope.with_generics(&function.generics);
                let prefix = if function.header.is_async { "async " } else { "" };
                contract.guarantee(format!("is `{prefix}fn{}`", scope.signature(&function.sig)));
                let count = explicit_parameters(&function.generics).count();
                contract.guarantee(format!("accepts {count} generic arguments"));
                contract.add_bounds(&scope, &function.generics);
                if function.header.is_const {
                    contract.guarantee("is const");
                }
                if function.header.is_unsafe {
                    contract.require("`unsafe`");
                }
            }
            ItemEnum::StructField(ty) => {
                contract.guarantee(format!("has the type `{}`", scope.ty(ty)));
            }
            ItemEnum::Constant { type_, .. } | ItemEnum::AssocConst { type_, .. } => {
                contract.guarantee(constant_type(scope, type_));
            }
            ItemEnum::Static(value) => {
                contract.guarantee(constant_type(scope, &value.type_));
                contract.guarantee(if value.is_mutable { "is mutable" } else { "is immutable" });
            }
            ItemEnum::TypeAlias(alias) => {
                let scope = contract.add_generics(scope, &alias.generics);
                contract.guarantee(format!("is `{}`", scope.ty(&alias.type_)));
            }
            ItemEnum::AssocType { generics, bounds, .. } => {
                let scope = contract.add_generics(scope, generics);
                contract
                    .guarantee(format!("has the bounds `{}`", join(scope.bounds(bounds), " + ")));
            }
            ItemEnum::Struct(structure) => {
                let scope = contract.add_generics(scope, &structure.generics);
                self.add_fields(&scope, name, item, &structure.kind);
            }
            ItemEnum::Enum(enumeration) => {
                let scope = contract.add_generics(scope, &enumeration.generics);
                self.add_variants(&scope, name, item, enumeration);
            }
            ItemEnum::Trait(definition) => {
                let scope = contract.add_generics(scope, &definition.generics);
                self.add_trait(&scope, name, definition);
            }
            _ => {}
        }
    }

    fn add_fields(&mut self, scope: &Scope<'_>, name: &str, item: &Item, kind: &StructKind) {
        let (shape, ids, has_private_fields): (_, Vec<Id>, _) = match kind {
            StructKind::Unit => ("unit", Vec::new(), false),
            StructKind::Tuple(ids) => {
                ("tuple", ids.iter().flatten().copied().collect(), ids.contains(&None))
            }
            StructKind::Plain { fields, has_stripped_fields } => {
                ("struct", fields.clone(), *has_stripped_fields)
            }
        };
        let mut fields = scope.items(&ids);
        fields.retain(|field| !is_hidden(field));
        for field in &fields {
            self.add_item(scope, &format!("{name}.{}", item_name(field)), field);
        }
        if !has_private_fields && fields.len() == ids.len() && is_exhaustive(item) {
            let names = join(fields.into_iter().map(item_name).collect(), ", ");
            self.entry(name)
                .guarantee(format!("has a {shape} constructor with the fields [{names}]"));
        }
    }

    fn add_variants(&mut self, scope: &Scope<'_>, name: &str, item: &Item, enumeration: &Enum) {
        let variants = scope.items(&enumeration.variants);
        if is_exhaustive(item) {
            let names = join(variants.iter().copied().map(item_name).collect(), ", ");
            self.entry(name).guarantee(format!("has exactly the variants [{names}]"));
        }
        // Only then can users cast a variant to its discriminant.
        let is_castable = variants.iter().all(|item| {
            is_exhaustive(item)
                && matches!(&item.inner, ItemEnum::Variant(variant) if variant.kind == VariantKind::Plain)
        });
        let mut discriminant = -1_i128;
        for item in variants {
            let ItemEnum::Variant(variant) = &item.inner else { continue };
            let explicit = variant.discriminant.as_ref().and_then(|it| it.value.parse().ok());
            discriminant = explicit.unwrap_or(discriminant + 1);
            if is_hidden(item) {
                continue;
            }
            let name = format!("{name}::{}", item_name(item));
            let contract = self.entry(&name);
            if is_castable {
                contract.guarantee(format!("has the discriminant {discriminant}"));
            }
            let kind = match variant.kind.clone() {
                VariantKind::Plain => StructKind::Unit,
                VariantKind::Tuple(ids) => StructKind::Tuple(ids),
                VariantKind::Struct { fields, has_stripped_fields } => {
                    StructKind::Plain { fields, has_stripped_fields }
                }
            };
            self.add_fields(scope, &name, item, &kind);
        }
    }

    fn add_trait(&mut self, scope: &Scope<'_>, name: &str, definition: &Trait) {
        let items = scope.items(&definition.items);
        let supertraits = scope.bounds(&definition.bounds);
        let is_sealed = supertraits.iter().any(|bound| bound.contains(UNNAMEABLE))
            || items.iter().any(|item| is_required(item) && is_hidden(item));
        let contract = self.entry(name);
        if definition.is_dyn_compatible {
            contract.guarantee("is dyn compatible");
        }
        for supertrait in supertraits.iter().filter(|bound| !bound.contains(UNNAMEABLE)) {
            contract.guarantee(format!("implies `{supertrait}`"));
        }
        if !is_sealed {
            contract.guarantee("can be implemented");
            if definition.is_unsafe {
                contract.require("`unsafe`");
            }
            let required = items.iter().copied().filter(|item| is_required(item)).map(item_name);
            for requirement in required.chain(supertraits) {
                contract.require(format!("an implementation of `{requirement}`"));
            }
        }
        for item in items.into_iter().filter(|item| !is_hidden(item)) {
            let name = format!("{name}::{}", item_name(item));
            self.add_item(scope, &name, item);
            if !is_sealed {
                // Implementations rely on the bounds that callers must meet.
                let Contract { guarantees, requirements } = self.entry(&name);
                guarantees.extend(requirements.iter().map(|bound| format!("requires {bound}")));
            }
        }
    }

    fn add_impl(&mut self, scope: &Scope<'_>, implementation: &Impl) {
        // Rustdoc repeats each blanket implementation for every type that it applies to.
        if implementation.blanket_impl.is_some() || implementation.is_negative {
            return;
        }
        let scope = scope.with_generics(&implementation.generics).with_self(&implementation.for_);
        let self_type = scope.ty(&implementation.for_);
        if self_type.contains(UNNAMEABLE) {
            return;
        }
        let mut items = scope.items(&implementation.items);
        let Some(implemented) = &implementation.trait_ else {
            items.retain(|item| item.visibility == Visibility::Public && !is_hidden(item));
            for item in items {
                let name = format!("{self_type}::{}", item_name(item));
                self.add_item(&scope, &name, item);
                self.entry(&name).add_bounds(&scope, &implementation.generics);
            }
            return;
        };
        let implemented = scope.path(implemented);
        if implemented.contains(UNNAMEABLE)
            || UNSTABLE_TRAITS.iter().any(|name| implemented.ends_with(name))
        {
            return;
        }
        let contract = self.entry(&format!("impl {implemented} for {self_type}"));
        contract.add_bounds(&scope, &implementation.generics);
        for item in items {
            if let ItemEnum::AssocType { type_: Some(ty), .. } = &item.inner {
                contract.guarantee(format!("has `{} = {}`", item_name(item), scope.ty(ty)));
            }
        }
    }
}

/// In the type of a constant, `'static` is implied.
fn constant_type(scope: &Scope<'_>, ty: &Type) -> String {
    format!("has the type `{}`", scope.ty(ty).replace("&'static ", "&"))
}

fn item_name(item: &Item) -> String {
    item.name.clone().unwrap_or_default()
}

fn is_exhaustive(item: &Item) -> bool {
    !item.attrs.contains(&Attribute::NonExhaustive)
}

/// Returns whether an item of a trait has no default.
fn is_required(item: &Item) -> bool {
    match &item.inner {
        ItemEnum::Function(function) => !function.has_body,
        ItemEnum::AssocConst { value, .. } => value.is_none(),
        ItemEnum::AssocType { type_, .. } => type_.is_none(),
        _ => false,
    }
}
