//! Column pages: one property of a block of elements, in [stages](crate::page_cache::arrays::stages) of [arrays](crate::page_cache::arrays::values).

mod ever;
mod locals;
mod stage;
mod total;

use std::borrow::Cow;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;

use self::locals::Locals;
pub(crate) use self::locals::Scattered;
use self::total::Total;
use crate::page_cache::arrays::ids::Life;
use crate::page_cache::arrays::mask::Mask;
use crate::page_cache::arrays::stages::{StageAt, Stages, changes};
use crate::page_cache::arrays::strings::SharedStrings;
use crate::page_cache::arrays::values::{Entries, Values};
use crate::page_cache::delta::{Delta, Touched};
use crate::page_cache::directory::{Absorb, Page};
use crate::store::blocks::BLOCK_IDS;
use crate::value::Value;
use crate::value::column::{Column, IntegerSum};
use crate::value::condition::Condition;

/// To find the change of one element takes as long as to pass so many in their order.
const SCATTERED_COST: usize = 8;

/// Elements that follow one another are copied together, if they are so many on average.
pub(crate) const RANGE_IDS_MIN: usize = 24;

/// One property of the elements of a block.
#[derive(Default)]
#[repr(C)]
pub(crate) struct ColumnPage {
    stages: Stages<Entries>,
    delta: Arc<Delta<Value>>,
    /// Known once the page is added up.
    total: OnceLock<Option<Box<Mutex<Total>>>>,
}

impl Page for ColumnPage {
    type Change = Value;

    fn delta(&self) -> &Arc<Delta<Value>> {
        &self.delta
    }

    fn bytes(&self) -> usize {
        let total = self.total.get().and_then(Option::as_deref);
        self.stages.bytes(Entries::bytes) + total.map_or(0, size_of_val)
    }

    fn heap_of(change: &Value) -> usize {
        change.heap_bytes()
    }

    fn rows(&self) -> usize {
        self.stages.width()
    }

    fn share(&mut self, strings: &mut SharedStrings) {
        for entries in self.stages.entries_mut() {
            strings.adopt(&mut entries.values);
        }
    }

    fn split(&self, arrays: &mut Vec<u8>) -> Option<Self> {
        self.stages.at(0)?.entries.values.write(arrays)?;
        self.joined(&[])
    }

    fn joined(&self, arrays: &[u8]) -> Option<Self> {
        Some(Self {
            stages: self.stages.with_entries(|it| Some(it.with_array(arrays)))?,
            delta: Arc::clone(&self.delta),
            total: OnceLock::new(),
        })
    }
}

impl Absorb for ColumnPage {
    fn absorb(&self, version: u64, delta: Arc<Delta<Self::Change>>) -> Option<Self> {
        let (page, _) = self.at(version);
        if let [Some(old), Some(new)] = [self, &page].map(|page| page.stages.at(version)) {
            new.entries.sketch_like(old.entries);
        }
        Some(Self { delta, ..page })
    }
}

impl ColumnPage {
    /// A page of one moment, of the values of the elements by their number.
    pub fn new(mut values: Vec<Value>, delta: Arc<Delta<Value>>) -> Self {
        while values.last().is_some_and(Value::is_null) {
            values.pop();
        }
        let stages = Stages::constant(values.len(), Entries::new(&values));
        Self {
            stages,
            delta,
            total: OnceLock::new(),
        }
    }

    /// The page of a stretch of versions, from when elements had which value.
    pub(crate) fn of_interval(entries: Vec<((u16, Value), Life)>, stretch: &Range<u64>) -> Self {
        // A change of another property does not end a value.
        let changes = changes(entries, stretch, same);
        Self {
            stages: Stages::new(changes, Entries::new),
            ..Self::default()
        }
    }

    /// What the delta says of an element, if anything.
    #[inline]
    fn changed(&self, local: u64, version: u64) -> Option<&Value> {
        match self.delta.touches(local) {
            true => {
                self.delta.note_passed(SCATTERED_COST);
                self.delta.changes(local, version).next()
            }
            false => None,
        }
    }

    /// The value of an element; null if it has none.
    pub fn value(&self, local: u64, version: u64) -> Value {
        match self.changed(local, version) {
            Some(value) => value.clone(),
            None => self.unchanged_value(local, version),
        }
    }

    /// The same without a look at the delta.
    #[inline]
    pub fn unchanged_value(&self, local: u64, version: u64) -> Value {
        let stage = self.stages.at(version);
        stage.map_or(Value::Null, |stage| stage.value(local))
    }

