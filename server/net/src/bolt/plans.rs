//! Plans as drivers know them: a tree of operators whose root gives the result.
//!
//! The engine shows a plan as a table, one line a step in the order in which rows pass, the pipelines within a step
//! indented below it:
//!
//! ```text
//! operator   details       estimated  rows     ms  bytes  pages  reads
//! ScanNodes  (n:Person)          100   100  0.120      0      2      0
//! Filter     n.age > 30           30    12  0.015      0      0    100
//! Return     n
//! ```
//!
//! Here that is `ProduceResults ← Filter ← ScanNodes`. The table itself goes along as
//! `string-representation`, which is what shells print. The optimiser rules that applied go along as `rules`.

use std::iter::Peekable;

use retrograph_bolt::Value;
use retrograph_bolt::value::{Map, map};
use retrograph_engine::Summary;

/// What begins a pipeline, where several stand below one step.
const BEGINNINGS: [&str; 5] = ["Unit", "Argument", "EXISTS", "COUNT", "COLLECT"];

/// How the names of steps begin that take what they give out of the graph.
const READERS: [&str; 8] = [
    "Scan",
    "Seek",
    "Expand",
    "Search",
    "Shortest",
    "AllShortest",
    "Degree",
    "OptionalDegree",
];

/// How many steps a tree has at most. It is as deep as they are many, and is written and read by recursion.
const STEPS_MAX: usize = 2_000;

/// A line of the table.
#[derive(Default)]
struct Step {
    depth: usize,
    name: String,
    details: String,
    estimated: Option<f64>,
    rows: Option<i64>,
    milliseconds: Option<f64>,
    /// The memory that it held, the pages that it found, and the rows of the store that it read.
    used: [i64; 3],
    /// The relationships that it looked at in a search for paths.
    passed: Option<i64>,
}

/// The plan of a result, and the key under which it is told; nothing if none was asked for.
pub fn of(summary: &Summary) -> Option<(&'static str, Map)> {
    let text = summary.plan.as_deref()?;
    let is_profiled = summary.profile.is_some();
    let steps = last_of(read(text));
    let mut steps = steps.into_iter().peekable();
    let mut root = pipeline(&mut steps, 0, is_profiled).unwrap_or_default();
    let columns = summary.columns.iter().map(|name| (&**name).into());
    root.insert("identifiers".to_owned(), Value::List(columns.collect()));
    if is_profiled {
        let rows = Value::Int(summary.rows.cast_signed());
        root.insert("rows".to_owned(), rows);
    }
    let mut arguments = match root.remove("args") {
        Some(Value::Map(arguments)) => arguments,
        _ => Map::new(),
    };
    arguments.insert("string-representation".to_owned(), text.into());
    if is_profiled {
        arguments.insert("Rows".to_owned(), Value::Int(summary.rows.cast_signed()));
    }
    let rules = summary.rules.iter().map(|rule| rule.name().into());
    arguments.insert("rules".to_owned(), Value::List(rules.collect()));
    root.insert("args".to_owned(), arguments.into());
    Some((if is_profiled { "profile" } else { "plan" }, root))
}

/// The last steps of a long plan, behind one that stands for the others.
fn last_of(mut steps: Vec<Step>) -> Vec<Step> {
    let left_out = steps.len().saturating_sub(STEPS_MAX);
    if left_out > 0 {
        let omitted = Step {
            name: "Omitted".to_owned(),
            details: format!("{left_out} steps, which string-representation has"),
            ..Step::default()
        };
        steps.splice(..left_out, [omitted]);
    }
    steps
}

