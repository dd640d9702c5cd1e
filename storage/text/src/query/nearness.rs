//! How near words are to one of a query: a Levenshtein automaton, whose states are the band around the diagonal of the usual table.

/// No more edits are counted.
const EDITS_MAX: usize = 2;
/// Stands for all that are more.
const FAR: u8 = EDITS_MAX as u8 + 1;

/// The edits from some characters to the beginnings of the word that are about as long, the shortest first.
type Band = [u8; 2 * EDITS_MAX + 1];

/// Finds how many edits there are from one word to others: characters inserted, deleted, replaced,
/// or two neighbours swapped, none of them touched twice.
#[derive(Debug)]
pub struct Nearness {
    word: Vec<char>,
    max: u8,
}

/// What is known after some characters with which a near word begins.
#[derive(Clone, Copy)]
struct State {
    length: usize,
    last: char,
    band: Band,
    /// That without the last character.
    before: Band,
}

const START: State = State {
    length: 0,
    last: '\0',
    band: [FAR, FAR, 0, 1, 2],
    before: [FAR; 5],
};

impl Nearness {
    /// To `word`, as far as `max` edits, and two at most.
    #[must_use]
    pub fn new(word: &str, max: usize) -> Self {
        Self {
            word: word.chars().collect(),
            max: max.min(EDITS_MAX) as u8,
        }
    }

    /// The edits to another word, if there are not too many.
    #[must_use]
    pub fn edits(&self, other: &str) -> Option<usize> {
        self.edits_at(
            &other
                .chars()
                .try_fold(START, |state, next| self.step(&state, next))?,
        )
    }

    /// A text behind another one such that no near word lies between the two; none if no near word follows at all.
    #[must_use]
    pub fn next_after(&self, other: &str) -> Option<String> {
        let above = |known: char| (known..=char::MAX).nth(1);
        let (mut states, mut least) = (Vec::with_capacity(other.len() + 2), Some('\0'));
        states.push(START);
        for next in other.chars() {
            let Some(state) = self.step(states.last()?, next) else {
                least = above(next);
                break;
            };
            states.push(state);
        }
        let mut state = loop {
            match least
                .zip(states.last())
                .and_then(|(least, state)| self.first_step(state, least))
            {
                Some(state) => break state,
                None => least = above(states.pop()?.last),
            }
        };
        let mut text =
            String::from_iter(states[1..].iter().chain([&state]).map(|state| state.last));
        // The longer it is, the more it passes over; but a long word is not to be written out for each short one.
        while text.len() <= other.len()
            && self.edits_at(&state).is_none()
            && let Some(next) = self.first_step(&state, '\0')
        {
            text.push(next.last);
            state = next;
        }
        Some(text)
    }

    fn edits_at(&self, state: &State) -> Option<usize> {
        let edits = *state
            .band
            .get((self.word.len() + EDITS_MAX).checked_sub(state.length)?)?;
        (edits <= self.max).then_some(edits.into())
    }

    /// The step by the first character from one on that has any. Where one has none, only those of the word may.
    fn first_step(&self, state: &State, least: char) -> Option<State> {
        self.step(state, least).or_else(|| {
            let around = self
                .word
                .iter()
                .take(state.length + EDITS_MAX + 1)
                .skip(state.length.saturating_sub(EDITS_MAX + 1));
            around
                .filter(|next| **next > least)
                .filter_map(|next| self.step(state, *next))
                .min_by_key(|state| state.last)
        })
    }

    /// The state after one more character; none if no near word begins so.
    fn step(&self, state: &State, next: char) -> Option<State> {
        let (length, mut shorter) = (state.length + 1, FAR);
        let band: Band = std::array::from_fn(|place| {
            let edits = match (length + place)
                .checked_sub(EDITS_MAX)
                .and_then(|end| self.word.get(..end))
            {
                None => FAR,
                Some([]) => length as u8,
                Some(begin) => {
                    let replaced = state.band[place] + u8::from(begin.last() != Some(&next));
                    let swapped = if begin.ends_with(&[next, state.last]) {
                        state.before[place]
                    } else {
                        FAR
                    };
                    let inserted = state.band.get(place + 1).copied().unwrap_or(FAR);
                    replaced.min(1 + swapped.min(inserted).min(shorter))
                }
            };
            shorter = edits.min(FAR);
            shorter
        });
        band.iter()
            .any(|edits| *edits <= self.max)
            .then_some(State {
                length,
                last: next,
                band,
                before: state.band,
            })
    }
}
