//! Writes types so that different spellings of one type give the same text.
//!
//! Paths and the workspace's aliases are resolved, type parameters are numbered, and lifetimes other
//! than `'static` are left out.

use std::collections::{BTreeSet, HashMap};

use rustdoc_types::{
    AssocItemConstraintKind, FunctionSignature, GenericArg, GenericArgs, GenericBound,
    GenericParamDef, GenericParamDefKind, Generics, Id, Item, ItemEnum, Path, Term,
    TraitBoundModifier, Type, TypeAlias, WherePredicate,
};

use super::index::{Definition, Index, Names};

/// Stands for an item that users of the previous release cannot name.
pub(super) const UNNAMEABLE: &str = "{unnameable}";
const STATIC: &str = "'static";

/// The context in which a type is written: its crate and the generic parameters around it.
#[derive(Debug, Clone)]
pub(super) struct Scope<'a> {
    index: &'a Index,
    names: &'a Names,
    krate: usize,
    parameters: HashMap<String, String>,
}

impl<'a> Scope<'a> {
    pub(super) fn new(index: &'a Index, names: &'a Names, krate: usize) -> Self {
        Self { index, names, krate, parameters: HashMap::new() }
    }

    pub(super) fn with_generics(&self, generics: &Generics) -> Self {
        let mut scope = self.clone();
        for parameter in explicit_parameters(generics) {
            let number = scope.parameters.len();
            scope.parameters.insert(parameter.name.clone(), format!("T{number}"));
        }
        scope
    }

    pub(super) fn with_self(mut self, self_type: &Type) -> Self {
        self.parameters.insert("Self".to_owned(), self.ty(self_type));
        self
    }