    /// Prefetches the value of an element.
    #[inline]
    pub fn prefetch(&self, local: u64, version: u64) {
        if let Some((entries, _)) = self.stages.constant_at(version) {
            entries.values.prefetch(local as usize);
        }
    }

    /// The elements that meet a condition.
    pub fn meeting(&self, condition: &Condition, version: u64) -> Mask {
        self.delta.prefetch();
        let mut mask = match self.stages.at(version) {
            Some(stage) => stage.mask(&stage.entries.meeting(condition)),
            None => Mask::default(),
        };
        for (local, value) in self.delta.all(version) {
            mask.set(local as usize, condition.holds(value));
        }
        mask
    }

    /// Keeps those of some elements that meet a condition. Not all strings are gone through for a few of them.
    #[inline]
    pub fn keep_meeting(&self, elements: &mut Mask, condition: &Condition, version: u64) {
        match self
            .stages
            .at(version)
            .map(|stage| stage.entries.values.kept())
        {
            Some(kept @ [_, ..]) if kept.len() > 2 * elements.count() => {
                *elements = self.passing(elements, version, |value| condition.holds(value))
            }
            _ => *elements &= &self.meeting(condition, version),
        }
    }

    /// Those among some elements that have a string which passes a test.
    pub fn with_text(&self, among: &Mask, version: u64, test: impl Fn(&str) -> bool) -> Mask {
        self.passing(
            among,
            version,
            |value| matches!(value, Value::String(text) if test(text)),
        )
    }

    /// Those among some elements whose value passes a test, which is asked once of each that is [kept](Values::kept) or in the delta.
    fn passing(&self, among: &Mask, version: u64, passes: impl Fn(&Value) -> bool + Copy) -> Mask {
        let stage = self.stages.at(version);
        let array = stage
            .as_ref()
            .map_or(&Values::None, |it| &it.entries.values);
        let kept = array.kept();
        let (mut known, mut found) = (vec![None; kept.len()], Mask::default());
        let mut of_base = |local| {
            let place = array.place(stage.as_ref()?.known(local)?)?;
            Some(*known[place].get_or_insert_with(|| passes(&kept[place])))
        };
        among.all(|local| {
            let changed = self.changed(local as u64, version).map(passes);
            found.set(
                local,
                changed.or_else(|| of_base(local as u64)) == Some(true),
            );
            true
        });
        found
    }

    /// The sum of the values of some elements; `None` if the page has others than integers.
    pub fn sum(&self, elements: Mask, version: u64) -> Option<IntegerSum> {
        self.sum_by_total(&elements, version)
            .or_else(|| self.add_up(elements, version))
    }

    /// The same by a pass over the base and all changes.
    fn add_up(&self, mut elements: Mask, version: u64) -> Option<IntegerSum> {
        let stage = self.stages.at(version)?;
        let mut is_open = |local: usize| {
            let is_open = elements.contains(local);
            elements.set(local, false);
            is_open
        };
        let mut changed = IntegerSum::default();
        let mut are_integers = true;
        let mut add = |value: &Value| match value {
            Value::Int(value) => changed = changed + (*value).into(),
            other => are_integers &= other.is_null(),
        };
        // The newest change of an element counts.
        for (local, value) in self.delta.newest_first(version) {
            if is_open(local as usize) {
                add(value);
            }
        }
        stage.each_change(0..usize::MAX, |local, _| {
            if is_open(local) {
                add(&stage.value(local as u64));
            }
        });
        elements.set_all(stage.width..BLOCK_IDS as usize, false);
        elements.remove(stage.entries.nulls.as_deref().unwrap_or_default());
        let total = IntegerSum {
            count: changed.count + elements.count() as u64,
            sum: changed.sum
                + match &stage.entries.values {
                    Values::Int8(values) => elements.sum(values),
                    Values::Int16(values) => elements.sum(values),
                    Values::Int32(values) => elements.sum(values),
                    Values::Int64(values) => elements.sum(values),
                    _ => return None,
                },
        };
        are_integers.then_some(total)
    }

    /// The values of some elements.
    pub fn column(&self, elements: &Mask, version: u64) -> Column {
        let (rows, mut column) = (elements.count(), Column::default());
        match elements.runs(1 + rows / RANGE_IDS_MIN) {
            Some(runs) => self.gather(&runs[..], version, rows, &mut column),
            None => self.gather(elements, version, rows, &mut column),
        }
        column
    }

