//! Things by their names, where each row of a source asks for some of the same few.

use std::sync::Arc;

use foldhash::HashMap;

/// So many names are gone through, which takes less than to hash one.
const LISTED_MAX: usize = 8;

/// See the module.
pub(crate) struct ByName<T> {
    first: Vec<(Arc<str>, T)>,
    others: HashMap<Arc<str>, T>,
}

impl<T> Default for ByName<T> {
    fn default() -> Self {
        Self {
            first: Vec::new(),
            others: HashMap::default(),
        }
    }
}

impl<T> ByName<T> {
    pub fn is_empty(&self) -> bool {
        self.first.is_empty()
    }

    pub fn clear(&mut self) {
        self.first.clear();
        self.others.clear();
    }

    #[inline]
    fn place(&self, name: &str) -> Option<usize> {
        // Names are short, and a call of `memcmp` is not.
        let is_named = |own: &str| {
            own.len() == name.len()
                && (own.as_ptr() == name.as_ptr() || own.bytes().eq(name.bytes()))
        };
        self.first.iter().position(|(own, _)| is_named(own))
    }

    #[inline]
    pub fn get(&self, name: &str) -> Option<&T> {
        match self.place(name) {
            Some(at) => Some(&self.first[at].1),
            None => self.others.get(name),
        }
    }

    pub fn get_mut(&mut self, name: &str) -> Option<&mut T> {
        match self.place(name) {
            Some(at) => Some(&mut self.first[at].1),
            None => self.others.get_mut(name),
        }
    }

    /// What a name has; if nothing yet, it gets something new.
    #[inline]
    pub fn entry(&mut self, name: &Arc<str>, new: impl FnOnce() -> T) -> &mut T {
        match self.place(name) {
            Some(at) => &mut self.first[at].1,
            None => self.unlisted_entry(name, new),
        }
    }

    #[inline(never)]
    fn unlisted_entry(&mut self, name: &Arc<str>, new: impl FnOnce() -> T) -> &mut T {
        let at = self.first.len();
        if at == LISTED_MAX {
            return self.others.entry(name.clone()).or_insert_with(new);
        }
        self.first.push((name.clone(), new()));
        &mut self.first[at].1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_keeps_what_it_got_first_however_many_there_are() {
        let name = |number: usize| Arc::from(["a", "b"][number % 2].repeat(number.div_ceil(2)));
        let mut numbers = ByName::default();
        for number in 0..3 * LISTED_MAX {
            assert_eq!(numbers.is_empty(), number == 0);
            assert_eq!(numbers.get(&name(number)), None);
            numbers.entry(&name(number), || number);
            for mut earlier in 0..=number {
                assert_eq!(*numbers.entry(&name(earlier), || 99), earlier);
                assert_eq!(numbers.get(&name(earlier)), Some(&earlier));
                assert_eq!(numbers.get_mut(&name(earlier)), Some(&mut earlier));
            }
        }
    }
}
