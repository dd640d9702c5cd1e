//! The table of all optimiser rules. `docs/reference/optimiser-rules.md` is generated from it.
//!
//! Receipts and settings store the names, so a name never changes.

use super::Edition;

/// Declares [`Rule`] from lines of the form `Variant "name" [first edition] "description";`.
macro_rules! rules {
    (
        planner { $($planner:ident $planner_name:literal $edition:ident $planner_text:literal;)* }
        executor { $($executor:ident $executor_name:literal $executor_text:literal;)* }
    ) => {
        /// An optimisation of the planner, or a shortcut that the executor takes at run time.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Rule {
            $(#[doc = $planner_text] $planner,)*
            $(#[doc = $executor_text] $executor,)*
        }

        impl Rule {
            /// All rules, in the order in which they are tried.
            pub const ALL: &[Self] = &[$(Self::$planner,)* $(Self::$executor,)*];

            /// The name by which settings, `EXPLAIN` and `PROFILE` know the rule.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$planner => $planner_name,)*
                    $(Self::$executor => $executor_name,)*
                }
            }

            /// What the rule does.
            #[must_use]
            pub const fn description(self) -> &'static str {
                match self {
                    $(Self::$planner => $planner_text,)*
                    $(Self::$executor => $executor_text,)*
                }
            }

            /// The planner edition that brought the rule. A rule of the executor has none, because it changes no plan.
            #[must_use]
            pub const fn edition(self) -> Option<Edition> {
                match self {
                    $(Self::$planner => Some(Edition::$edition),)*
                    $(Self::$executor => None,)*
                }
            }
        }
    };
}

