//! Statements that tell what was changed, by whom: for `retrograph log`, `diff` and `blame`, and for the shell.

use retrograph_graph::value::Value;

use crate::moment::{format_instant, parse_instant};

/// A moment as `graph.diff` takes it: the number of a version, or an instant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Point(String);

impl Point {
    /// Reads one.
    pub fn parse(text: &str) -> Result<Self, String> {
        if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
            return match text.parse::<i64>() {
                Ok(version) => Ok(Self(version.to_string())),
                Err(_) => Err(format!("there is no version {text}")),
            };
        }
        Self::parse_instant(text).map_err(|reason| {
            format!("{reason}; a version is a number, as `retrograph log` lists it")
        })
    }

    /// Reads one that is an instant.
    pub fn parse_instant(text: &str) -> Result<Self, String> {
        let instant = format_instant(parse_instant(text)?);
        Ok(Self(format!("'{}'", instant.replace(' ', "T"))))
    }

    /// Reads a month: where it begins, and where the next one does.
    pub fn parse_month(text: &str) -> Result<[Self; 2], String> {
        let wrong = || format!("{text:?} is no month; write one like 2026-01");
        let (year, month) = text.split_once('-').ok_or_else(wrong)?;
        let year: u16 = year.parse().map_err(|_| wrong())?;
        let next = match month.parse().map_err(|_| wrong())? {
            12 => (year + 1, 1),
            month @ 1..12_u8 => (year, month + 1),
            _ => return Err(wrong()),
        };
        let begin = Self::parse_instant(&format!("{text}-01")).map_err(|_| wrong())?;
        let end = format!("{:04}-{:02}-01", next.0, next.1);
        Ok([begin, Self::parse_instant(&end)?])
    }

    /// The latest version.
    pub fn now() -> Self {
        Self("'now'".to_owned())
    }

    /// As statements name it.
    pub fn text(&self) -> &str {
        &self.0
    }

    /// One that is an instant, as a parameter.
    pub fn instant(&self) -> Value {
        self.0.trim_matches('\'').into()
    }
}

/// How long history is kept: the text of a duration, or of null.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kept(String);

impl Kept {
    /// Reads one.
    pub fn parse(text: &str) -> Result<Self, String> {
        if text.eq_ignore_ascii_case("forever") {
            return Ok(Self("null".to_owned()));
        }
        let wrong = || "say how many years, days, hours or minutes, such as 7y, 90d, 36h or 30m, or `forever`";
        let (unit, quarters) = match text.chars().last() {
            // A year has 365¼ days.
            Some('y') => ("days", 1_461),
            Some('d') => ("days", 4),
            Some('h') => ("hours", 4),
            Some('m') => ("minutes", 4),
            _ => return Err(wrong().to_owned()),
        };
        let number = &text[..text.len() - 1];
        let number: u32 = number.parse().map_err(|_| wrong().to_owned())?;
        let number = (u64::from(number) * quarters).div_ceil(4);
        Ok(Self(format!("duration({{{unit}: {number}}})")))
    }
}

/// Makes a graph that begins as another one is, or was at a moment.
pub fn fork(graph: &str, to: &str, moment: Option<&Point>) -> String {
    let moment = moment.map_or_else(String::new, |moment| format!(", {}", moment.0));
    format!(
        "CALL graph.fork({}, {}{moment})",
        literal(graph),
        literal(to)
    )
}

/// The store for cold history.
#[derive(Debug, clap::Args)]
#[group(skip)]
pub struct Store {
    /// Where older history moves, and with it the cold files that the graph has: an object store such as s3://bucket/history or
    /// file:///mnt/history, or `members` for the disks of the servers
    #[arg(long, value_name = "URL", requires = "hot")]
    store: Option<String>,
    /// The region in which that store is; needed for a graph with a residency rule
    #[arg(long, value_name = "REGION", requires = "store")]
    store_region: Option<String>,
    /// Write plain Parquet files, which anybody who can read the store can read
    #[arg(long, requires = "store")]
    no_encryption: bool,
}

/// The arguments of `graph.retain`.
pub fn retention(
    graph: &str,
    period: &Kept,
    (cold, store): (Option<&Kept>, &Store),
    deletes: bool,
    accepts_loss: bool,
) -> String {
    let region = store
        .store_region
        .iter()
        .map(|region| format!(", region: {}", literal(region)));
    let options =
        String::from_iter(region.chain(store.no_encryption.then(|| ", encrypt: false".to_owned())));
    let (cold, store) = (
        cold.map_or("null", |cold| &cold.0),
        store
            .store
            .as_deref()
            .map_or_else(|| "null".to_owned(), literal),
    );
    format!(
        "{}, {}, {cold}, {store}, {{deletes: {deletes}, acceptLoss: {accepts_loss}{options}}}",
        literal(graph),
        period.0
    )
}

/// Says how long the receipts of a graph keep their query texts.
pub fn text_retention(graph: &str, texts: &Kept) -> String {
    format!("CALL graph.retainTexts({}, {})", literal(graph), texts.0)
}

/// How long the graphs keep their history.
pub const RETENTION: &str = "CALL graph.retention() YIELD graph, hot, since, oldestVersion RETURN graph, hot, since, oldestVersion";

