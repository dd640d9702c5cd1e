//! Three members of etcd, which does no more than to replicate keys.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::Context as _;
use tempfile::TempDir;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Endpoint;
use tonic_prost::ProstCodec;

use super::Caller;
use super::servers::{Processes, await_listener, free_address};

/// `etcdserverpb.PutRequest`, as far as it is needed.
#[derive(Clone, PartialEq, prost::Message)]
struct Put {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// `etcdserverpb.PutResponse`; what it says is not needed.
#[derive(Clone, PartialEq, prost::Message)]
struct Done {}

pub(super) struct Etcd {
    _processes: Processes,
    _directory: TempDir,
    client: SocketAddr,
}

impl Etcd {
    /// None if there is no such program.
    pub(super) fn start(program: &Path) -> anyhow::Result<Option<Self>> {
        let directory = tempfile::tempdir()?;
        let mut members = Vec::new();
        for number in 0..3 {
            members.push((number, free_address()?, free_address()?));
        }
        let listed: Vec<_> = members
            .iter()
            .map(|(number, _, peer)| format!("m{number}=http://{peer}"))
            .collect();
        let mut processes = Processes(Vec::new());
        for (number, client, peer) in &members {
            let (client, peer) = (format!("http://{client}"), format!("http://{peer}"));
            let name = format!("m{number}");
            let mut command = Command::new(program);
            command
                .args(["--name", &name, "--initial-cluster", &listed.join(",")])
                .args(["--listen-client-urls", &client])
                .args(["--advertise-client-urls", &client])
                .args(["--listen-peer-urls", &peer])
                .args(["--initial-advertise-peer-urls", &peer, "--data-dir"])
                .arg(directory.path().join(&name))
                .stdout(Stdio::null())
                .stderr(Stdio::null());
            match command.spawn() {
                Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
                started => processes.0.push(started.context("etcd cannot be run")?),
            }
        }
        for (_, client, _) in &members {
            await_listener(*client)?;
        }
        Ok(Some(Self {
            _processes: processes,
            _directory: directory,
            client: members[0].1,
        }))
    }

    pub(super) fn writer(&self, number: usize) -> anyhow::Result<Caller> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let endpoint = Endpoint::from_shared(format!("http://{}", self.client))?;
        let mut client = Grpc::new(runtime.block_on(endpoint.connect())?);
        let mut written = 0_u64;
        Ok(Box::new(move || {
            written += 1;
            let put = Put {
                key: format!("event {number} {written}").into_bytes(),
                value: written.to_string().into_bytes(),
            };
            runtime.block_on(async {
                client.ready().await?;
                let codec = ProstCodec::<Put, Done>::default();
                let path = PathAndQuery::from_static("/etcdserverpb.KV/Put");
                client.unary(tonic::Request::new(put), path, codec).await?;
                Ok(())
            })
        }))
    }
}
