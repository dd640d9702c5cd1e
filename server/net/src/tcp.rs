//! A TCP connection that the runtime watches, or else a thread that [polls its task](crate::shared_task).
//!
//! While such a thread reads it, it is taken out of the runtime: else what arrives would wake both. Whenever the runtime reads
//! it, or a write has to wait, it is put back.

use std::cell::RefCell;
use std::io::{self, ErrorKind, IoSlice, Read, Write};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

/// See the module.
pub(crate) struct Tcp {
    socket: Watched,
    is_write_blocked: bool,
}

/// Who waits for a socket.
enum Watched {
    ByRuntime(TcpStream),
    ByThread(Arc<std::net::TcpStream>),
    /// It was lost on the way from one to the other.
    Lost,
}

/// What a thread and the connection whose task it polls tell each other.
struct Polling {
    /// Whether reading is worth a try.
    is_readable: bool,
    /// The socket that the task waits to read.
    awaited: Option<Awaited>,
}

thread_local! {
    static POLLING: RefCell<Option<Polling>> = const { RefCell::new(None) };
}

/// A socket that nobody watches but the thread that has this. It is to be dropped before the task is polled again.
pub(crate) struct Awaited(Arc<std::net::TcpStream>);

impl Awaited {
    /// Waits until there is something to read, or the connection has ended. False if the time has passed.
    pub(crate) fn wait(self, time: Duration) -> bool {
        let mut sockets = [PollFd::new(&*self.0, PollFlags::IN)];
        let time = Timespec::try_from(time).unwrap_or_default();
        poll(&mut sockets, Some(&time)).is_ok_and(|ready| ready > 0)
    }
}

/// Runs what polls a task in this thread; gives the socket that the task then waits to read, if it does.
pub(crate) fn poll_directly(is_readable: bool, poll: impl FnOnce()) -> Option<Awaited> {
    POLLING.set(Some(Polling {
        is_readable,
        awaited: None,
    }));
    poll();
    POLLING.take()?.awaited
}

/// Looks at what the polling thread is told; `None` on a thread of the runtime.
fn polling<T>(with: impl FnOnce(&mut Polling) -> T) -> Option<T> {
    POLLING.with_borrow_mut(|polling| polling.as_mut().map(with))
}

impl Tcp {
    pub(crate) const fn new(socket: TcpStream) -> Self {
        Self {
            socket: Watched::ByRuntime(socket),
            is_write_blocked: false,
        }
    }

    /// The address to which the client came.
    pub(crate) fn local_address(&self) -> Option<SocketAddr> {
        match &self.socket {
            Watched::ByRuntime(socket) => socket.local_addr().ok(),
            Watched::ByThread(socket) => socket.local_addr().ok(),
            Watched::Lost => None,
        }
    }

    /// A second handle of the connection, by which it can be shut down while a protocol owns the first.
    pub(crate) fn handle(&self) -> io::Result<socket2::Socket> {
        match &self.socket {
            Watched::ByRuntime(socket) => SockRef::from(socket).try_clone(),
            Watched::ByThread(socket) => SockRef::from(&**socket).try_clone(),
            Watched::Lost => Err(ErrorKind::NotConnected.into()),
        }
    }

    fn by_runtime(&mut self) -> io::Result<Pin<&mut TcpStream>> {
        if matches!(self.socket, Watched::ByThread(_))
            && let Watched::ByThread(socket) = std::mem::replace(&mut self.socket, Watched::Lost)
        {
            polling(|polling| polling.awaited = None);
            let socket = Arc::into_inner(socket).ok_or(ErrorKind::ResourceBusy)?;
            self.socket = Watched::ByRuntime(TcpStream::from_std(socket)?);
        }
        match &mut self.socket {
            Watched::ByRuntime(socket) => Ok(Pin::new(socket)),
            _ => Err(ErrorKind::NotConnected.into()),
        }
    }

    fn by_thread(&mut self) -> io::Result<&Arc<std::net::TcpStream>> {
        if matches!(self.socket, Watched::ByRuntime(_))
            && let Watched::ByRuntime(socket) = std::mem::replace(&mut self.socket, Watched::Lost)
        {
            self.socket = Watched::ByThread(Arc::new(socket.into_std()?));
        }
        match &self.socket {
            Watched::ByThread(socket) => Ok(socket),
            _ => Err(ErrorKind::NotConnected.into()),
        }
    }
}

/// Whether a call is to be made again later.
fn must_wait(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted)
}

impl AsyncRead for Tcp {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let tcp = self.get_mut();
        let is_readable = polling(|polling| std::mem::take(&mut polling.is_readable));
        let Some(is_readable) = is_readable.filter(|_| !tcp.is_write_blocked) else {
            return tcp.by_runtime()?.poll_read(context, buffer);
        };
        let socket = tcp.by_thread()?;
        if is_readable {
            match (&**socket).read(buffer.initialize_unfilled()) {
                Err(error) if must_wait(&error) => {}
                read => {
                    buffer.advance(read?);
                    polling(|polling| polling.is_readable = buffer.remaining() == 0);
                    return Poll::Ready(Ok(()));
                }
            }
        }
        polling(|polling| polling.awaited = Some(Awaited(Arc::clone(socket))));
        Poll::Pending
    }
}

impl AsyncWrite for Tcp {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffers: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let tcp = self.get_mut();
        if let Watched::ByThread(socket) = &tcp.socket {
            let written = match buffers {
                [one] => (&**socket).write(one),
                _ => (&**socket).write_vectored(buffers),
            };
            if !written.as_ref().is_err_and(must_wait) {
                return Poll::Ready(written);
            }
        }
        let written = match buffers {
            [one] => tcp.by_runtime()?.poll_write(context, one),
            _ => tcp.by_runtime()?.poll_write_vectored(context, buffers),
        };
        tcp.is_write_blocked = written.is_pending();
        written
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        // What was written is with the system.
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().by_runtime()?.poll_shutdown(context)
    }
}
