//! A relay in front of a member's port for other members. It delays what passes without changing its order.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rand::RngExt as _;
use rand_chacha::ChaCha8Rng;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

/// The longest delay.
pub(crate) const DELAY_MAX: Duration = Duration::from_millis(150);

/// Draws the delays of all relays while there is jitter.
pub(crate) type Jitter = Arc<Mutex<Option<ChaCha8Rng>>>;

/// Passes the connections of a listener on to `member`.
pub(crate) fn start(
    listener: std::net::TcpListener,
    member: SocketAddr,
    jitter: Jitter,
) -> io::Result<()> {
    listener.set_nonblocking(true)?;
    let listener = TcpListener::from_std(listener)?;
    tokio::spawn(async move {
        while let Ok((incoming, _)) = listener.accept().await {
            // A connection that fails is closed, which is how its peer learns of it.
            tokio::spawn(connect(incoming, member, Arc::clone(&jitter)));
        }
    });
    Ok(())
}

async fn connect(incoming: TcpStream, member: SocketAddr, jitter: Jitter) -> io::Result<()> {
    let outgoing = TcpStream::connect(member).await?;
    incoming.set_nodelay(true)?;
    outgoing.set_nodelay(true)?;
    let ((asked, answer), (answered, ask)) = (incoming.into_split(), outgoing.into_split());
    tokio::select! {
        ended = pass(asked, ask, &jitter) => ended,
        ended = pass(answered, answer, &jitter) => ended,
    }
}

async fn pass(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, jitter: &Jitter) -> io::Result<()> {
    let (sender, mut queue) = mpsc::channel::<(Instant, Vec<u8>)>(256);
    let read = async move {
        let mut buffer = vec![0; 64 << 10];
        while let Ok(count @ 1..) = from.read(&mut buffer).await {
            let delay = jitter
                .lock()
                .as_mut()
                .map(|dice| DELAY_MAX.mul_f64(dice.random()))
                .unwrap_or_default();
            if sender
                .send((Instant::now() + delay, buffer[..count].to_vec()))
                .await
                .is_err()
            {
                break;
            }
        }
        Ok(())
    };
    let write = async {
        while let Some((due, bytes)) = queue.recv().await {
            if due > Instant::now() {
                sleep_until(due).await;
            }
            to.write_all(&bytes).await?;
        }
        Ok(())
    };
    tokio::try_join!(read, write).map(drop)
}
