//! Turns settings into the options of the database and of the listeners.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use retrograph_bolt::limits::{Limits, MessageLimits};
use retrograph_config::{Bytes, CertificateName, Presence, Settings};
use retrograph_net::client_certificate::{ClientCertificates, UserName};
use retrograph_net::tls::TlsFiles;
use retrograph_net::{
    Access, AdmissionSettings, Options, TurnOptions, allow_open_files, bolt, grpc, http,
    machine_bytes, traces,
};
use retrograph_server::Caches;
use tracing::warn;

/// The sizes of the caches. Those that are not set follow the memory of the machine.
pub(crate) fn caches(settings: &retrograph_config::settings::Caches) -> Caches {
    let unless_set = machine_bytes().map_or_else(Caches::default, Caches::for_memory);
    let or = |set: Option<Bytes>, unless_set| set.map_or(unless_set, Bytes::size);
    Caches {
        image_bytes_max: or(settings.image_bytes_max, unless_set.image_bytes_max),
        block_bytes_max: or(settings.block_bytes_max, unless_set.block_bytes_max),
        write_buffer_bytes_max: or(
            settings.write_buffer_bytes_max,
            unless_set.write_buffer_bytes_max,
        ),
        plan_bytes_max: or(settings.plan_bytes_max, unless_set.plan_bytes_max),
    }
}

/// What the settings say about serving.
pub(crate) fn options(settings: &Settings, access: Access) -> Options {
    Options {
        bolt: Some(bolt_options(settings)),
        grpc: grpc_options(settings),
        http: http_options(&settings.http),
        default_graph: settings.general.default_graph.clone(),
        tls: tls_files(settings),
        client_certificates: client_certificates(settings),
        is_plaintext_exposed: settings.access.plaintext,
        connections_max: connections_max(settings.server.connections_max),
        workers_max: settings.server.workers_max,
        turns: turns(&settings.admission),
        traces: trace_options(&settings.traces),
        extensions: crate::extensions(settings),
        ..Options::new(access)
    }
}

/// Where the console is served unless `http.listen` is set. The port is that of Neo4j.
pub const CONSOLE_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 7474);

pub(crate) fn http_options(settings: &retrograph_config::settings::Http) -> http::Options {
    http::Options {
        listen: settings
            .listen
            .or(settings.console.then_some(CONSOLE_ADDRESS)),
        metrics: settings.metrics,
        client_time: settings.client_time,
        console: settings.console.then_some(http::ConsoleOptions {
            transaction_idle: settings.transaction_idle,
            transactions_max: settings.transactions_max,
            session_idle: settings.session_idle,
            session_lifetime: settings.session_lifetime,
        }),
    }
}

/// How many connections there may be with as many open files as the system allows.
fn connections_max(wanted: usize) -> usize {
    let allowed = allow_open_files(wanted);
    if let (Some(open_files), true) = (allowed.max, allowed.connections_max < wanted) {
        warn!(
            wanted,
            connections_max = allowed.connections_max,
            open_files,
            "fewer connections than wanted, as the system allows too few open files: raise its limit (ulimit -n, \
             LimitNOFILE) or lower server.connections_max"
        );
    }
    allowed.connections_max
}

fn turns(settings: &retrograph_config::settings::Admission) -> TurnOptions {
    let small = |size: usize| u32::try_from(size).unwrap_or(u32::MAX);
    let unless_set = AdmissionSettings::default();
    TurnOptions {
        admission: AdmissionSettings {
            slots: settings.slots.map_or(unless_set.slots, small),
            queued_max: settings.queued_max,
            tenant_queued_max: small(settings.tenant_queued_max),
            wait_max: settings.wait_max,
            memory_bytes_max: settings
                .memory_bytes_max
                .map_or(unless_set.memory_bytes_max, Bytes::size),
        },
        slow_query: Some(settings.slow_query),
    }
}

fn trace_options(settings: &retrograph_config::settings::Traces) -> Option<traces::Options> {
    let endpoint = settings.endpoint.as_ref()?;
    Some(traces::Options {
        endpoint: endpoint.as_str().to_owned(),
        sample_ratio: settings.sample_ratio.0,
        tells_text: settings.query_text,
    })
}

fn grpc_options(settings: &Settings) -> Option<grpc::Options> {
    let of = &settings.grpc;
    let is_plain = settings.tls.certificate.is_none();
    let has_plain = of
        .listen
        .is_some_and(|at| is_plain && at.ip().is_loopback());
    let asks_for_certificates = settings.tls.client_certificates == Presence::Required;
    let is_local = of.local && !has_plain && !asks_for_certificates;
    let local = is_local.then_some(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)));
    Some(grpc::Options {
        listen: of.listen,
        local,
        first_call_time: of.first_call_time,
        message_bytes_max: of.message_bytes_max.size(),
        stall: settings.server.stall,
        transaction_idle: of.transaction_idle,
        transactions_max: of.transactions_max,
    })
}