    /// Appends the values of some elements of the block to a column, which will have about `rows`
    /// rows in the end. Elements that follow one another are given as ranges.
    pub fn gather<L: Locals>(&self, locals: L, version: u64, rows: usize, out: &mut Column) {
        let first = out.len();
        let stage = self.stages.at(version);
        if !stage.is_some_and(|stage| stage.gather(locals.clone(), rows, out)) {
            return locals.for_each(|local| out.push(self.value(local, version)));
        }
        if self.delta.is_empty() {
            return;
        }
        let mut changes = Vec::new();
        match locals.ranges() {
            Some([range]) if range.len() > 4 * self.delta.len() as usize => {
                let all = self
                    .delta
                    .all(version)
                    .map(|(local, value)| (local as usize, value));
                let within = all.filter(|(local, _)| range.contains(local));
                changes.extend(within.map(|(local, value)| (first + local - range.start, value)));
            }
            _ => {
                let (mut row, touched) = (first, self.delta.touched());
                locals.for_each(|local| {
                    if touched.has(local)
                        && let Some(value) = self.changed(local, version)
                    {
                        changes.push((row, value));
                    }
                    row += 1;
                });
            }
        }
        out.set_all(
            changes
                .into_iter()
                .map(|(row, value)| (row, Cow::Borrowed(value))),
        );
    }

    /// The array that has most values at a version; none if no element has anything yet.
    pub(crate) fn base(&self, version: u64) -> Option<Base<'_>> {
        Some(Base {
            stage: self.stages.at(version)?,
            delta: Some(&*self.delta).filter(|delta| !delta.is_empty()),
        })
    }

    /// As [`Base::array_of`], of a page of the present.
    #[inline(always)]
    pub(crate) fn array_of(
        &self,
        local: usize,
        version: u64,
        has_changes: bool,
    ) -> Option<&Values> {
        let (entries, width) = self.stages.constant_at(version)?;
        (!has_changes || !self.delta.touches(local as u64)).then(|| entries.array_of(local, width))
    }

    /// The page of one moment, and the versions around it in which the base does not change.
    pub fn at(&self, version: u64) -> (Self, Range<u64>) {
        let values = (0..BLOCK_IDS).map(|local| self.value(local, version));
        let page = Self::new(values.collect(), Arc::default());
        (page, self.stages.calm(version))
    }
}

/// The base of a page as far as it holds at a version.
pub(crate) struct Base<'p> {
    stage: StageAt<'p, Entries>,
    delta: Option<&'p Delta<Value>>,
}

impl<'p> Base<'p> {
    pub const fn values(&self) -> &'p Values {
        &self.stage.entries.values
    }

    /// Whether every element for which there is a value has it at its number, unless it is [touched](Self::touched).
    pub const fn has_all(&self) -> bool {
        self.stage.is_constant() && self.stage.entries.nulls.is_none()
    }

    /// The elements of which the delta has something; none if it is empty.
    pub fn touched(&self) -> Option<Touched<'p>> {
        self.delta.map(Delta::touched)
    }

    /// The array in which the value of an element surely stands at its number, or [none](Values::None) if it is surely null.
    #[inline(always)]
    pub fn array_of(&self, local: usize) -> Option<&'p Values> {
        let is_changed = self.stage.changes_within(local)
            || self.delta.is_some_and(|delta| delta.touches(local as u64));
        (!is_changed).then(|| self.stage.entries.array_of(local, self.stage.width))
    }
}

