//! Code generated from the list of operations.

/// A visitor for operations of type `T`. See [`super::Operation::accept`].
pub trait Visitor<T, R> {
    fn visit(self, operation: &T) -> R;
}

/// A visitor for the operation type `T`. See [`super::Operation::visit_types`].
pub trait TypeVisitor<T> {
    /// `name` is the operation's name in YAML.
    fn visit(&mut self, name: &'static str);
}

macro_rules! operations {
    ($($name:literal => $module:ident::$operation:ident,)*) => {
        // Two operations may share a file.
        $(#[allow(unused_imports, unreachable_pub)] pub use $module::*;)*

        /// The operation of a step.
        #[derive(Clone, Debug, PartialEq, serde::Serialize)]
        #[serde(untagged)]
        #[non_exhaustive]
        pub enum Operation {
            $($operation($operation),)*
        }

        impl Operation {
            /// The names of all operations in YAML.
            pub const NAMES: &[&str] = &[$($name),*];

            /// Returns the name used in YAML.
            pub fn name(&self) -> &'static str {
                match self {
                    $(Operation::$operation(_) => $name,)*
                }
            }

            /// Calls `visitor` with the concrete operation. The visitor must support every
            /// operation type, so each new operation changes this signature.
            #[doc(hidden)]
            pub fn dispatch<V, R>(&self, visitor: V) -> R
            where
                $(V: Visitor<$operation, R>,)*
            {
                match self {
                    $(Operation::$operation(operation) => visitor.visit(operation),)*
                }
            }

            /// Calls `visitor` once for each type of operation.
            #[doc(hidden)]
            pub fn for_each_type<V>(visitor: &mut V)
            where
                $(V: TypeVisitor<$operation>,)*
            {
                $(TypeVisitor::<$operation>::visit(visitor, $name);)*
            }

            /// Reads the next value of `map` as the operation `name`: `None` if there is no such
            /// operation, `Some(None)` for null.
            pub(crate) fn read<'de, M: serde::de::MapAccess<'de>>(
                name: &str,
                map: &mut M,
            ) -> Result<Option<Option<Operation>>, M::Error> {
                Ok(match name {
                    $($name => Some(map.next_value::<Option<_>>()?.map(Operation::$operation)),)*
                    _ => None,
                })
            }
        }
    };
}

pub(super) use operations;
