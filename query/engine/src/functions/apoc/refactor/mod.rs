//! The procedures `apoc.refactor.*`.

mod editor;
mod merge_rules;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use retrograph_graph::Target;
use retrograph_graph::ids::{ElementId, NodeId, RelationshipId};
use retrograph_graph::value::{Map, Value};

use self::editor::{Editor, Ends};
use super::running::{Body, Entry, May, Runner, Task};
use super::{bool_at, items, map_at, str_at};
use crate::base::error::QueryError;
use crate::base::output::element_named;
use crate::base::types::Type;
use crate::functions::procedures::Sink;

type Columns = &'static [(&'static str, Type)];

const CHANGED: Columns = &[
    ("input", Type::Integer),
    ("output", Type::Relationship),
    ("error", Type::String),
];
const RENAMED: Columns = &[
    ("total", Type::Integer),
    ("committedOperations", Type::Integer),
];
const REL: (&str, Type) = ("rel", Type::Relationship);
const CONFIG: (&str, Type) = ("config", Type::Map);

pub(super) static ENTRIES: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    let (list, text) = (|name| (name, Type::list()), |name| (name, Type::String));
    let entry = |name, description, parameters: Vec<_>, required, results, body: Body| Entry {
        name,
        description,
        parameters: parameters.leak(),
        required,
        results,
        may: May::Write,
        body,
    };
    vec![
        entry(
            "apoc.refactor.cloneNodes",
            "Makes copies of nodes, with copies of their relationships if asked, and without some properties.",
            vec![
                list("nodes"),
                ("withRelationships", Type::Boolean),
                list("skipProperties"),
            ],
            1,
            const {
                &[
                    ("input", Type::Integer),
                    ("output", Type::Node),
                    ("error", Type::String),
                ]
            },
            clone_nodes,
        ),
        entry(
            "apoc.refactor.from",
            "Replaces a relationship with a copy that starts at `newNode`. The copy has a new ID.",
            vec![REL, ("newNode", Type::Node), CONFIG],
            2,
            CHANGED,
            |arguments, runner, sink| {
                let start = nodes(runner, &arguments[1])?.pop();
                replace(arguments, runner, sink, |(type_id, _, end)| {
                    Some((type_id, start?, end))
                })
            },
        ),
        entry(
            "apoc.refactor.invert",
            "Replaces a relationship with a copy in the opposite direction. The copy has a new ID.",
            vec![REL, CONFIG],
            1,
            CHANGED,
            |arguments, runner, sink| {
                replace(arguments, runner, sink, |(type_id, start, end)| {
                    Some((type_id, end, start))
                })
            },
        ),
        entry(
            "apoc.refactor.mergeNodes",
            "Merges nodes into the first of them, which gets their labels, relationships and properties. \
             `properties` is 'overwrite', 'discard' or 'combine', for all or by key; `mergeRels` makes one of \
             relationships that become alike.",
            vec![list("nodes"), CONFIG],
            1,
            const { &[("node", Type::Node)] },
            merge_nodes,
        ),
        entry(
            "apoc.refactor.mergeRelationships",
            "Merges relationships into the first of them, which gets their properties, as with `apoc.refactor.mergeNodes`.",
            vec![list("rels"), CONFIG],
            1,
            const { &[REL] },
            |arguments, runner, sink| {
                let all = runner.elements(&arguments[0], true)?;
                let Some(&first) = all.first() else {
                    return Ok(());
                };
                Editor(runner).merge_relationships(&all, &config_at(arguments, 1)?)?;
                sink(vec![runner.value_of(first)])
            },
        ),
        entry(
            "apoc.refactor.rename.label",
            "Gives another label to all nodes with a label, or to those of a list.",
            vec![text("oldLabel"), text("newLabel"), list("nodes")],
            2,
            RENAMED,
            |arguments, runner, sink| {
                rename(
                    arguments,
                    runner,
                    sink,
                    "(x:{})",
                    |editor, element, [old, new]| {
                        let transaction = editor.transaction()?;
                        let (ElementId::Node(node), Some(old)) =
                            (element, transaction.read().catalog().label(old))
                        else {
                            return Ok(false);
                        };
                        let (new, has_label) = (
                            transaction.label_id(new)?,
                            editor.labels(node)?.contains(&old),
                        );
                        if has_label && new != old {
                            let mut targets = editor.targets(element)?;
                            targets.retain(|target| *target != Target::Label(old));
                            targets.push(Target::Label(new));
                            editor.check_all_stay_personal(element, &targets)?;
                            editor.relabel(node, &[new], &[old])?;
                        }
                        Ok(has_label)
                    },
                )
            },
        ),
        entry(
            "apoc.refactor.rename.nodeProperty",
            "Gives another name to a property of all nodes that have it, or of those of a list.",
            vec![text("oldName"), text("newName"), list("nodes"), CONFIG],
            2,
            RENAMED,
            |arguments, runner, sink| {
                rename(
                    arguments,
                    runner,
                    sink,
                    "(x) WHERE x.{} IS NOT NULL",
                    rename_property,
                )
            },
        ),
        entry(
            "apoc.refactor.rename.type",
            "Gives another type to all relationships of a type, or to those of a list.",
            vec![text("oldType"), text("newType"), list("rels"), CONFIG],
            2,
            RENAMED,
            |arguments, runner, sink| {
                rename(
                    arguments,
                    runner,
                    sink,
                    "()-[x:{}]->()",
                    |editor, element, [old, new]| {
                        let ElementId::Relationship(id) = element else {
                            return Ok(false);
                        };
                        let (type_id, start, end) = editor.ends(id)?;
                        if editor.read()?.catalog().type_name(type_id).as_deref() != Some(old) {
                            return Ok(false);
                        }
                        let ends = (editor.transaction()?.type_id(new)?, start, end);
                        Ok(editor.replace(id, ends, false)?.is_some())
                    },
                )
            },
        ),
        entry(
            "apoc.refactor.rename.typeProperty",
            "Gives another name to a property of all relationships that have it, or of those of a list.",
            vec![text("oldName"), text("newName"), list("rels"), CONFIG],
            2,
            RENAMED,
            |arguments, runner, sink| {
                rename(
                    arguments,
                    runner,
                    sink,
                    "()-[x]->() WHERE x.{} IS NOT NULL",
                    rename_property,
                )
            },
        ),
        entry(
            "apoc.refactor.setType",
            "Replaces a relationship with a copy of type `newType`. The copy has a new ID.",
            vec![REL, text("newType"), CONFIG],
            2,
            CHANGED,
            |arguments, runner, sink| {
                let type_id = runner.writer()?.0.type_id(name_at(arguments, 1)?)?;
                replace(arguments, runner, sink, |(_, start, end)| {
                    Some((type_id, start, end))
                })
            },
        ),
        entry(
            "apoc.refactor.to",
            "Replaces a relationship with a copy that ends at `endNode`. The copy has a new ID.",
            vec![REL, ("endNode", Type::Node), CONFIG],
            2,
            CHANGED,
            |arguments, runner, sink| {
                let end = nodes(runner, &arguments[1])?.pop();
                replace(arguments, runner, sink, |(type_id, start, _)| {
                    Some((type_id, start, end?))
                })
            },
        ),
    ]
});

