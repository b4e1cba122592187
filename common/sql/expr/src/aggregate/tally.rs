//! Counts and totals by key, of which all additive state consists.

use std::{mem, slice};

use sql_types::numeric::MAX_SCALE;
use sql_types::{Datum, row};

use super::integer::Integer;

/// The limits of keys, which are those of the product of two numbers.
const MAX_DECIMAL_SCALE: i64 = 2 * MAX_SCALE as i64;
const MAX_BINARY_EXPONENT: i64 = 2200;

/// A class of terms that can be added as integers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    /// Multiples of `10^-scale`.
    Decimal {
        scale: i32,
    },
    /// Multiples of `2^exponent`.
    Binary {
        exponent: i32,
    },
    NegativeZero,
    Infinity,
    NegativeInfinity,
    NaN,
    /// Integers that have this bit set.
    Bit(u8),
    /// All integers whose bits are counted.
    AnyBits,
}

impl Key {
    /// The stored form is `parameter * TAGS + tag`.
    const TAGS: i64 = 8;

    fn to_stored(self) -> i64 {
        let (tag, parameter) = match self {
            Self::Decimal { scale } => (0, scale),
            Self::Binary { exponent } => (1, exponent),
            Self::NegativeZero => (2, 0),
            Self::Infinity => (3, 0),
            Self::NegativeInfinity => (4, 0),
            Self::NaN => (5, 0),
            Self::Bit(index) => (6, i32::from(index)),
            Self::AnyBits => (7, 0),
        };
        i64::from(parameter) * Self::TAGS + tag
    }

    fn from_stored(stored: i64) -> Option<Self> {
        Some(match (stored.rem_euclid(Self::TAGS), stored.div_euclid(Self::TAGS)) {
            (0, scale @ 0..=MAX_DECIMAL_SCALE) => Self::Decimal { scale: scale as i32 },
            (1, exponent) if exponent.abs() <= MAX_BINARY_EXPONENT => {
                Self::Binary { exponent: exponent as i32 }
            }
            (2, 0) => Self::NegativeZero,
            (3, 0) => Self::Infinity,
            (4, 0) => Self::NegativeInfinity,
            (5, 0) => Self::NaN,
            (6, index @ 0..64) => Self::Bit(index as u8),
            (7, 0) => Self::AnyBits,
            _ => return None,
        })
    }
}

/// The number of terms with one key, and the sum of their coefficients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Bucket {
    pub(super) key: Key,
    pub(super) count: i64,
    pub(super) total: Integer,
}

impl Bucket {
    /// Returns a bucket of one term.
    #[inline]
    pub(super) fn term(key: Key, coefficient: Integer) -> Self {
        Self { key, count: 1, total: coefficient }
    }

    #[inline]
    fn is_zero(&self) -> bool {
        self.count == 0 && self.total == Integer::ZERO
    }

    // Counts wrap, so that a retraction always undoes an insertion.
    #[inline]
    fn add(&mut self, other: &Self, weight: i64) {
        self.count = self.count.wrapping_add(other.count.wrapping_mul(weight));
        self.total = self.total.plus(&other.total.times(&weight.into()));
    }
}

/// Buckets in the order of their keys. None is zero, so the content depends only on the net terms.
#[derive(Clone, Debug)]
pub struct Tally(Buckets);

#[derive(Clone, Debug)]
enum Buckets {
    /// Most sums have one key, and do not allocate.
    One(Bucket),
    Many(Vec<Bucket>),
}

impl Default for Tally {
    fn default() -> Self {
        Self(Buckets::Many(Vec::new()))
    }
}

impl PartialEq for Tally {
    fn eq(&self, other: &Self) -> bool {
        self.buckets() == other.buckets()
    }
}

impl Tally {
    #[inline]
    pub(super) fn buckets(&self) -> &[Bucket] {
        match &self.0 {
            Buckets::One(bucket) => slice::from_ref(bucket),
            Buckets::Many(buckets) => buckets,
        }
    }

    /// Returns the number of all terms.
    pub(super) fn count(&self) -> i64 {
        self.buckets().iter().fold(0, |count, bucket| count.wrapping_add(bucket.count))
    }

    pub(super) fn count_of(&self, key: Key) -> i64 {
        self.buckets().iter().find(|bucket| bucket.key == key).map_or(0, |bucket| bucket.count)
    }

    /// Adds the terms of `terms`, each `weight` times.
    #[inline]
    pub(super) fn add(&mut self, terms: &Bucket, weight: i64) {
        match &mut self.0 {
            Buckets::One(bucket) if bucket.key == terms.key => {
                bucket.add(terms, weight);
                if bucket.is_zero() {
                    *self = Self::default();
                }
            }
            _ => self.add_to_many(terms, weight),
        }
    }

    fn add_to_many(&mut self, terms: &Bucket, weight: i64) {
        let mut weighted = Bucket { key: terms.key, count: 0, total: Integer::ZERO };
        weighted.add(terms, weight);
        if weighted.is_zero() {
            return;
        }
        let mut buckets = match mem::take(self).0 {
            Buckets::One(bucket) => vec![bucket],
            Buckets::Many(buckets) => buckets,
        };
        if buckets.is_empty() {
            self.0 = Buckets::One(weighted);
            return;
        }
        match buckets.binary_search_by_key(&terms.key, |bucket| bucket.key) {
            Ok(index) => {
                buckets[index].add(&weighted, 1);
                if buckets[index].is_zero() {
                    buckets.remove(index);
                }
            }
            Err(index) => buckets.insert(index, weighted),
        }
        self.0 = Buckets::Many(buckets);
    }

    pub(super) fn heap_size(&self) -> usize {
        let capacity = match &self.0 {
            Buckets::One(_) => 0,
            Buckets::Many(buckets) => buckets.capacity(),
        };
        let totals: usize = self.buckets().iter().map(|bucket| bucket.total.heap_size()).sum();
        capacity * size_of::<Bucket>() + totals
    }

    /// Appends the number of buckets, and the key, the count and the total of each.
    pub(super) fn encode(&self, bytes: &mut Vec<u8>) {
        row::encode(&Datum::Int8(self.buckets().len() as i64), bytes);
        for Bucket { key, count, total } in self.buckets() {
            row::encode(&Datum::Int8(key.to_stored()), bytes);
            row::encode(&Datum::Int8(*count), bytes);
            row::encode(&total.to_stored(), bytes);
        }
    }

    pub(super) fn decode(bytes: &mut &[u8]) -> Option<Self> {
        let mut tally = Self::default();
        for _ in 0..decode_int8(bytes)? {
            let key = Key::from_stored(decode_int8(bytes)?)?;
            let count = decode_int8(bytes)?;
            let total = Integer::from_stored(&row::decode(bytes).ok()?)?;
            tally.add(&Bucket { key, count, total }, 1);
        }
        Some(tally)
    }
}

pub(super) fn decode_int8(bytes: &mut &[u8]) -> Option<i64> {
    row::decode(bytes).ok()?.as_int8().ok()
}