/// Reads the table. Numbers stand under the end of their titles.
fn read(text: &str) -> Vec<Step> {
    let mut lines = text.lines().take_while(|line| !line.is_empty());
    let Some(head) = lines.next() else {
        return Vec::new();
    };
    let place = |title: &str| head.find(title);
    let end = |title: &str| place(title).map(|at| at + title.len());
    let (details_at, estimated_end) = (place("details"), end("estimated"));
    let (rows_end, time_end) = (end("rows"), end("ms"));
    lines
        .map(|line| {
            let characters: Vec<char> = line.chars().collect();
            let piece = |from: usize, to: usize| -> String {
                let to = to.min(characters.len());
                characters
                    .get(from..to)
                    .unwrap_or_default()
                    .iter()
                    .collect()
            };
            // The last word up to a column, if the line reaches that far.
            let number = |end: Option<usize>| -> Option<String> {
                let end = end.filter(|end| *end <= characters.len())?;
                let before = piece(0, end);
                before.rsplit(' ').next().map(str::to_owned)
            };
            let estimated = number(estimated_end);
            let details_end = match (&estimated, estimated_end) {
                (Some(number), Some(end)) => end - number.chars().count(),
                _ => characters.len(),
            };
            let details_at = details_at.unwrap_or(characters.len());
            let name = piece(0, details_at);
            let indent = name.chars().take_while(|c| *c == ' ').count();
            Step {
                depth: indent / 2,
                name: name.trim().to_owned(),
                details: piece(details_at, details_end).trim().to_owned(),
                estimated: estimated.and_then(|number| number.parse().ok()),
                rows: number(rows_end).and_then(|number| number.parse().ok()),
                milliseconds: number(time_end).and_then(|number| number.parse().ok()),
                passed: number(end("passed")).and_then(|number| number.parse().ok()),
                used: ["bytes", "pages", "reads"].map(|title| {
                    number(end(title))
                        .and_then(|it| it.parse().ok())
                        .unwrap_or(0)
                }),
            }
        })
        .collect()
}

/// The last step of a pipeline, with what comes before it below.
fn pipeline(
    steps: &mut Peekable<impl Iterator<Item = Step>>,
    depth: usize,
    is_profiled: bool,
) -> Option<Map> {
    let mut last: Option<Map> = None;
    while let Some(step) = steps.next_if(|step| {
        let begins = last.is_some() && BEGINNINGS.contains(&step.name.as_str());
        step.depth >= depth && !(begins && depth > 0)
    }) {
        let depth = step.depth;
        let mut children: Vec<Value> = last.take().map(Value::from).into_iter().collect();
        while steps.peek().is_some_and(|inner| inner.depth > depth) {
            let inner = pipeline(steps, depth + 1, is_profiled);
            children.extend(inner.map(Value::from));
        }
        last = Some(operator(step, children, is_profiled));
    }
    last
}