fn config_at(arguments: &[Value], at: usize) -> Result<Map, QueryError> {
    Ok(map_at(arguments, at)?
        .map(|map| Map::clone(map))
        .unwrap_or_default())
}

/// The name of a label, a type or a property.
fn name_at(arguments: &[Value], at: usize) -> Result<&str, QueryError> {
    let name = str_at(arguments, at)?
        .map(|name| &**name)
        .filter(|name| !name.is_empty());
    name.ok_or_else(|| super::wrong("a name", &arguments[at]))
}

fn nodes(runner: &dyn Runner, value: &Value) -> Result<Vec<NodeId>, QueryError> {
    let node = |element| match element {
        ElementId::Node(id) => Some(id),
        ElementId::Relationship(_) => None,
    };
    Ok(runner
        .elements(value, false)?
        .into_iter()
        .filter_map(node)
        .collect())
}

/// Replaces the relationship of the first argument. `change` gives none if the node that it needs is missing.
fn replace(
    arguments: &[Value],
    runner: &mut dyn Runner,
    sink: Sink<'_>,
    change: impl FnOnce(Ends) -> Option<Ends>,
) -> Result<(), QueryError> {
    let Some(ElementId::Relationship(id)) = runner.elements(&arguments[0], true)?.pop() else {
        return Ok(());
    };
    let mut editor = Editor(runner);
    let ends = change(editor.ends(id)?).ok_or_else(|| super::wrong("a node", &arguments[1]))?;
    match editor.replace(id, ends, false)? {
        Some(copy) => sink(vec![
            Value::Int(id.0.cast_signed()),
            runner.value_of(copy.into()),
            Value::Null,
        ]),
        None => Ok(()),
    }
}