fn bolt_options(settings: &Settings) -> bolt::Options {
    let (stall, driver_timeout) = (settings.server.stall, Some(settings.cluster.driver_timeout));
    let settings = &settings.bolt;
    let options = bolt::Options::new(settings.listen);
    let limits = Limits {
        authenticated: MessageLimits {
            bytes_max: settings.message_bytes_max.size(),
            depth_max: settings.message_depth_max,
            memory_bytes_max: settings.message_memory_max.size(),
        },
        authentication_time: settings.authentication_time,
        queued_messages_max: settings.queued_messages_max,
        queued_bytes_max: settings.queued_bytes_max.size(),
        open_results_max: settings.open_results_max,
        ..options.limits
    };
    bolt::Options {
        advertised: settings.advertise.clone(),
        worker_idle: settings.worker_idle,
        driver_timeout,
        stall,
        kept_bytes_max: settings.kept_bytes_max.size(),
        limits,
        ..options
    }
}

/// The files of the certificate, if connections are to be encrypted.
pub(crate) fn tls_files(settings: &Settings) -> Option<TlsFiles> {
    let (certificate, key) = (settings.tls.certificate.clone(), settings.tls.key.clone());
    certificate
        .zip(key)
        .map(|(certificate, key)| TlsFiles { certificate, key })
}

/// How clients are asked for certificates, if they are.
pub(crate) fn client_certificates(settings: &Settings) -> Option<ClientCertificates> {
    let tls = &settings.tls;
    let authorities = tls.client_authorities.clone()?;
    Some(ClientCertificates {
        authorities,
        revocations: tls.client_revocations.clone(),
        is_required: tls.client_certificates == Presence::Required,
        user: match tls.client_user {
            CertificateName::CommonName => UserName::CommonName,
            CertificateName::Email => UserName::Email,
            CertificateName::Dns => UserName::Dns,
            CertificateName::Uri => UserName::Uri,
        },
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use retrograph_config::{Sources, load};

    use super::*;

    fn settings(flags: &[(&str, &str)]) -> Settings {
        let sources = Sources {
            flags: flags.iter().map(|(k, v)| ((*k).into(), v.into())).collect(),
            ..Sources::default()
        };
        let loaded = load(&sources);
        loaded.settings.expect("nothing is wrong with them")
    }

    fn open() -> Access {
        Access::Open {
            actor: "test".into(),
        }
    }

    #[test]
    fn limits_reach_the_protocols_they_are_about() {
        let set = settings(&[
            ("server.stall", "3s"),
            ("grpc.listen", "127.0.0.1:0"),
            ("grpc.message_bytes_max", "1MiB"),
            ("grpc.transaction_idle", "5s"),
            ("grpc.transactions_max", "7"),
            ("traces.endpoint", "http://collector:4317"),
            ("traces.sample_ratio", "0.25"),
            ("traces.query_text", "true"),
        ]);
        let options = options(&set, open());
        let bolt = options.bolt.expect("it is always spoken");
        assert_eq!(bolt.stall, Duration::from_secs(3));
        let grpc = options.grpc.expect("it has an address");
        assert_eq!(grpc.stall, Duration::from_secs(3));
        assert_eq!(grpc.message_bytes_max, 1 << 20);
        assert_eq!(grpc.transaction_idle, Duration::from_secs(5));
        assert_eq!(grpc.transactions_max, 7);
        let traces = traces::Options {
            endpoint: "http://collector:4317".to_owned(),
            sample_ratio: 0.25,
            tells_text: true,
        };
        assert_eq!(options.traces, Some(traces));
    }

    /// What a server does whose owner sets nothing is what one does that is started by a program.
    #[test]
    fn defaults_are_declared_as_they_are() {
        let listen = "127.0.0.1:0".parse().expect("an address");
        let options = options(&settings(&[("grpc.listen", "127.0.0.1:0")]), open());
        assert_eq!(options.traces, None);
        let grpc = options.grpc.expect("it has an address");
        let usual = grpc::Options::new(listen);
        assert_eq!(
            (
                grpc.message_bytes_max,
                grpc.stall,
                grpc.transaction_idle,
                grpc.transactions_max
            ),
            (
                usual.message_bytes_max,
                usual.stall,
                usual.transaction_idle,
                usual.transactions_max
            )
        );
        let bolt = options.bolt.expect("it is always spoken");
        let usual = bolt::Options::new(listen);
        assert_eq!(
            (bolt.stall, bolt.worker_idle, bolt.kept_bytes_max),
            (usual.stall, usual.worker_idle, usual.kept_bytes_max)
        );
    }
}
