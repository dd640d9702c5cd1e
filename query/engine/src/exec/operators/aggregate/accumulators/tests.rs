use std::sync::Arc;

use Aggregator::{
    Avg, Collect, Count, Max, Min, PercentileCont, PercentileDisc, StDev, StDevP, Sum,
};
use Value::{Float, Int, Null};
use retrograph_graph::value::temporal::Duration;

use super::*;
use crate::functions::testing::kind_of;
use crate::functions::{list, text};

/// The result of some values. It is the same whether they are flat, merged from two parts, or of the second of two groups.
fn run(
    aggregator: Aggregator,
    values: &[Value],
    second: Option<Value>,
) -> Result<Value, QueryError> {
    let second = second.map(Vector::Constant);
    let result = |vector: fn(Vec<Value>) -> Vector, cut: usize, group: u32| {
        let of = |values: &[Value], own: u32| {
            let (mut all, groups) = (Accumulators::new(aggregator), vec![own; values.len()]);
            all.resize(own as usize + 1);
            let rows = Rows {
                count: values.len(),
                argument: &vector(values.to_vec()),
                second: second.as_ref(),
                groups: (group > 0).then_some(&groups),
            };
            all.add(rows).map(|_| all)
        };
        let mut all = of(&values[..cut], group)?;
        all.merge(of(&values[cut..], 0)?, &[group]);
        Ok(all.finish()?.take(group as usize))
    };
    let whole = result(Vector::Any, values.len(), 0);
    for (cut, group) in (0..=values.len()).flat_map(|cut| [(cut, 0), (cut, 1)]) {
        assert_eq!(
            format!("{:?}", result(Vector::from_values, cut, group)),
            format!("{whole:?}"),
            "{aggregator:?} {values:?}"
        );
    }
    whole
}

fn strings(items: &[&str]) -> Vec<Value> {
    items.iter().map(text).collect()
}

#[test]
fn results_follow_the_table() {
    let ints = |items: &[i64]| items.iter().copied().map(Int).collect::<Vec<_>>();
    let mixed = vec![Int(1), text("a"), Null, list(ints(&[1, 2])), Float(0.2)];
    let duration = |months, days, seconds| {
        Value::Duration(Arc::new(Duration {
            months,
            days,
            seconds,
            nanoseconds: 0,
        }))
    };
    let cases: Vec<(Aggregator, Vec<Value>, Value)> = vec![
        (Count, vec![Null, Int(1)], Int(1)),
        (Count, vec![], Int(0)),
        (Sum, vec![], Int(0)),
        (Sum, vec![Null], Int(0)),
        (Sum, vec![Int(33), Null, Int(42)], Int(75)),
        (Sum, vec![Int(i64::MAX), Int(1), Int(-1)], Int(i64::MAX)),
        (Sum, vec![Int(1), Float(0.5)], Float(1.5)),
        (Sum, vec![Float(0.1); 10], Float(1.0)),
        (
            Sum,
            vec![Int(i64::MAX), Float(1.0), Int(i64::MIN)],
            Float(0.0),
        ),
        (
            Sum,
            vec![duration(1, 2, 3), duration(4, 5, 6)],
            duration(5, 7, 9),
        ),
        (Avg, vec![], Null),
        (Avg, vec![Int(1), Int(2), Null], Float(1.5)),
        (Avg, vec![Float(f64::MAX), Float(f64::MAX)], Float(f64::MAX)),
        (
            Avg,
            vec![duration(2, 3, 4), duration(0, 0, 0)],
            duration(1, 1, 43_202),
        ),
        (
            Avg,
            vec![duration(1, 0, 0), duration(0, 0, 0)],
            duration(0, 15, 18_873),
        ),
        (Min, vec![], Null),
        (Min, ints(&[1, 2, 0, -1]), Int(-1)),
        (
            Max,
            vec![Int(1), Float(2.0), Int(5), Null, Float(3.2)],
            Int(5),
        ),
        (Min, vec![Int(1), Float(2.0), Null, Float(0.1)], Float(0.1)),
        (Max, strings(&["a", "b", "B", "abc"]), text("b")),
        (Max, mixed.clone(), Int(1)),
        (Min, mixed, list(ints(&[1, 2]))),
        (Max, vec![Float(1.0), Int(1)], Int(1)),
        (Max, vec![Int(1), Float(1.0)], Int(1)),
        (Collect, vec![Null, Int(1), Null], list(ints(&[1]))),
        (Collect, vec![], list([])),
        (StDev, ints(&[1, 2, 3]), Float(1.0)),
        (StDevP, ints(&[2, 4, 4, 4, 5, 5, 7, 9]), Float(2.0)),
        (StDev, vec![Int(3)], Float(0.0)),
        (StDev, vec![], Null),
        (StDevP, vec![Null], Null),
    ];
    for (aggregator, values, wanted) in cases {
        let got = run(aggregator, &values, None).expect("no error");
        assert!(
            got.same(&wanted),
            "{aggregator:?} {values:?}: {got:?}, not {wanted:?}"
        );
    }
}

