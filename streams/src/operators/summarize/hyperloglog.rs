//! A HyperLogLog sketch, which estimates the number of distinct values.
//!
//! The registers are stored in pages, as member rows that exist once they are used. The estimate
//! needs only two running totals, so a record reads one page. The estimator is Ertl's, which needs
//! no bias tables.

use super::transaction::{Members, Transaction};
use crate::ProcessError;
use protocol::{DecodeError, Decoder, Encoder};
use xxhash_rust::xxh3::xxh3_64;

/// The standard error is `1.04 / sqrt(REGISTERS)`, or 0.8%.
const REGISTERS: usize = 1 << 14;
const PAGE_REGISTERS: usize = 64;
/// The highest value of a register, with which [`Totals::weight`] fits in 63 bits.
const MAX_RANK: u8 = 48;

#[derive(Default)]
struct Totals {
    /// The number of registers above zero.
    used: i64,
    /// The sum of `2^(MAX_RANK - register)` over them.
    weight: i64,
}

impl Totals {
    fn raise(&mut self, register: &mut u8, rank: u8) {
        let weight = |rank| if rank == 0 { 0 } else { 1_i64 << MAX_RANK.saturating_sub(rank) };
        if rank > *register {
            self.used += i64::from(*register == 0);
            self.weight += weight(rank) - weight(*register);
            *register = rank;
        }
    }

    fn estimate(&self) -> i64 {
        if self.used == 0 {
            return 0;
        }
        let registers = REGISTERS as f64;
        // Empty registers contribute x + x^2 + 2x^4 + 4x^8 + …, where x is their fraction.
        let mut power = 1.0 - self.used as f64 / registers;
        let mut series = power;
        let mut factor = 1.0;
        while power > f64::EPSILON {
            power *= power;
            series += power * factor;
            factor *= 2.0;
        }
        let sum = registers * series + self.weight as f64 / (1_i64 << MAX_RANK) as f64;
        (registers * registers / (2.0 * std::f64::consts::LN_2 * sum)).round() as i64
    }
}

/// Returns the register of a value, and the rank to which the value raises it.
fn locate(identity: &[u8]) -> (usize, u8) {
    let hash = xxh3_64(identity);
    (hash as usize % REGISTERS, (hash.leading_zeros() as u8 + 1).min(MAX_RANK))
}

pub(super) struct HyperLogLog {
    pages: Members,
    totals: Totals,
}

impl HyperLogLog {
    pub(super) fn new(pages: Members) -> HyperLogLog {
        HyperLogLog { pages, totals: Totals::default() }
    }

    pub(super) fn add(
        &mut self,
        rows: &mut Transaction<'_>,
        identity: &[u8],
    ) -> Result<(), ProcessError> {
        let (register, rank) = locate(identity);
        let mut ranks = [0; PAGE_REGISTERS];
        ranks[register % PAGE_REGISTERS] = rank;
        self.raise_page(rows, &[(register / PAGE_REGISTERS) as u8], &ranks)
    }

    pub(super) fn merge(
        &mut self,
        rows: &mut Transaction<'_>,
        other: &HyperLogLog,
    ) -> Result<(), ProcessError> {
        let mut scan = rows.scan(other.pages.range());
        while let Some(page) = rows.next(&mut scan)? {
            self.raise_page(rows, &Members::suffix(&page.key), &page.value)?;
        }
        Ok(())
    }

    fn raise_page(
        &mut self,
        rows: &mut Transaction<'_>,
        page: &[u8],
        ranks: &[u8],
    ) -> Result<(), ProcessError> {
        let key = self.pages.key(page);
        let stored = rows.get(&key)?;
        let old = stored.as_deref().unwrap_or(&[0; PAGE_REGISTERS]);
        let mut new = old.to_vec();
        new.iter_mut().zip(ranks).for_each(|(register, rank)| self.totals.raise(register, *rank));
        if new == old { Ok(()) } else { rows.put(key, Some(new.into())) }
    }

    pub(super) fn estimate(&self) -> i64 {
        self.totals.estimate()
    }

    pub(super) fn encode(&self, out: &mut Encoder) {
        out.u16(self.totals.used as u16);
        out.varlong(self.totals.weight);
    }

    pub(super) fn restore(&mut self, input: &mut Decoder) -> Result<(), DecodeError> {
        self.totals = Totals { used: input.u16()?.into(), weight: input.varlong()? };
        if self.totals.used > REGISTERS as i64 {
            return Err(DecodeError::Malformed { what: "number of registers" });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn estimate_is_within_three_standard_errors_at_every_size() {
        let mut registers = vec![0; REGISTERS];
        let mut totals = Totals::default();
        for count in 0..500_000_i64 {
            let error = (totals.estimate() - count).abs();
            assert!(error <= count / 40 + i64::from(count > 10), "{error} of {count}");
            let (register, rank) = locate(&count.to_be_bytes());
            totals.raise(&mut registers[register], rank);
        }
    }
}
