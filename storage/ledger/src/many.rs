//! SHA-256 of many short messages at once.
//!
//! Each round of a hash waits for the one before, so the processor has room for several messages side by side. See
//! docs/decisions/0024-hashing-side-by-side.md.

use std::sync::LazyLock;

use crate::hash::sha256;

/// Fewer messages are hashed one by one. A small commit would find the kernel's code cold, and its widest registers switched off.
const MESSAGES_MIN: usize = 16;

/// So are longer ones: what a message has beyond those beside it, it would take alone, and some kernels are slow at that.
const MESSAGE_BYTES_MAX: usize = 247;

/// Whether the kernel that the library chooses for this processor agrees with [`sha256`].
static IS_KERNEL_RIGHT: LazyLock<bool> = LazyLock::new(|| agrees(side_by_side));

fn side_by_side(messages: &[&[u8]], hashes: &mut [[u8; 32]]) {
    // The library compares the prefixes of its messages. That of `hash_many` is empty and points nowhere, and glibc's `memcmp` for
    // AVX-512 then takes longer than a hash: its masked load has to suppress a fault. This one points to the stack: a static that is
    // never read would not do, as its page may never be mapped.
    let memory = [0; 64];
    tape_sha256::hash_many_prefixed(&std::hint::black_box(&memory)[..0], messages, hashes);
}

/// Whether a function has the right hashes for messages of all lengths, beside others and beside their like: kernels tell these apart.
fn agrees(hash_many: impl Fn(&[&[u8]], &mut [[u8; 32]])) -> bool {
    let bytes: Vec<u8> = (0..=u8::MAX).chain(0..=u8::MAX).collect();
    let lengths = 0..=MESSAGE_BYTES_MAX;
    let mixed = lengths.clone().map(|at| at * 101 % MESSAGE_BYTES_MAX);
    let alike = [45, 55, 56, 64, 65, 120, 128, MESSAGE_BYTES_MAX].map(|length| [length; 32]);
    let lengths = alike.into_iter().flatten().chain(lengths).chain(mixed);
    let messages = lengths
        .enumerate()
        .map(|(at, length)| &bytes[at % 256..][..length]);
    // The last one is left out, so that some places of a kernel stay empty.
    let mut messages: Vec<_> = messages.collect();
    messages.pop();
    let mut hashes = vec![[0; 32]; messages.len()];
    hash_many(&messages, &mut hashes);
    hashes == one_by_one(&messages)
}

fn one_by_one(messages: &[&[u8]]) -> Vec<[u8; 32]> {
    messages.iter().map(|message| sha256(message).0).collect()
}

/// The SHA-256 of each message.
pub fn sha256_each<'m>(messages: impl Iterator<Item = &'m [u8]>) -> Vec<[u8; 32]> {
    let mut messages: Vec<_> = messages.collect();
    if messages.len() < MESSAGES_MIN || !*IS_KERNEL_RIGHT {
        return one_by_one(&messages);
    }
    let long = messages.iter_mut().enumerate();
    let long = long.filter(|(_, message)| message.len() > MESSAGE_BYTES_MAX);
    let long: Vec<_> = long
        .map(|(at, message)| (at, std::mem::take(message)))
        .collect();
    let mut hashes = vec![[0; 32]; messages.len()];
    side_by_side(&messages, &mut hashes);
    for (at, message) in long {
        hashes[at] = sha256(message).0;
    }
    hashes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_number_of_messages_of_any_lengths_have_their_own_hashes() {
        assert!(*IS_KERNEL_RIGHT);
        let bytes: Vec<u8> = (0..400).map(|at| (at * 7 % 251) as u8).collect();
        for count in 0..70 {
            for (first, step) in (0..300).step_by(7).zip([0, 1, 37].into_iter().cycle()) {
                let message = |at: usize| &bytes[at..][..(first + at * step) % 300];
                let messages: Vec<_> = (0..count).map(message).collect();
                assert_eq!(sha256_each(messages.iter().copied()), one_by_one(&messages));
            }
        }
    }

    #[test]
    fn a_kernel_that_is_wrong_for_one_length_is_found_out() {
        for wrong in [0, 55, 56, 64, MESSAGE_BYTES_MAX] {
            assert!(!agrees(|messages, hashes| {
                for (message, hash) in messages.iter().zip(hashes) {
                    *hash = sha256(message).0;
                    hash[31] ^= u8::from(message.len() == wrong);
                }
            }));
        }
    }
}