fn clone_nodes(
    arguments: &[Value],
    runner: &mut dyn Runner,
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    let with_relationships = bool_at(arguments, 1, false)?;
    let skipped = items(arguments, 2)?.unwrap_or_default();
    for old in nodes(runner, &arguments[0])? {
        let mut editor = Editor(runner);
        let relationships = match with_relationships {
            true => editor.relationships(old, false)?,
            false => BTreeSet::new(),
        };
        let with_periods = editor.is_any_timed(relationships.iter().map(|id| (*id).into()))?;
        let Some(mut content) = editor.content(old.into(), with_periods)? else {
            continue;
        };
        let names = editor.read()?.catalog();
        for properties in content.states_mut() {
            properties.retain(|(key, _)| {
                names
                    .key_name(*key)
                    .is_none_or(|name| !skipped.contains(&Value::String(name)))
            });
        }
        let targets = editor.targets(old.into())?;
        editor.check_stays_personal(old.into(), content.kept_keys(), &targets)?;
        let copy = editor.create_node(&editor.labels(old)?, content)?;
        for id in relationships {
            let (type_id, start, end) = editor.ends(id)?;
            let ends = if start == old {
                (type_id, copy, end)
            } else {
                (type_id, start, copy)
            };
            if let Some(content) = editor.content(id.into(), false)?.filter(|_| start != end) {
                editor.check_all_stay_personal(id.into(), &[Target::Type(type_id)])?;
                editor.create_relationship(ends, content)?;
            }
        }
        sink(vec![
            Value::Int(old.0.cast_signed()),
            runner.value_of(copy.into()),
            Value::Null,
        ])?;
    }
    Ok(())
}

fn merge_nodes(
    arguments: &[Value],
    runner: &mut dyn Runner,
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    let (all, config) = (nodes(runner, &arguments[0])?, config_at(arguments, 1)?);
    let Some((&survivor, others)) = all.split_first() else {
        return Ok(());
    };
    let flag = |name: &str, default| {
        config
            .get(name)
            .filter(|it| !it.is_null())
            .map_or(default, |it| *it == Value::Bool(true))
    };
    let (mut editor, elements) = (
        Editor(runner),
        Vec::from_iter(all.iter().copied().map(ElementId::from)),
    );
    let relationships =
        |editor: &Editor<'_>, with_periods| -> Result<BTreeSet<RelationshipId>, QueryError> {
            others.iter().try_fold(BTreeSet::new(), |mut found, other| {
                found.append(&mut editor.relationships(*other, with_periods)?);
                Ok(found)
            })
        };
    let mut moved = relationships(&editor, false)?;
    // The survivor must hold whenever one of its new relationships does.
    let with_periods = !others.is_empty()
        && editor.is_any_timed(
            elements
                .iter()
                .copied()
                .chain(moved.iter().map(|id| (*id).into())),
        )?;
    if with_periods {
        moved = relationships(&editor, true)?;
    }
    let labels = others
        .iter()
        .map(|other| editor.labels(*other))
        .collect::<Result<Vec<_>, _>>()?;
    if !others.is_empty() {
        editor.merge_properties(&elements, &config, with_periods)?;
    }
    editor.relabel(survivor, &labels.concat(), &[])?;
    let gone = BTreeSet::from_iter(others);
    for id in moved {
        let (type_id, start, end) = editor.ends(id)?;
        let [new_start, new_end] =
            [start, end].map(|node| if gone.contains(&node) { survivor } else { node });
        let keeps_loop = flag(
            if start == end {
                "preserveExistingSelfRels"
            } else {
                "produceSelfRel"
            },
            true,
        );
        match new_start != new_end || keeps_loop {
            true => drop(editor.replace(id, (type_id, new_start, new_end), with_periods)?),
            false => editor.discard(id.into(), with_periods)?,
        }
    }
    for other in &elements[1..] {
        editor.discard(*other, with_periods)?;
    }
    if flag("mergeRels", false) {
        let mut alike = BTreeMap::<Ends, Vec<ElementId>>::new();
        for id in editor.relationships(survivor, false)? {
            alike.entry(editor.ends(id)?).or_default().push(id.into());
        }
        for group in alike.values().filter(|group| group.len() > 1) {
            editor.merge_relationships(group, &config)?;
        }
    }
    sink(vec![runner.value_of(survivor.into())])
}

