//! Planner editions.
//!
//! A receipt records the edition that planned its query. The earlier editions stay, so that a replay makes the same plan.

/// A version of the planner. Each change that can give a query another plan is a new edition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Edition {
    /// Patterns are looked for in a greedy order.
    Greedy = 0,
    /// Other orders are weighed, too. Trails end at the labels of their relationships, and what steps and labels keep has a
    /// lower bound.
    Orders = 1,
    /// Indexes serve OR and the first rows of an order. A pattern may begin at a list of nodes, and pairs no two lists. A hash
    /// join is taken before a range with one end. Walks within OPTIONAL MATCH, CALL and unread paths may give each end once.
    Seeks = 2,
    /// Quantified patterns, walks of two relationships or more, and those of which the least length is wanted may give each end
    /// once. A pattern may begin at a list of relationships, and the choice of its first part weighs the next one.
    Ends = 3,
    /// The starts of a large pattern are not played through. No path is built for its length alone.
    Large = 4,
    /// A search from both ends goes on at the other one where it has come to a hub.
    Hubs = 5,
    /// A pattern over a range of time may begin at ids, at a relationship that is known, or at a list of values of an index.
    Ranges = 6,
    /// It may also begin at an index on several properties, or on relationships.
    Keys = 7,
    /// A query about most relationships of a type begins where the steps behind its pattern have least to read. A
    /// subquery that only counts relationships is a degree.
    Reports = 8,
    /// One that groups them by both ends walks from one of these. Counts by type or label are those that the store keeps.
    Pairs = 9,
    /// A pattern may begin at one in a condition, and be solved for each arm of an OR. Shortest paths of many rows share their
    /// ends. An order by an entry of a map does not wait for the map.
    Conditions = 10,
    /// A hash join by the items of a list, or by the arms of an OR, is taken before a range with one end. The first rows of an
    /// order are chosen before the OPTIONAL MATCH that adds to them.
    Overlaps = 11,
    /// Walks multiply by the lesser degree of their two directions, as in a tree. One between two known nodes begins where it
    /// has fewer trails, and may give its end once if it is long and its least length is 2.
    Hierarchies = 12,
    /// A pattern is looked for by conditions in later clauses and behind its subquery, also under other names. An OPTIONAL MATCH
    /// whose rows without a match are dropped is a MATCH. Ends of relationships and paths are the nodes of the pattern. A query
    /// about most relationships of a type begins at the end by which it wants its first rows.
    Pushdown = 13,
    /// Consecutive `MATCH` clauses are one pattern whenever that is cheaper, and that pattern has other orders to try. A walk may
    /// give each end once if a `UNION`, an `IN` or a step after a `CALL` drops the duplicates.
    #[default]
    Clauses = 14,
}