    /// Returns the items of this crate that have these IDs.
    pub(super) fn items(&self, ids: &[Id]) -> Vec<&'a Item> {
        ids.iter().filter_map(|id| self.index.crates[self.krate].index.get(id)).collect()
    }

    pub(super) fn ty(&self, ty: &Type) -> String {
        match ty {
            Type::ResolvedPath(path) => self.path(path),
            Type::Generic(name) => self.parameter(name),
            Type::Primitive(name) => name.clone(),
            Type::Infer => "_".to_owned(),
            Type::Tuple(types) => format!("({})", self.list(types)),
            Type::Slice(element) => format!("[{}]", self.ty(element)),
            Type::Array { type_, len } => format!("[{}; {}]", self.ty(type_), self.parameter(len)),
            Type::Pat { type_, .. } => self.ty(type_),
            Type::FunctionPointer(pointer) => format!("fn{}", self.signature(&pointer.sig)),
            Type::ImplTrait(bounds) => format!("impl {}", join(self.bounds(bounds), " + ")),
            Type::DynTrait(object) => {
                let traits = object.traits.iter().map(|bound| self.path(&bound.trait_));
                format!("dyn {}", join(traits.collect(), " + "))
            }
            Type::RawPointer { is_mutable, type_ } => {
                format!("*{} {}", if *is_mutable { "mut" } else { "const" }, self.ty(type_))
            }
            Type::BorrowedRef { lifetime, is_mutable, type_ } => {
                let lifetime = if lifetime.as_deref() == Some(STATIC) { "'static " } else { "" };
                format!("&{lifetime}{}{}", if *is_mutable { "mut " } else { "" }, self.ty(type_))
            }
            // The trait is left out, because `T::Item` need not name it.
            Type::QualifiedPath { name, args, self_type, .. } => {
                format!("{}::{name}{}", self.ty(self_type), self.arguments(args.as_deref()))
            }
        }
    }

    pub(super) fn path(&self, path: &Path) -> String {
        let definition = self.index.resolve(self.krate, path.id);
        let name = match &definition {
            Some(Definition::Foreign(_, name)) => name,
            Some(local) => {
                if let Some((krate, item)) = self.index.item(local)
                    && let ItemEnum::TypeAlias(alias) = &item.inner
                {
                    return self.expand(krate, alias, path.args.as_deref());
                }
                self.names.get(local).map_or(UNNAMEABLE, String::as_str)
            }
            None => UNNAMEABLE,
        };
        format!("{name}{}", self.arguments(path.args.as_deref()))
    }

    pub(super) fn signature(&self, signature: &FunctionSignature) -> String {
        self.call(signature.inputs.iter().map(|(_, ty)| ty), signature.output.as_ref())
    }

    pub(super) fn bounds(&self, bounds: &[GenericBound]) -> BTreeSet<String> {
        let render = |bound: &GenericBound| match bound {
            GenericBound::TraitBound { trait_, modifier, .. } => {
                let prefix = if *modifier == TraitBoundModifier::Maybe { "?" } else { "" };
                Some(format!("{prefix}{}", self.path(trait_)))
            }
            GenericBound::Outlives(lifetime) => (lifetime == STATIC).then(|| lifetime.clone()),
            GenericBound::Use(_) => None,
        };
        bounds.iter().filter_map(render).collect()
    }

    /// Returns each bound as `Type: Trait`, whether it is written inline or in a `where` clause.
    pub(super) fn predicates(&self, generics: &Generics) -> Vec<String> {
        let inline = explicit_parameters(generics).filter_map(|parameter| match &parameter.kind {
            GenericParamDefKind::Type { bounds, .. } => {
                Some((self.parameter(&parameter.name), bounds))
            }
            _ => None,
        });
        let clauses = generics.where_predicates.iter().filter_map(|predicate| match predicate {
            WherePredicate::BoundPredicate { type_, bounds, .. } => Some((self.ty(type_), bounds)),
            _ => None,
        });
        let split = |(ty, bounds): (String, &Vec<GenericBound>)| {
            self.bounds(bounds).into_iter().map(move |bound| format!("{ty}: {bound}"))
        };
        inline.chain(clauses).flat_map(split).collect()
    }

    fn expand(&self, krate: usize, alias: &TypeAlias, arguments: Option<&GenericArgs>) -> String {
        let arguments = match arguments {
            Some(GenericArgs::AngleBracketed { args, .. }) => args.as_slice(),
            _ => &[],
        };
        let mut values = arguments
            .iter()
            .filter(|argument| !matches!(argument, GenericArg::Lifetime(_)))
            .filter_map(|argument| self.argument(argument));
        let mut scope = Self::new(self.index, self.names, krate);
        for parameter in explicit_parameters(&alias.generics) {
            let value = values.next().or_else(|| scope.default_value(parameter));
            scope.parameters.insert(parameter.name.clone(), value.unwrap_or_default());
        }
        scope.ty(&alias.type_)
    }

    pub(super) fn default_value(&self, parameter: &GenericParamDef) -> Option<String> {
        match &parameter.kind {
            GenericParamDefKind::Type { default, .. } => default.as_ref().map(|ty| self.ty(ty)),
            GenericParamDefKind::Const { default, .. } => default.clone(),
            GenericParamDefKind::Lifetime { .. } => None,
        }
    }

    fn arguments(&self, arguments: Option<&GenericArgs>) -> String {
        match arguments {
            Some(GenericArgs::AngleBracketed { args, constraints }) => {
                let constraints = constraints.iter().map(|constraint| {
                    let value = match &constraint.binding {
                        AssocItemConstraintKind::Equality(Term::Type(ty)) => self.ty(ty),
                        AssocItemConstraintKind::Equality(Term::Constant(value)) => {
                            value.expr.clone()
                        }
                        AssocItemConstraintKind::Constraint(bounds) => {
                            format!("impl {}", join(self.bounds(bounds), " + "))
                        }
                    };
                    format!("{} = {value}", constraint.name)
                });
                let values = args.iter().filter_map(|argument| self.argument(argument));
                let all: Vec<_> = values.chain(BTreeSet::from_iter(constraints)).collect();
                if all.is_empty() { String::new() } else { format!("<{}>", all.join(", ")) }
            }
            Some(GenericArgs::Parenthesized { inputs, output }) => {
                self.call(inputs, output.as_ref())
            }
            Some(GenericArgs::ReturnTypeNotation) | None => String::new(),
        }
    }

    fn argument(&self, argument: &GenericArg) -> Option<String> {
        match argument {
            GenericArg::Lifetime(lifetime) => (lifetime == STATIC).then(|| lifetime.clone()),
            GenericArg::Type(ty) => Some(self.ty(ty)),
            GenericArg::Const(constant) => {
                Some(self.parameter(constant.value.as_ref().unwrap_or(&constant.expr)))
            }
            GenericArg::Infer => Some("_".to_owned()),
        }
    }

    fn call<'t>(
        &self,
        inputs: impl IntoIterator<Item = &'t Type>,
        output: Option<&Type>,
    ) -> String {
        let output = output.map_or_else(|| "()".to_owned(), |ty| self.ty(ty));
        format!("({}) -> {output}", self.list(inputs))
    }

    fn list<'t>(&self, types: impl IntoIterator<Item = &'t Type>) -> String {
        types.into_iter().map(|ty| self.ty(ty)).collect::<Vec<_>>().join(", ")
    }

    fn parameter(&self, name: &str) -> String {
        self.parameters.get(name).map_or(name, String::as_str).to_owned()
    }
}

/// Returns the parameters other than lifetimes and those that stand for an `impl Trait`.
pub(super) fn explicit_parameters(generics: &Generics) -> impl Iterator<Item = &GenericParamDef> {
    generics.params.iter().filter(|parameter| {
        !matches!(
            parameter.kind,
            GenericParamDefKind::Lifetime { .. }
                | GenericParamDefKind::Type { is_synthetic: true, .. }
        )
    })
}

pub(super) fn join(parts: BTreeSet<String>, separator: &str) -> String {
    Vec::from_iter(parts).join(separator)
}