#[test]
fn percentiles_follow_the_table() {
    let prices = || vec![Float(10.0), Float(30.0), Null, Float(20.0)];
    let cases = [
        (PercentileDisc, prices(), 0.0, Float(10.0)),
        (PercentileDisc, prices(), 0.5, Float(20.0)),
        (PercentileDisc, prices(), 1.0, Float(30.0)),
        (PercentileDisc, vec![Int(1), Int(2)], 0.5, Int(1)),
        (PercentileCont, prices(), 0.0, Float(10.0)),
        (PercentileCont, prices(), 0.25, Float(15.0)),
        (PercentileCont, prices(), 1.0, Float(30.0)),
        (PercentileCont, vec![], 0.5, Null),
        (PercentileDisc, vec![Null], 0.5, Null),
    ];
    for (aggregator, values, fraction, wanted) in cases {
        let got = run(aggregator, &values, Some(Float(fraction))).expect("no error");
        assert!(
            got.same(&wanted),
            "{aggregator:?} {fraction}: {got:?}, not {wanted:?}"
        );
    }
    for bad in [Int(1000), Int(-1), Float(1.1), Float(f64::NAN)] {
        for aggregator in [PercentileCont, PercentileDisc] {
            let error =
                run(aggregator, &[Float(10.0)], Some(bad.clone())).expect_err("out of range");
            assert_eq!(kind_of(&error), ("ArgumentError", "NumberOutOfRange"));
        }
    }
}

#[test]
fn errors_do_not_depend_on_the_order() {
    let duration = Value::Duration(Arc::new(Duration::default()));
    let overflow = run(Sum, &[Int(i64::MAX), Int(1)], None).expect_err("overflow");
    assert_eq!(kind_of(&overflow), ("ArithmeticError", "IntegerOverflow"));
    for values in [[Int(1), duration.clone()], [duration, Int(1)]] {
        let error = run(Sum, &values, None).expect_err("mixed");
        assert_eq!(kind_of(&error), ("TypeError", "InvalidArgumentValue"));
    }
    for aggregator in [Sum, Avg, StDev] {
        let error = run(aggregator, &[Value::Bool(true)], None).expect_err("no number");
        assert_eq!(kind_of(&error), ("TypeError", "InvalidArgumentValue"));
    }
}

#[test]
fn flat_numbers_count_like_values() {
    let values = [
        Int(3),
        Int(-4),
        Null,
        Int(5),
        Float(0.5),
        Float(-2.5),
        Float(f64::NAN),
        Float(7.0),
    ];
    for aggregator in [Sum, Avg, Max, StDev] {
        assert!(
            matches!(run(aggregator, &values, None), Ok(Float(found)) if found.is_nan()),
            "{aggregator:?}"
        );
    }
    assert!(run(Min, &values, None).unwrap().same(&Int(-4)));
    assert!(run(Count, &values, None).unwrap().same(&Int(7)));
}