/// Takes back a commit, or gives an element the state of a moment.
pub fn undo(what: &str, to: Option<&Point>, neighbours: bool) -> Result<String, String> {
    let is_commit = !what.is_empty() && what.bytes().all(|byte| byte.is_ascii_digit());
    match (is_commit, to) {
        (true, None) => Ok(format!("CALL graph.revert({what})")),
        (true, Some(_)) => {
            Err("a commit is taken back as a whole; --to is for an element".to_owned())
        }
        (false, Some(to)) => Ok(format!(
            "CALL graph.restore({}, {}, {neighbours})",
            literal(what),
            to.0
        )),
        (false, None) => Err(format!(
            "say with --to which state `{what}` is to get; `retrograph blame` tells since when it is as it is"
        )),
    }
}

/// The last commits.
pub fn log(limit: u64) -> String {
    format!(
        "CALL graph.commits(null, null, {limit}) \
         YIELD version, time, actor, actorName, activity, source, nodes, relationships, commit \
         RETURN version, time, coalesce(actorName, actor) AS who, activity, source, nodes, relationships, \
         commit.timeIsAsserted AS asserted"
    )
}

/// What differs between two moments, the second being that of the view unless given.
pub fn diff(from: &Point, to: Option<&Point>) -> String {
    let to = to.map_or_else(String::new, |to| format!(", {}", to.0));
    format!(
        "CALL graph.diff({}{to}) YIELD kind, change, id, before, after \
         RETURN kind, change, id, before, after",
        from.0
    )
}

/// A text as a statement has it.
pub fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\\', "\\\\").replace('\'', "\\'"))
}

/// Which commit gave an element each property that it has, and which corrected a property for a period.
pub fn blame(element: &str) -> String {
    let element = literal(element);
    format!(
        "CALL graph.history({element}) \
         YIELD version, time, actor, actorName, activity, source, before, after, commit \
         WITH collect({{version: version, time: time, who: coalesce(actorName, actor), activity: activity, \
                        source: source, asserted: commit.timeIsAsserted, before: before, after: after}}) AS changes \
         WITH changes, changes[0].after AS now WHERE size(changes) > 0 \
         UNWIND [null] + coalesce(keys(now.properties), []) AS key \
         WITH now, key, [change IN changes WHERE CASE \
             WHEN now IS NULL THEN change.after IS NULL \
             WHEN key IS NULL THEN change.before IS NULL \
             ELSE change.before IS NULL OR change.before.properties[key] IS NULL \
                  OR change.before.properties[key] <> change.after.properties[key] END][0] AS change \
         RETURN CASE WHEN now IS NULL THEN '(deleted)' WHEN key IS NULL THEN '(created)' ELSE key END AS property, \
                now.properties[key] AS value, change.version AS version, change.time AS time, change.who AS who, \
                change.activity AS activity, change.source AS source, change.asserted AS asserted \
         UNION ALL \
         CALL graph.history({element}) YIELD version, time, actor, actorName, activity, source, before, after, commit \
         UNWIND [t IN coalesce(after.times, []) WHERE NOT t IN coalesce(before.times, []) AND t.from <> time] AS t \
         UNWIND [u IN coalesce(before.times, []) WHERE interval.intersects([t.from, t.to], [u.from, u.to])] AS u \
         UNWIND keys(t.properties) + [k IN keys(u.properties) WHERE NOT k IN keys(t.properties)] AS key \
         WITH * WHERE NOT coalesce(t.properties[key] = u.properties[key], false) \
         RETURN DISTINCT key + ' from ' + toString(t.from) + coalesce(' to ' + toString(t.to), ' on') AS property, \
                t.properties[key] AS value, version, time, coalesce(actorName, actor) AS who, activity, source, \
                commit.timeIsAsserted AS asserted"
    )
}

/// From when to when, as `graph.receipts` is told.
pub fn bounds(period: [&Option<Point>; 2]) -> String {
    let bounds = period.map(|bound| bound.as_ref().map_or("null", Point::text));
    bounds.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn points_are_versions_or_instants() {
        let read = |text| Point::parse(text).map(|point| point.0);
        assert_eq!(read("17"), Ok("17".to_owned()));
        assert_eq!(
            read("2026-01-10 12:00"),
            Ok("'2026-01-10T12:00:00Z'".to_owned())
        );
        for bad in ["", "soon", "99999999999999999999", "1' OR '"] {
            assert!(read(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn times_to_keep_have_a_unit() {
        let read = |text| Kept::parse(text).map(|kept| kept.0);
        assert_eq!(read("90d"), Ok("duration({days: 90})".to_owned()));
        assert_eq!(read("FOREVER"), Ok("null".to_owned()));
        for bad in ["", "90", "d", "-1d", "1.5h", "90 d", "3é", "99999999999d"] {
            assert!(read(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_commit_or_an_element_is_taken_back() {
        let then = Point::parse("3").ok();
        assert_eq!(
            undo("17", None, false),
            Ok("CALL graph.revert(17)".to_owned())
        );
        assert_eq!(
            undo("n:7", then.as_ref(), true),
            Ok("CALL graph.restore('n:7', 3, true)".to_owned())
        );
        assert!(undo("17", then.as_ref(), false).is_err());
        assert!(undo("n:7", None, false).is_err());
    }

    #[test]
    fn a_literal_ends_where_its_text_does() {
        assert_eq!(literal(r"O'Neill\"), r"'O\'Neill\\'");
    }
}
