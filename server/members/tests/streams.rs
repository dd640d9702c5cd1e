//! Streams between members.

use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use retrograph_members::{AskError, Authority, MemberStream, Receive};
use retrograph_raft::{GroupId, MemberId, Request, Response};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;

use crate::fixture::{anywhere, listen, member, peer};

const BYTES: usize = 10 << 20;

type Opened = (MemberId, Bytes, MemberStream);

/// Hands streams to the test.
struct Streams(Mutex<mpsc::UnboundedSender<Opened>>);

impl Receive for Streams {
    fn answer(
        &self,
        _: MemberId,
        _: GroupId,
        _: Request,
    ) -> Pin<Box<dyn Future<Output = Response> + Send>> {
        let reason = "only streams are taken".to_owned();
        Box::pin(async { Response::Refused { reason } })
    }

    fn ask(
        &self,
        _: MemberId,
        _: &str,
        _: Bytes,
    ) -> Pin<Box<dyn Future<Output = Result<Bytes, String>> + Send>> {
        Box::pin(async { Err("only streams are taken".to_owned()) })
    }

    fn stream(&self, from: MemberId, about: Bytes, stream: MemberStream) {
        let sent = self.0.lock().send((from, about, stream));
        sent.expect("the test waits for it");
    }
}

/// Bytes that differ by where they are.
fn content(seed: u32) -> Vec<u8> {
    let numbers = (0..BYTES as u32 / 4).map(|at| at.wrapping_mul(0x9e37_79b9) ^ seed);
    numbers.flat_map(u32::to_le_bytes).collect()
}

/// Sends a content and reads one, both at the same time.
async fn exchange(stream: MemberStream, sent: Vec<u8>) -> Vec<u8> {
    let (mut reader, mut writer) = tokio::io::split(stream);
    let sending = async {
        writer.write_all(&sent).await.expect("sent");
        writer.shutdown().await.expect("ended");
    };
    let mut received = Vec::new();
    let (read, ()) = tokio::join!(reader.read_to_end(&mut received), sending);
    read.expect("it ends as it should");
    received
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stream_carries_much_both_ways_and_ends() {
    let authority = Authority::create().expect("an authority");
    let (first, second) = (member(&authority, 1), member(&authority, 2));
    let (sender, mut opened) = mpsc::unbounded_channel();
    let streams: Arc<dyn Receive> = Arc::new(Streams(Mutex::new(sender)));
    second.serve(Arc::downgrade(&streams));
    let about = Bytes::from(vec![3; 1 << 20]);
    let to = peer(&second, 2);
    let ours = first.open_stream(&to, about.clone());
    let ours = ours.await.expect("it is taken");
    let (from, told, theirs) = opened.recv().await.expect("it was opened");
    assert_eq!(from, MemberId(1));
    assert!(told == about);
    let (there, back) = (content(1), content(2));
    let ours = tokio::spawn(exchange(ours, there.clone()));
    let received = exchange(theirs, back.clone()).await;
    assert!(received == there, "changed on its way");
    assert!(ours.await.expect("no panics") == back, "changed on its way");

    // One that only vanishes has not ended.
    let ours = first.open_stream(&to, Bytes::new()).await;
    let (_, _, mut theirs) = opened.recv().await.expect("it was opened");
    drop(ours.expect("it is taken"));
    let read = theirs.read_to_end(&mut Vec::new()).await;
    read.expect_err("there may have been more");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stream_that_nobody_takes_is_refused() {
    let authority = Authority::create().expect("an authority");
    let first = member(&authority, 1);
    let credentials = authority.issue().expect("credentials");
    let second = listen(credentials, 2, anywhere()).expect("a port");
    let to = peer(&second, 2);
    let open = |about| first.open_stream(&to, about);
    let refused = open(Bytes::new()).await.expect_err("it is starting");
    let reason = "member 2 is starting".to_owned();
    assert_eq!(refused, AskError::Refused(reason));
    let much = vec![0; (1 << 20) + 1];
    let refused = open(much.into()).await.expect_err("it is too much");
    assert!(matches!(refused, AskError::Refused(_)), "{refused:?}");
    second.close();
    let gone = open(Bytes::new()).await.expect_err("it is closed");
    assert!(matches!(gone, AskError::Unreachable(_)), "{gone:?}");
}
