//! A relay in front of a member's port for the other members. It holds back what passes a link that is cut, as a network that drops
//! packets does until they are sent again.

use std::collections::BTreeSet;
use std::io::{self, Read as _, Write as _};
use std::net::{IpAddr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use parking_lot::{Condvar, Mutex};

/// The links that are cut, each by the addresses of its members in their order.
#[derive(Default)]
pub(super) struct Links {
    cut: Mutex<BTreeSet<[IpAddr; 2]>>,
    healed: Condvar,
}

fn link(one: IpAddr, other: IpAddr) -> [IpAddr; 2] {
    [one.min(other), one.max(other)]
}

impl Links {
    pub(super) fn cut(&self, one: IpAddr, other: IpAddr) {
        self.cut.lock().insert(link(one, other));
    }

    pub(super) fn heal(&self) {
        self.cut.lock().clear();
        self.healed.notify_all();
    }

    fn await_whole(&self, link: [IpAddr; 2]) {
        self.healed
            .wait_while(&mut self.cut.lock(), |cut| cut.contains(&link));
    }
}

/// See the module. It takes connections until it is dropped.
pub(super) struct Relay {
    address: SocketAddr,
    is_over: Arc<AtomicBool>,
}

impl Relay {
    /// Passes the connections to an address on to `member`.
    pub(super) fn start(
        address: SocketAddr,
        member: SocketAddr,
        links: &Arc<Links>,
    ) -> io::Result<Self> {
        let (listener, is_over) = (TcpListener::bind(address)?, Arc::<AtomicBool>::default());
        let (links, is_dropped) = (Arc::clone(links), Arc::clone(&is_over));
        thread::spawn(move || {
            for incoming in listener
                .incoming()
                .flatten()
                .take_while(|_| !is_dropped.load(Ordering::Relaxed))
            {
                let links = Arc::clone(&links);
                // A connection that fails is closed, which is how its peer learns of it.
                thread::spawn(move || connect(&incoming, member, &links));
            }
        });
        Ok(Self { address, is_over })
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        // This wakes the thread that listens.
        let _ = TcpStream::connect(self.address);
    }
}

fn connect(incoming: &TcpStream, member: SocketAddr, links: &Links) -> io::Result<()> {
    let link = link(incoming.peer_addr()?.ip(), member.ip());
    links.await_whole(link);
    let outgoing = TcpStream::connect(member)?;
    let pass = |mut from: &TcpStream, mut to: &TcpStream| {
        let mut buffer = [0; 16 << 10];
        let _ = to.set_nodelay(true);
        loop {
            let count = from.read(&mut buffer).unwrap_or(0);
            links.await_whole(link);
            if count == 0 || to.write_all(&buffer[..count]).is_err() {
                return to.shutdown(Shutdown::Both);
            }
        }
    };
    thread::scope(|scope| {
        scope.spawn(|| pass(incoming, &outgoing));
        pass(&outgoing, incoming)
    })
}