rules! {
    planner {
        PredicatePushdown "predicate_pushdown" Pushdown
            "Moves a predicate of a later clause into the `MATCH` that it restricts, where an index can serve it.";
        PredicateNormalization "predicate_normalization" Pushdown
            "Rewrites `startNode(r).k = 1` and `1 IN [a.k, b.k]` into forms that an index can serve.";
        JoinOrder "join_order" Pushdown
            "Chooses by estimated cost where a pattern starts and how it goes on. Without it, the written order is used.";
        JoinEnumeration "join_enumeration" Pushdown
            "Searches by dynamic programming for a join order that is cheaper than the greedy one.";
        IndexUnion "index_union" Pushdown
            "Finds a node that has an `OR` of predicates by a union of index seeks.";
        OrExpansion "or_expansion" Pushdown
            "Plans a pattern once for each arm of an `OR` that names several of its elements.";
        SemiJoinReordering "semi_join_reordering" Pushdown
            "Starts a `MATCH` at a selective pattern that stands in its `WHERE`.";
        MatchMerging "match_merging" Pushdown
            "Plans consecutive `MATCH` clauses as one pattern, if that is estimated to be cheaper.";
        TopN "top_n" Pushdown
            "Tells a sort the `LIMIT` that follows it, so that the sort keeps only that many rows.";
        OrderedIndexSeek "ordered_index_seek" Pushdown
            "Reads an index in place of a scan for `WHERE n.k IS NOT NULL … ORDER BY n.k LIMIT`.";
        ConstantFolding "constant_folding" Pushdown
            "Computes constant expressions when the plan is made.";
        CountStore "count_store" Pushdown
            "Answers the count of a label or of a relationship type from the stored counts.";
        GroupedCountStore "grouped_count_store" Pushdown
            "Answers counts that are grouped by label or by type from the stored counts.";
        StartAtGroupKey "start_at_group_key" Pushdown
            "Starts a pattern over most relationships of a type at the node by which its rows are grouped.";
        CountToDegree "count_to_degree" Pushdown
            "Adds up the degrees of nodes where their relationships are only counted.";
        AggregateElimination "aggregate_elimination" Pushdown
            "Replaces an aggregation whose groups have one row each by a projection.";
        DegreeUnnesting "degree_unnesting" Pushdown
            "Replaces a `CALL` that only counts the relationships of a node by the degree of that node.";
        FirstEntries "first_entries" Pushdown
            "Keeps single values in place of a list of maps for `head(collect({…})).key`.";
        LateProjection "late_projection" Pushdown
            "Computes the columns that are no sort keys after `ORDER BY … LIMIT`.";
        RelationshipScan "relationship_scan" Pushdown
            "Scans a relationship type in stored order if the query aggregates or sorts its properties.";
        StartAtSortKey "start_at_sort_key" Pushdown
            "Starts a pattern over most relationships of a type at the node whose index gives the order.";
        CountStar "count_star" Pushdown
            "Replaces `count(x)` by `count(*)` if `x` cannot be null.";
        PathLength "path_length" Pushdown
            "Computes `length(p)` from the relationships, without building the path.";
        UnusedPaths "unused_paths" Pushdown
            "Does not build a path that nothing reads.";
        CollectLimit "collect_limit" Pushdown
            "Keeps only the first items of `collect` for `head(collect(x))` and `collect(x)[..3]`.";
        UnusedRelationships "unused_relationships" Pushdown
            "Does not put a relationship into the rows if nothing reads it.";
        CountToExists "count_to_exists" Pushdown
            "Replaces `COUNT { … } > 0` by `EXISTS { … }`.";
        Reachability "reachability" Pushdown
            "Finds the distinct end nodes of a variable-length pattern by breadth-first search, if duplicates are dropped later.";
        SharedPathSearch "shared_path_search" Pushdown
            "Shares one search tree among the shortest paths that have an end in common.";
        TopNPushdown "top_n_pushdown" Pushdown
            "Moves `ORDER BY … LIMIT` before the `OPTIONAL MATCH` that adds details to the rows.";
        AntiJoin "anti_join" Pushdown
            "Replaces `OPTIONAL MATCH … WHERE x IS NULL` by `NOT EXISTS`.";
        LatePaths "late_paths" Pushdown
            "Builds a path after the filters and limits that do not need its nodes.";
        OptionalFactorization "optional_factorization" Pushdown
            "Avoids the cross product of `OPTIONAL MATCH` clauses before aggregates that ignore duplicates.";
        TopNFilter "top_n_filter" Pushdown
            "Drops rows that cannot pass a later `ORDER BY … LIMIT` before they are expanded or grouped.";
        GroupByUniqueKey "group_by_unique_key" Pushdown
            "Groups by a node in place of its properties if one of them is unique.";
        StreamingAggregation "streaming_aggregation" Pushdown
            "Emits a group as soon as it is complete if the rows arrive in the order of a grouping key.";
        SkipPushdown "skip_pushdown" Pushdown
            "Moves `SKIP` before the projections that follow a sort.";
        SortElimination "sort_elimination" Pushdown
            "Removes `ORDER BY id(n)` with a `LIMIT` after the scan of `n`, which has that order.";
        PatternFactorization "pattern_factorization" Pushdown
            "Avoids the cross product of the parts of a pattern before an operator that ignores duplicates.";
        CountSubtraction "count_subtraction" Pushdown
            "Counts the other neighbours of a hub as all of its neighbours less the row's own matches.";
        SubqueryLimit "subquery_limit" Pushdown
            "Adds a `LIMIT` to a `COLLECT` subquery or pattern comprehension of which only the first items are read.";
        CountLimit "count_limit" Pushdown
            "Stops a search for paths at the first match if its count is only compared with 0.";
        CountPushdown "count_pushdown" Pushdown
            "Counts the matches of a branch of a pattern once for each node, if an aggregation reads nothing else of that branch.";
        EagerAggregation "eager_aggregation" Pushdown
            "Merges the rows that have reached the same nodes before a pattern goes on, if only an aggregation or `DISTINCT` follows.";
    }
    executor {
        ResultCache "result_cache"
            "Answers a repeated query about the past from memory.";
        MaterializedView "materialized_view"
            "Reads the rows of a materialised view in place of a pattern.";
        AdaptiveJoinOrder "adaptive_join_order"
            "Tries other join orders while a slow query runs, and switches to one that finishes first.";
        ParallelScan "parallel_scan"
            "Shares a long scan among the free cores.";
        RuntimeIndexLookup "runtime_index_lookup"
            "Uses an index in place of a scan once the parameters are known, as for `$id IS NULL OR n.id = $id`.";
        IdRangeScan "id_range_scan"
            "Scans only the range of ids that a predicate such as `id(n) > $last` allows.";
        OrderedIndexScan "ordered_index_scan"
            "Reads an index from one end in place of a scan for `ORDER BY n.k LIMIT`.";
        SeekEarlyStop "seek_early_stop"
            "Stops a range seek once no further row can pass `ORDER BY … LIMIT`.";
        MinMaxIndex "min_max_index"
            "Reads `min(n.k)` and `max(n.k)` from the ends of an index.";
        ScanFilterPushdown "scan_filter_pushdown"
            "Has the store apply simple predicates to whole blocks during a scan.";
        ScanAggregatePushdown "scan_aggregate_pushdown"
            "Aggregates the property columns of whole blocks during a scan.";
        TypeNarrowing "type_narrowing"
            "Reads only the relationship types that a predicate such as `type(r) IN $types` allows.";
        LabelCheckElimination "label_check_elimination"
            "Skips the label test after an expand if all relationships of the type end at that label.";
        ExpandIntersection "expand_intersection"
            "Reads the relationships of a node once for all rows that are to be connected with it.";
        CycleIntersection "cycle_intersection"
            "Closes a cycle by intersecting the sorted neighbour lists of the two nodes that the rows already have.";
        Spill "spill"
            "Moves the rows of a sort, aggregation, `DISTINCT` or hash join to a temporary file when memory is short.";
        NodeHashJoin "node_hash_join"
            "Builds a hash table for a node scan that many rows repeat with an equality predicate.";
        PatternHashJoin "pattern_hash_join"
            "Builds a hash table for a pattern or subquery that many rows repeat with an equality predicate.";
        HubHashJoin "hub_hash_join"
            "Builds a hash table of the relationships of a hub that many rows return to.";
        DistancePruning "distance_pruning"
            "Prunes a variable-length expand by the distances to the nodes at which it has to end.";
        PathPredicatePruning "path_predicate_pruning"
            "Prunes a variable-length expand by the predicates that no longer path could meet.";
        HistoryNarrowing "history_narrowing"
            "Skips the elements that never met the predicates in a query over a range of time.";
        SubqueryBatching "subquery_batching"
            "Runs a small subquery for many rows at once.";
        SubqueryAggregateBatching "subquery_aggregate_batching"
            "Runs a `CALL` that aggregates as one aggregation with a group for each outer row.";
        SubqueryDegree "subquery_degree"
            "Answers `COUNT` and `EXISTS` over one relationship from the degree of the node.";
        NeighbourTest "neighbour_test"
            "Answers whether a few nodes are neighbours of one node by searching that node's relationships.";
        MemoizeRows "memoize_rows"
            "Reuses the rows of a `CALL`, or the partial aggregates of a pattern, for rows with the same arguments.";
        MemoizeScan "memoize_scan"
            "Reuses the nodes that pass the filters of a scan which many rows repeat.";
        MemoizeExtreme "memoize_extreme"
            "Answers an `EXISTS` that asks for a greater or smaller value from a remembered maximum or minimum.";
        MemoizeSubquery "memoize_subquery"
            "Reuses the value of a subquery expression for rows with the same arguments.";
        MemoizeExpression "memoize_expression"
            "Reuses the value of a list expression, or of a function of large values, for consecutive rows with the same arguments.";
        ListHeads "list_heads"
            "Keeps the first relationships of a hub at which an expand is stopped again and again.";
        Top1PerGroup "top_1_per_group"
            "Drops rows before a sort if only the first row of each group is used afterwards.";
        GroupByNode "group_by_node"
            "Remembers the group of a node if the grouping keys depend on that node alone.";
        InListHashing "in_list_hashing"
            "Builds a hash table of a long list that many rows search with `IN`.";
        DictionaryLists "dictionary_lists"
            "Evaluates an expression once for each item of the short lists that many rows share.";
        EpochKernel "epoch_kernel"
            "Computes `datetime({epochMillis: x})` without a map for each row.";
        MergeBatching "merge_batching"
            "Looks up and creates the patterns of many rows of a `MERGE` at once.";
        OnCreateFolding "on_create_folding"
            "Gives the properties of `ON CREATE SET` to the elements when they are created.";
    }
}
