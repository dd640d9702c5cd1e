//! When keys are looked up. Everything is counted in ticks.
//!
//! Rows that are run without a look at their keys are a *sample*. Each sample earns some credit, which looking up spends and
//! records earn back. A step may also be slower for the small stretches that it is then given. So once these have taken long, another
//! sample tells what their rows would have cost.

use crate::exec::batch::BATCH_ROWS_MAX;

/// About what it takes to look a key up, to use a recorded row, to push a stretch on, and to begin a record.
const KEY_TICKS: i64 = 32;
const ROW_TICKS: i64 = 3;
const STRETCH_TICKS: i64 = 512;
const RECORD_TICKS: i64 = 1024;

/// A sample earns this part of its work. Looking up begins with so much credit.
const EARNED_PART: i64 = 32;
const CREDIT_MIN: i64 = 4096;

/// Each sample is longer than the last, up to a batch, unless stretches have taken this part of the work at most.
const SMALL_PART: u64 = 8;
const GROWTH: u64 = 4;

/// Some rows and their work.
#[derive(Clone, Copy, Default)]
struct Cost {
    rows: usize,
    ticks: u64,
}

/// Decides for one site which rows are looked up.
pub(super) struct Budget {
    credit: i64,
    is_sampling: bool,
    /// The sample so far, and how many rows it is to have.
    sample: Cost,
    sample_rows: usize,
    /// The rows since the last sample with what their runs and records took, and how much these may take.
    stretches: Cost,
    allowed: u64,
}

impl Budget {
    /// A budget whose first sample has so many rows.
    pub(super) fn new(sample_rows: usize) -> Self {
        Self {
            credit: 0,
            is_sampling: true,
            sample: Cost::default(),
            sample_rows,
            stretches: Cost::default(),
            allowed: 0,
        }
    }

    /// A budget for tests, with which all rows are looked up.
    pub(super) fn unlimited() -> Self {
        Self {
            credit: i64::from(i32::MAX),
            is_sampling: false,
            allowed: u32::MAX.into(),
            ..Self::new(1)
        }
    }
}

/// Whether a record of so many rows is quicker to use than to make.
pub(super) const fn spares_work(rows: usize, ticks: u64) -> bool {
    rows as i64 * ROW_TICKS <= ticks.cast_signed() + KEY_TICKS
}

impl Budget {
    /// Whether the next row is looked up.
    pub(super) const fn looks_up(&self) -> bool {
        !self.is_sampling && self.credit > 0 && self.stretches.ticks <= self.allowed
    }

    /// How many of so many rows go into the sample.
    pub(super) const fn part(&self, rows: usize) -> usize {
        let wanted = self.sample_rows - self.sample.rows;
        match self.sample_rows < BATCH_ROWS_MAX && rows > 2 * wanted {
            true => wanted,
            false => rows,
        }
    }

    /// Adds rows to the sample.
    pub(super) fn measure(&mut self, rows: usize, ticks: u64) {
        self.sample.rows += rows;
        self.sample.ticks += ticks;
        self.is_sampling = true;
        if self.sample.rows >= self.sample_rows {
            self.end_sample();
        }
    }

    fn end_sample(&mut self) {
        let [sample, stretches] = [&mut self.sample, &mut self.stretches].map(std::mem::take);
        let expected = sample.ticks.saturating_mul(stretches.rows as u64) / sample.rows as u64;
        if stretches.ticks / 2 > expected {
            self.credit = self.credit.min(0);
            self.earn(-stretches.ticks.cast_signed() / 2);
        }
        if stretches.ticks < expected / SMALL_PART {
            self.allowed = self.allowed.saturating_mul(GROWTH);
        } else {
            self.allowed = 2 * sample.ticks;
            self.sample_rows = BATCH_ROWS_MAX.min(self.sample_rows * GROWTH as usize);
        }
        self.earn(sample.ticks.cast_signed() / EARNED_PART);
        self.is_sampling = self.credit < CREDIT_MIN;
    }

    const fn earn(&mut self, ticks: i64) {
        self.credit = self.credit.saturating_add(ticks);
    }

    /// How long a record may take.
    pub(super) const fn ticks_allowed(&self) -> u64 {
        self.allowed
    }

    /// Notes that a row was looked up.
    pub(super) const fn look_up(&mut self) {
        self.stretches.rows += 1;
        self.earn(-KEY_TICKS);
    }

    /// The same where it had a record of so many ticks and rows.
    pub(super) const fn spare(&mut self, ticks: u64, rows: usize) {
        self.look_up();
        self.earn(ticks.cast_signed() - rows as i64 * ROW_TICKS);
    }

    /// Notes the work for a stretch without records.
    pub(super) const fn run(&mut self, ticks: u64) {
        self.stretches.ticks += ticks;
    }

    /// Notes the work for a record.
    pub(super) const fn record(&mut self, ticks: u64) {
        self.run(ticks);
        self.earn(-ticks.cast_signed() - RECORD_TICKS);
    }

    pub(super) const fn end_stretch(&mut self) {
        self.earn(-STRETCH_TICKS);
    }

    /// Has nothing looked up any more.
    pub(super) const fn give_up(&mut self) {
        self.credit = i64::MIN;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many of a million rows are looked up. They take so much in a sample; `stretch` notes one that is looked up.
    fn looked_up(row_ticks: u64, stretch: impl Fn(&mut Budget)) -> usize {
        let (mut budget, mut rows, mut count) = (Budget::new(8), 0, 0);
        while rows < 1_000_000 {
            if budget.looks_up() {
                stretch(&mut budget);
                (rows, count) = (rows + 1, count + 1);
            } else {
                let part = budget.part(BATCH_ROWS_MAX);
                budget.measure(part, part as u64 * row_ticks);
                rows += part;
            }
        }
        count
    }

    #[test]
    fn keys_that_never_repeat_take_a_small_part_of_the_work() {
        let count = looked_up(64, Budget::look_up);
        assert!((1_000..64_000).contains(&count), "{count}");
    }

    #[test]
    fn records_that_spare_work_are_used_for_nearly_all_rows() {
        let count = looked_up(500, |budget| budget.spare(500, 1));
        assert!(count > 999_000, "{count}");
    }

    #[test]
    fn stretches_that_are_slower_than_samples_are_rare_whatever_their_records_took() {
        let count = looked_up(100, |budget| {
            budget.spare(100_000, 1);
            budget.run(10_000);
        });
        assert!((1..1_000).contains(&count), "{count}");
    }

    #[test]
    fn nothing_is_looked_up_once_it_is_given_up() {
        assert_eq!(looked_up(1 << 20, Budget::give_up), 1);
    }
}
