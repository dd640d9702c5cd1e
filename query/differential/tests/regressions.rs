//! Small cases of differences that were found, each with its answer.
//!
//! `regressions.txt` holds blocks separated by blank lines: a case as [`Case::read`] reads it, then
//! `----` and the rows that both sides must give, cells separated by ` | `, or the kind of error.

use retrograph_differential::case::Case;
use retrograph_differential::generate::parameters;
use retrograph_differential::verdict::{Kind, Verdict};
use retrograph_engine::{RuleSet, RuleSettings};

fn case(block: &str) -> (Case, Vec<String>) {
    let (statements, rows) = block.split_once("\n----").unwrap();
    let case = Case::read(statements, parameters()).unwrap();
    let mut rows: Vec<String> = rows.lines().skip(1).map(str::to_owned).collect();
    rows.sort();
    (case, rows)
}

#[test]
fn what_once_differed_agrees() {
    let script = include_str!("regressions.txt");
    for block in script.trim().split("\n\n") {
        let (case, rows) = case(block);
        for rules in [
            case.rules,
            RuleSettings {
                disabled: RuleSet::all(),
                ..RuleSettings::default()
            },
        ] {
            let mut case = case.clone();
            case.rules = rules;
            let (verdict, answer) = case.answer().unwrap_or_else(|e| panic!("{block}\n{e:#}"));
            let agrees = matches!(
                verdict,
                Verdict::Same | Verdict::SameError | Verdict::Avoided
            );
            assert!(agrees, "{block}\n{verdict:?}");
            assert_eq!(answer, rows, "{block}");
        }
    }
}

#[test]
fn an_order_by_what_is_left_open_is_no_difference() {
    let graph = "CREATE ({i: 3})\nMATCH (b) CREATE ()-[:R]->(b)\nMATCH (a) CREATE (a)-[:R]->(a)";
    let verdicts = ["r", "r DESC"].map(|order| {
        let read = format!("MATCH ANY (n)--()-[r]-() RETURN n ORDER BY {order}");
        let (case, _) = case(&format!("{graph}\n{read}\n----"));
        case.answer().unwrap().0
    });
    let is_open = |verdict: &Verdict| matches!(verdict, Verdict::Open);
    assert!(verdicts.iter().all(is_open), "{verdicts:?}");
}

#[test]
fn a_wrong_answer_is_noticed() {
    // The reference is given a graph with one more relationship than the engine has.
    let (case, _) = case("CREATE ()-[:R]->()\nMATCH ()-[r]->() RETURN count(r) AS c\n----\n1");
    let verdict = case.check_against_wrong_graph().unwrap();
    assert!(
        matches!(verdict, Verdict::Different(difference) if difference.kind == Kind::Rows),
        "a planted difference must be found"
    );
}
