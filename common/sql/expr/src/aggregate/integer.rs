//! Integers of any size, which allocate only beyond 128 bits.

use std::borrow::Cow;

use num_bigint::BigInt;
use sql_types::Datum;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Integer {
    Small(i128),
    /// The value does not fit an `i128`.
    Big(Box<BigInt>),
}

impl Integer {
    pub(super) const ZERO: Self = Self::Small(0);

    pub(super) fn from_big(value: BigInt) -> Self {
        match i128::try_from(&value) {
            Ok(small) => Self::Small(small),
            Err(_) => Self::Big(Box::new(value)),
        }
    }

    #[inline]
    pub(super) fn to_i128(&self) -> Option<i128> {
        match self {
            Self::Small(value) => Some(*value),
            Self::Big(_) => None,
        }
    }

    pub(super) fn to_big(&self) -> Cow<'_, BigInt> {
        match self {
            Self::Small(value) => Cow::Owned(BigInt::from(*value)),
            Self::Big(value) => Cow::Borrowed(value.as_ref()),
        }
    }

    #[inline]
    pub(super) fn plus(&self, other: &Self) -> Self {
        if let (Self::Small(left), Self::Small(right)) = (self, other)
            && let Some(sum) = left.checked_add(*right)
        {
            return Self::Small(sum);
        }
        Self::from_big(&*self.to_big() + &*other.to_big())
    }

    #[inline]
    pub(super) fn times(&self, other: &Self) -> Self {
        if let (Self::Small(left), Self::Small(right)) = (self, other)
            && let Some(product) = left.checked_mul(*right)
        {
            return Self::Small(product);
        }
        Self::from_big(&*self.to_big() * &*other.to_big())
    }

    pub(super) fn heap_size(&self) -> usize {
        match self {
            Self::Small(_) => 0,
            Self::Big(value) => size_of::<BigInt>() + value.bits() as usize / 8,
        }
    }

    /// Returns the stored form: a `bigint`, or else little-endian bytes in two's complement.
    pub(super) fn to_stored(&self) -> Datum {
        match self.to_i128().and_then(|value| i64::try_from(value).ok()) {
            Some(value) => Datum::Int8(value),
            None => self.to_big().to_signed_bytes_le().into(),
        }
    }

    pub(super) fn from_stored(value: &Datum) -> Option<Self> {
        match value {
            Datum::Int8(value) => Some(Self::from(*value)),
            Datum::Bytea(bytes) => Some(Self::from_big(BigInt::from_signed_bytes_le(bytes))),
            _ => None,
        }
    }
}

impl From<i64> for Integer {
    #[inline]
    fn from(value: i64) -> Self {
        Self::Small(value.into())
    }
}