/// Whether two values are the same in every respect; when in doubt they are not.
fn same(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Int(a), Value::Int(b)) => a == b,
        (Value::Bool(a), Value::Bool(b)) => a == b,
        (Value::Float(a), Value::Float(b)) => a.to_bits() == b.to_bits(),
        (Value::String(a), Value::String(b)) => a == b,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{KeyId, NodeId};

    fn text(text: &str) -> Value {
        Value::String(text.into())
    }

    fn gather(page: &ColumnPage, range: Range<usize>, version: u64, rows: usize, out: &mut Column) {
        page.gather(std::slice::from_ref(&range), version, rows, out);
    }

    #[test]
    fn values_lie_in_the_narrowest_array_and_come_back() {
        let numbered = |count: i32, distinct: i32| {
            let texts = (0..count).map(|at| text(&(at % distinct).to_string()));
            Vec::from_iter(texts.chain([Value::Null, Value::Int(1)]))
        };
        let cases: [(&str, Vec<Value>); 11] = [
            ("Each", numbered(1_000, 700)),
            ("Dictionary", numbered(2_000, 700)),
            ("Int8", vec![Value::Int(-128), Value::Null, Value::Int(127)]),
            ("Int16", vec![Value::Int(128)]),
            ("Int32", vec![Value::Null, Value::Int(-40_000)]),
            ("Int64", vec![Value::Int(i64::MIN), Value::Int(i64::MAX)]),
            (
                "Float",
                vec![Value::Float(0.5), Value::Null, Value::Float(f64::MAX)],
            ),
            (
                "Bool",
                vec![Value::Bool(true), Value::Null, Value::Bool(false)],
            ),
            (
                "Dictionary",
                vec![text("a"), Value::Null, text("b"), text("a")],
            ),
            (
                "Dictionary",
                vec![Value::Int(1), text("b"), Value::Float(2.0)],
            ),
            ("None", vec![Value::Null, Value::Null]),
        ];
        for (kind, values) in cases {
            let page = ColumnPage::new(values.clone(), Arc::default());
            let found = format!("{:?}", Entries::new(&values).values);
            assert!(found.starts_with(kind), "{kind} {found}");
            let mut column = Column::default();
            gather(&page, 0..values.len() + 2, 1, 8, &mut column);
            for at in 0..column.len() {
                let expected = values.get(at).cloned().unwrap_or_default();
                assert!(page.value(at as u64, 1).equivalent(&expected));
                assert!(column.get(at).equivalent(&expected), "{kind} {at}");
            }
        }
        let entries = Entries::new(&[text("a"), text("b"), text("a")]);
        assert!(matches!(&entries.values, Values::Dictionary { values, .. } if values.len() == 2));
    }

    #[test]
    fn dictionaries_stay_codes_over_pages_where_rows_are_many() {
        let of = |texts: &[&str]| {
            let values = texts.iter().map(|one| match *one {
                "" => Value::Null,
                one => text(one),
            });
            ColumnPage::new(values.collect(), Arc::default())
        };
        let pages = [
            of(&["a", "b", "", "a", "a", "b"]),
            of(&["b", "c", "b", "c"]),
            of(&["d", "e", "f", "g", "h", "i"]),
        ];
        let expected = [
            "a", "b", "", "a", "a", "b", "b", "c", "b", "c", "", "d", "e", "f", "g", "h", "i",
        ];
        for (taken, rows) in [(1, 6), (2, 11), (3, 17)] {
            let mut column = Column::default();
            for (at, page) in pages[..taken].iter().enumerate() {
                let locals = 0..[6, 5, 6][at];
                gather(page, locals, 1, rows, &mut column);
            }
            assert!(matches!(column, Column::Dictionary { .. }), "{taken}");
            assert_eq!(column.len(), rows);
            for (at, expected) in expected[..rows].iter().enumerate() {
                let expected = match *expected {
                    "" => Value::Null,
                    one => text(one),
                };
                assert!(column.get(at).equivalent(&expected), "{taken} {at}");
            }
        }
        let mut column = Column::default();
        gather(&pages[0], 0..6, 1, 6, &mut column);
        gather(&pages[2], 0..6, 1, 6, &mut column);
        assert!(
            matches!(column, Column::Any(_)),
            "too many values for 6 rows"
        );
        assert!(column.get(11).equivalent(&text("i")));
        let mut column = Column::default();
        gather(&pages[2], 0..6, 1, 6, &mut column);
        assert!(matches!(column, Column::Any(_)));
    }

    #[test]
    fn ranges_with_nulls_and_beyond_the_end_are_copied() {
        for null_each in [3, 1_000] {
            let values = (1..=130).map(|at| match at % null_each {
                0 => Value::Null,
                _ => Value::Int(at),
            });
            let page = ColumnPage::new(values.collect(), Arc::default());
            for range in [0..130, 0..140, 1..2, 63..66, 129..200, 150..155, 4..4] {
                let mut column = Column::default();
                gather(&page, 1..2, 1, 64, &mut column);
                gather(&page, range.clone(), 1, 64, &mut column);
                let ids: Vec<_> = range.clone().map(|id| NodeId(id as u64)).collect();
                page.gather(Scattered(&ids), 1, 64, &mut column);
                assert_eq!(column.len(), 1 + 2 * range.len());
                for (row, local) in (1..).zip(range.clone().chain(range)) {
                    let expected = page.value(local as u64, 1);
                    assert!(column.get(row).equivalent(&expected), "{local}");
                }
            }
        }
    }

    #[test]
    fn changes_win_over_the_base_from_their_version_on() {
        let page = ColumnPage::new(vec![Value::Int(1), Value::Int(2)], Arc::default());
        page.delta.append(1, 5, Value::Null);
        page.delta.append(1, 7, text("x"));
        page.delta.append(9, 7, Value::Int(4));
        for (version, expected) in [
            (4, [Value::Int(1), Value::Int(2), Value::Null]),
            (5, [Value::Int(1), Value::Null, Value::Null]),
            (7, [Value::Int(1), text("x"), Value::Int(4)]),
        ] {
            let mut column = Column::default();
            page.gather(Scattered(&[0, 1, 9].map(NodeId)), version, 3, &mut column);
            for (at, expected) in expected.iter().enumerate() {
                assert!(column.get(at).equivalent(expected), "{version} {at}");
            }
        }
    }

    #[test]
    fn a_successor_has_a_sketch_as_long_as_pages_are_compared() {
        let wide = |number: i64| Value::Int(number << 40);
        let condition = Condition {
            key: KeyId(0),
            side: std::cmp::Ordering::Less,
            or_equal: false,
            value: wide(10),
        };
        let mut page = ColumnPage::new((0..100).map(wide).collect(), Arc::default());
        let plain = page.bytes();
        let steps = [(1, false), (2, true), (1, true), (0, false), (2, true)];
        for (version, (comparisons, has_sketch)) in (1..).zip(steps) {
            page.delta.append(50 + version, version, wide(-1));
            for _ in 0..comparisons {
                let found = page.meeting(&condition, version).into_locals();
                assert!(found.eq((0..10).chain(51..=50 + version as usize)));
            }
            page = page.absorb(version, Arc::default()).unwrap();
            assert_eq!(page.bytes() > plain, has_sketch, "{version}");
        }
    }

    #[test]
    fn a_page_of_an_interval_answers_each_of_its_versions() {
        let life = |from, to| Life { from, to };
        let entries = vec![
            ((0, Value::Int(10)), life(1, 4)),
            ((0, Value::Int(20)), life(4, 9)),
            ((2, text("x")), life(2, 3)),
        ];
        let page = ColumnPage::of_interval(entries, &(0..12));
        let at = |local, version| page.value(local, version);
        assert!(matches!(at(0, 0), Value::Null));
        assert!(matches!(at(0, 3), Value::Int(10)));
        assert!(matches!(at(0, 4), Value::Int(20)));
        assert!(matches!(at(1, 4), Value::Null));
        assert!(matches!(at(2, 3), Value::Null));
        let (moment, calm) = page.at(2);
        assert_eq!(calm, 2..3);
        for local in 0..3 {
            assert!(moment.value(local, 2).equivalent(&at(local, 2)));
        }
    }

    #[test]
    fn many_elements_of_an_interval_are_read_as_each_by_itself() {
        let kinds: [fn(u64) -> Value; 2] = [
            |number| Value::Int(number.cast_signed()),
            |number| text(["a", "b", "c"][number as usize % 3]),
        ];
        for kind in kinds {
            // Elements come one after the other, change three times, and have nothing for a while.
            let entries = (0..500_u64).flat_map(|local| {
                let (born, step) = (local / 20, 1 + local % 13);
                [0, 1, 3].map(|turn| {
                    let from = born + turn * step;
                    let life = Life {
                        from,
                        to: from + step,
                    };
                    ((local as u16, kind(local + turn)), life)
                })
            });
            let page = ColumnPage::of_interval(entries.collect(), &(0..90));
            for version in 0..90 {
                let mut column = Column::default();
                let ids: Vec<_> = (0..520).rev().step_by(3).map(NodeId).collect();
                gather(&page, 7..510, version, 1_000, &mut column);
                page.gather(Scattered(&ids), version, 1_000, &mut column);
                page.gather(&[300..505, 3..90][..], version, 1_000, &mut column);
                let locals = (7..510).chain(ids.iter().map(|id| id.0));
                let locals = locals.chain(300..505).chain(3..90);
                for (row, local) in locals.enumerate() {
                    let expected = page.value(local, version);
                    assert!(column.get(row).equivalent(&expected), "{version} {local}");
                }
            }
        }
    }
}