fn operator(step: Step, children: Vec<Value>, is_profiled: bool) -> Map {
    let name = match step.name.as_str() {
        "Return" => "ProduceResults",
        name => name,
    };
    let reads = READERS.iter().any(|reader| name.starts_with(reader));
    let mut arguments = Map::new();
    let mut put = |key: &str, value: Value| drop(arguments.insert(key.to_owned(), value));
    if !step.details.is_empty() {
        put("Details", step.details.as_str().into());
    }
    if let Some(estimated) = step.estimated {
        put("EstimatedRows", Value::Float(estimated));
    }
    let rows = step.rows.unwrap_or_default();
    let hits = if reads {
        rows.max(step.passed.unwrap_or_default())
    } else {
        0
    };
    let nanoseconds = (step.milliseconds.unwrap_or_default() * 1e6) as i64;
    let [memory, pages, store_reads] = step.used.map(Value::Int);
    if is_profiled {
        put("Memory", memory);
        put("PageCacheHits", pages.clone());
        put("PageCacheMisses", store_reads.clone());
        put("Rows", Value::Int(rows));
        put("DbHits", Value::Int(hits));
        put("Time", Value::Int(nanoseconds));
    }
    let mut operator = map([
        ("operatorType", Value::from(name)),
        ("identifiers", Value::List(Vec::new())),
        ("args", arguments.into()),
        ("children", Value::List(children)),
    ]);
    if is_profiled {
        operator.insert("rows".to_owned(), Value::Int(rows));
        operator.insert("dbHits".to_owned(), Value::Int(hits));
        operator.insert("pageCacheHits".to_owned(), pages);
        operator.insert("pageCacheMisses".to_owned(), store_reads);
        operator.insert("time".to_owned(), Value::Int(nanoseconds));
    }
    operator
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Names as `Return(Filter(ScanNodes))`.
    fn shape(operator: &Map) -> String {
        let (Value::String(name), Value::List(children)) =
            (&operator["operatorType"], &operator["children"])
        else {
            panic!("{operator:?}");
        };
        let inner: Vec<String> = children
            .iter()
            .map(|child| match child {
                Value::Map(child) => shape(child),
                other => panic!("{other:?}"),
            })
            .collect();
        match inner.is_empty() {
            true => name.clone(),
            false => format!("{name}({})", inner.join(", ")),
        }
    }

    #[test]
    fn a_long_plan_says_how_many_steps_its_tree_lacks() {
        let steps = |count| {
            last_of(read(&format!(
                "operator\n{}Return\n",
                "Filter\n".repeat(count)
            )))
        };
        assert_eq!(steps(STEPS_MAX - 1)[0].name, "Filter");
        let cut = steps(STEPS_MAX + 6);
        assert_eq!(
            (cut.len(), &*cut[STEPS_MAX].name),
            (STEPS_MAX + 1, "Return")
        );
        assert!(cut[0].details.starts_with("7 steps"));
    }

    #[test]
    fn a_table_becomes_a_tree() {
        let table = "\
operator     details            estimated  rows     ms  bytes  pages  reads
ScanNodes    (ö:Person)               100   100  0.120
Apply                                1000    12  1.000
  Argument                              1   100  0.000
  Expand     (ö)-[:KNOWS]->(x)          3    40  0.500
Filter       EXISTS                     5    12  0.015      0      7     40
  EXISTS
    Argument                            1    12  0.000
    Expand   (x)-->(_1)                 2     3  0.001
Return       ö, x AS y
";
        let steps = read(table);
        assert_eq!(steps[3].details, "(ö)-[:KNOWS]->(x)");
        let tree = pipeline(&mut steps.into_iter().peekable(), 0, true).expect("a tree");
        assert_eq!(
            shape(&tree),
            "ProduceResults(Filter(Apply(ScanNodes, Expand(Argument)), EXISTS(Expand(Argument))))"
        );
        let Value::List(children) = &tree["children"] else {
            panic!("{tree:?}");
        };
        let Value::Map(filter) = &children[0] else {
            panic!("{tree:?}");
        };
        assert_eq!(
            (&filter["rows"], &filter["dbHits"]),
            (&Value::Int(12), &Value::Int(0))
        );
        assert_eq!(filter["time"], Value::Int(15_000));
        assert_eq!(filter["pageCacheHits"], Value::Int(7));
        assert_eq!(filter["pageCacheMisses"], Value::Int(40));
    }

    #[test]
    fn the_hits_of_a_search_are_the_relationships_that_it_passed() {
        let table = "\
operator      details      estimated  rows     ms  bytes  pages  reads  passed
ShortestPath  (a)-[*]-(b)          1     1  0.120      0      7      0     512
";
        let tree = pipeline(&mut read(table).into_iter().peekable(), 0, true).expect("a tree");
        assert_eq!(tree["dbHits"], Value::Int(512));
    }

    #[test]
    fn branches_stand_beside_each_other() {
        let table = "\
operator     details  estimated
Union                         2
  Unit                        1
  Project    1 AS x           1
  Unit                        1
  Project    2 AS x           1
Return       x
";
        let mut steps = read(table).into_iter().peekable();
        let tree = pipeline(&mut steps, 0, false).expect("a tree");
        assert_eq!(
            shape(&tree),
            "ProduceResults(Union(Project(Unit), Project(Unit)))"
        );
        assert!(!tree.contains_key("dbHits"), "nothing was run");
    }
}
