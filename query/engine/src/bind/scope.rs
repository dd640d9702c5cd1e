//! Scopes: which names mean what at one place of a query.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_cypher::Span;

use crate::base::types::Type;
use crate::plan::Slot;

/// Of lists within lists, a variable's type tells so many levels.
const LISTS_MAX: usize = 16;

fn forget_below(ty: &mut Type, levels: usize) {
    match (ty, levels) {
        (ty, 0) => *ty = Type::Any,
        (Type::List(item), _) => forget_below(item, levels - 1),
        _ => {}
    }
}

/// A variable in scope.
#[derive(Clone, Debug)]
pub struct Variable {
    /// Its name.
    pub name: Arc<str>,
    /// Where its value is.
    pub slot: Slot,
    /// What is known of its type.
    pub ty: Type,
    /// Where it was introduced.
    pub span: Span,
    /// Whether it comes from outside a subquery: it then survives `WITH`, and `*` leaves it out.
    pub is_imported: bool,
    /// Whether it belongs to one expression, such as the item of a list comprehension.
    pub is_local: bool,
}

/// The variables in scope; a later one hides an earlier one of the same name.
#[derive(Clone, Debug, Default)]
pub struct Scope {
    variables: Vec<Variable>,
    /// For each of them, the place of the one that it hides.
    hidden: Vec<Option<usize>>,
    /// The places of those that none hides.
    places: HashMap<Arc<str>, usize, foldhash::fast::RandomState>,
}

impl FromIterator<Variable> for Scope {
    fn from_iter<I: IntoIterator<Item = Variable>>(variables: I) -> Self {
        let mut scope = Self::default();
        variables
            .into_iter()
            .for_each(|variable| scope.push(variable));
        scope
    }
}

impl Scope {
    /// The variable of this name.
    pub fn get(&self, name: &str) -> Option<&Variable> {
        self.places.get(name).map(|place| &self.variables[*place])
    }

    /// Adds a variable.
    pub fn push(&mut self, mut variable: Variable) {
        forget_below(&mut variable.ty, LISTS_MAX);
        self.hidden.push(
            self.places
                .insert(variable.name.clone(), self.variables.len()),
        );
        self.variables.push(variable);
    }

    /// The number of variables; [`truncate`](Self::truncate) goes back to it.
    pub fn depth(&self) -> usize {
        self.variables.len()
    }

    /// Forgets the variables added since the scope had this depth.
    pub fn truncate(&mut self, depth: usize) {
        let depth = depth.min(self.depth());
        for (variable, hidden) in self
            .variables
            .drain(depth..)
            .zip(self.hidden.drain(depth..))
            .rev()
        {
            match hidden {
                Some(place) => self.places.insert(variable.name, place),
                None => self.places.remove(&variable.name),
            };
        }
    }

    /// All variables that no other hides.
    pub fn visible(&self) -> impl Iterator<Item = &Variable> {
        let all = self.variables.iter().enumerate();
        all.filter_map(|(place, variable)| {
            (self.places.get(&variable.name) == Some(&place)).then_some(variable)
        })
    }

    /// The variables that `*` stands for, by name.
    pub fn star(&self) -> Vec<Variable> {
        let mut variables: Vec<Variable> = self
            .visible()
            .filter(|variable| !variable.is_imported)
            .cloned()
            .collect();
        variables.sort_by(|a, b| a.name.cmp(&b.name));
        variables
    }

    /// What stays in scope behind `WITH`, before its own items: the imported variables.
    pub fn imported(&self) -> Self {
        self.variables
            .iter()
            .filter(|variable| variable.is_imported)
            .cloned()
            .collect()
    }

    /// The scope as a subquery sees it from within.
    pub fn as_imported(&self) -> Self {
        let import = |variable: &Variable| Variable {
            is_imported: true,
            is_local: false,
            ..variable.clone()
        };
        self.visible().map(import).collect()
    }

    /// The slots of all variables, hidden ones included.
    pub fn slots(&self) -> impl Iterator<Item = Slot> + '_ {
        self.variables.iter().map(|variable| variable.slot)
    }

    /// What became known of the type of the variable in a slot.
    pub fn refine(&mut self, slot: Slot, ty: &Type) {
        for variable in &mut self.variables {
            if variable.slot == slot && variable.ty == Type::Any {
                variable.ty = ty.clone();
            }
        }
    }
}