/// Changes an element for a renaming from one name to another, and returns whether the element had the old name.
type Renaming = fn(&mut Editor<'_>, ElementId, [&str; 2]) -> Result<bool, QueryError>;

/// Renames something in the elements of the third argument, or else in all elements `x` of a pattern, in which `{}` stands for the
/// old name.
fn rename(
    arguments: &[Value],
    runner: &mut dyn Runner,
    sink: Sink<'_>,
    pattern: &str,
    renaming: Renaming,
) -> Result<(), QueryError> {
    let (names, are_relationships) = (
        [name_at(arguments, 0)?, name_at(arguments, 1)?],
        pattern.contains('['),
    );
    let mut elements =
        runner.elements(arguments.get(2).unwrap_or(&Value::Null), are_relationships)?;
    if items(arguments, 2)?.unwrap_or_default().is_empty() {
        let pattern = pattern.replace("{}", &format!("`{}`", names[0].replace('`', "``")));
        let mut texts = vec![format!("MATCH {pattern} RETURN id(x)")];
        if runner.writer()?.0.has_stated_times() {
            texts.push(format!(
                "FOR VALID_TIME ALL MATCH {pattern} RETURN DISTINCT id(x)"
            ));
        }
        let mut found = BTreeSet::new();
        for text in &texts {
            runner.run(
                &Task {
                    text,
                    given: &Map::new(),
                    may: May::Read,
                },
                &mut |_, row| {
                    found.extend(element_named(&row[0], are_relationships));
                    Ok(())
                },
            )?;
        }
        elements = found.into_iter().collect();
    }
    let (mut editor, mut total) = (Editor(runner), 0);
    for element in elements {
        if editor.content(element, false)?.is_some() {
            total += i64::from(renaming(&mut editor, element, names)?);
        }
    }
    sink(vec![Value::Int(total), Value::Int(total)])
}

fn rename_property(
    editor: &mut Editor<'_>,
    element: ElementId,
    [old, new]: [&str; 2],
) -> Result<bool, QueryError> {
    let (Some(old), Some(mut content)) = (
        editor.read()?.catalog().key(old),
        editor.content(element, false)?,
    ) else {
        return Ok(false);
    };
    let (new, mut has_property) = (editor.transaction()?.key_id(new)?, false);
    for properties in content.states_mut() {
        if let Some(at) = properties.iter().position(|(key, _)| *key == old) {
            let (_, value) = properties.remove(at);
            properties.retain(|(key, _)| *key != new);
            properties.insert(
                properties.partition_point(|(key, _)| *key < new),
                (new, value),
            );
            has_property = true;
        }
    }
    if has_property {
        let targets = editor.targets(element)?;
        editor.check_stays_personal(element, [[old, new]], &targets)?;
        editor.put(element, content)?;
    }
    Ok(has_property)
}
