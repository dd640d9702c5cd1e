//! The measures of how alike two texts are that APOC defines otherwise than the crate `strsim`.

/// The Jaro-Winkler similarity as Apache Commons Text computes it: over UTF-16 units, and half a transposition is not rounded away.
pub(super) fn jaro_winkler(left: &str, right: &str) -> f64 {
    if left == right {
        return 1.0;
    }
    let [left, right] = [left, right].map(|text| Vec::from_iter(text.encode_utf16()));
    let (short, long) = match left.len() > right.len() {
        true => (right, left),
        false => (left, right),
    };
    let reach = (long.len() / 2).saturating_sub(1);
    let (mut is_matched, mut matched) = (vec![false; long.len()], Vec::new());
    for (at, unit) in short.iter().enumerate() {
        let mut near = at.saturating_sub(reach)..long.len().min(at + reach + 1);
        if let Some(place) = near.find(|place| !is_matched[*place] && long[*place] == *unit) {
            is_matched[place] = true;
            matched.push(*unit);
        }
    }
    if matched.is_empty() {
        return 0.0;
    }
    let partners = long.iter().zip(is_matched).filter(|(_, is)| *is);
    let misplaced = partners
        .zip(&matched)
        .filter(|((one, _), other)| one != other);
    let (transpositions, count) = (misplaced.count() as f64 / 2.0, matched.len() as f64);
    let jaro =
        (count / short.len() as f64 + count / long.len() as f64 + (count - transpositions) / count)
            / 3.0;
    let prefix = short.iter().zip(&long).take(4).take_while(|(a, b)| a == b);
    match jaro < 0.7 {
        true => jaro,
        false => jaro + 0.1 * prefix.count() as f64 * (1.0 - jaro),
    }
}

/// The Sørensen-Dice coefficient of the pairs of letters within words, without regard to case.
pub(super) fn sorensen_dice(left: &str, right: &str) -> f64 {
    let [left, right] = [left, right].map(str::to_uppercase);
    if (left.split_ascii_whitespace()).eq(right.split_ascii_whitespace()) {
        return 1.0;
    }
    let [left, right] = [&left, &right].map(|text| {
        let words = text.split_ascii_whitespace();
        let mut pairs = Vec::from_iter(words.flat_map(|it| it.chars().zip(it.chars().skip(1))));
        pairs.sort_unstable();
        pairs
    });
    let mut others = right.iter().peekable();
    let shared = left.iter().filter(|pair| {
        while others.next_if(|other| other < pair).is_some() {}
        others.next_if_eq(pair).is_some()
    });
    2.0 * shared.count() as f64 / (left.len() + right.len()).max(1) as f64
}
