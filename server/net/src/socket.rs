//! A connection as the protocols see it: encrypted or not.

use std::io;
use std::net::{Shutdown, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;
use tracing::info;

use crate::client_certificate::{Authorities, Certified};
use crate::tcp::Tcp;

/// After how long without anything heard a client is asked whether it is still there, how often it is asked
/// then, and how often in vain before the connection is given up.
const SILENCE: Duration = Duration::from_secs(60);
const ASK_PERIOD: Duration = Duration::from_secs(15);
const ASK_COUNT: u32 = 4;

/// Has the system find out when a client is gone without a word: its machine lost power, or the network a cable.
/// What such a connection holds would be held for ever otherwise.
///
/// There is no limit on what stays unacknowledged (`TCP_USER_TIMEOUT`): it would also end the connection of a client
/// that is there and busy with what it has read. How long that may last is decided above, by `server.stall`.
pub(crate) fn keep_alive(socket: &TcpStream) {
    let socket = SockRef::from(socket);
    let asking = TcpKeepalive::new()
        .with_time(SILENCE)
        .with_interval(ASK_PERIOD)
        .with_retries(ASK_COUNT);
    // A socket that cannot do it is as good as it is.
    let _ = socket.set_tcp_keepalive(&asking);
}

/// A connection that is open, TLS agreed on where there is any.
pub(crate) enum Socket {
    /// In plain text.
    Plain(Tcp),
    /// Encrypted.
    Tls {
        /// The connection.
        socket: Box<TlsStream<Tcp>>,
        /// Whom the certificate of the client is of, if it has shown one.
        certified: Option<Certified>,
    },
}

impl Socket {
    /// The address to which the client came.
    pub(crate) fn local_address(&self) -> Option<SocketAddr> {
        let socket = match self {
            Self::Plain(socket) => socket,
            Self::Tls { socket, .. } => socket.get_ref().0,
        };
        socket.local_address()
    }

    /// Has a protocol serve the connection. If the client's certificate is revoked meanwhile, the connection is shut down, and the
    /// protocol cleans up as after a client that has left.
    pub(crate) async fn serve_while_trusted<S: Future<Output = ()>>(
        self,
        authorities: Option<Arc<Authorities>>,
        serve: impl FnOnce(Self) -> S,
    ) {
        let shown = match &self {
            Self::Tls { socket, .. } => {
                let (tcp, session) = socket.get_ref();
                session
                    .peer_certificates()
                    .map(|chain| (chain.to_vec(), tcp.handle()))
            }
            Self::Plain(_) => None,
        };
        let revocation = async {
            if let (Some(authorities), Some((chain, handle))) = (authorities, shown) {
                // A connection that could not be shut down is not served.
                let Ok(handle) = handle else { return };
                authorities.rejection_of(&chain).await;
                info!(
                    "a connection is closed, because its client certificate is no longer accepted"
                );
                // It fails only if the connection has ended already.
                let _ = handle.shutdown(Shutdown::Both);
            }
            std::future::pending().await
        };
        tokio::select! {
            () = serve(self) => {}
            () = revocation => {}
        }
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(socket) => Pin::new(socket).poll_read(context, buffer),
            Self::Tls { socket, .. } => Pin::new(socket).poll_read(context, buffer),
        }
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain(socket) => Pin::new(socket).poll_write(context, bytes),
            Self::Tls { socket, .. } => Pin::new(socket).poll_write(context, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffers: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain(socket) => Pin::new(socket).poll_write_vectored(context, buffers),
            Self::Tls { socket, .. } => Pin::new(socket).poll_write_vectored(context, buffers),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Self::Plain(socket) => socket.is_write_vectored(),
            Self::Tls { socket, .. } => socket.is_write_vectored(),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(socket) => Pin::new(socket).poll_flush(context),
            Self::Tls { socket, .. } => Pin::new(socket).poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(socket) => Pin::new(socket).poll_shutdown(context),
            Self::Tls { socket, .. } => Pin::new(socket).poll_shutdown(context),
        }
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[tokio::test]
    async fn clients_that_vanish_are_found_out_by_the_system() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0")
            .await
            .expect("a port");
        let address = listener.local_addr().expect("it has one");
        let _client = TcpStream::connect(address).await.expect("it listens");
        let (socket, _) = listener.accept().await.expect("a connection");
        keep_alive(&socket);
        let socket = SockRef::from(&socket);
        assert!(socket.keepalive().expect("known"));
        assert_eq!(socket.tcp_keepalive_time().expect("known"), SILENCE);
        assert_eq!(socket.tcp_keepalive_interval().expect("known"), ASK_PERIOD);
        assert_eq!(socket.tcp_keepalive_retries().expect("known"), ASK_COUNT);
        let unread = socket.tcp_user_timeout().expect("known");
        assert_eq!(unread, None, "who does not read may be busy");
    }
}
