//! The settings there are.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::declaration::{Declaration, Section, settings};
use crate::load::Reader;
use crate::value::{Bytes, CertificateName, Endpoint, LogFormat, LogLevel, Presence, Ratio, Value};

settings! {
    /// The data and what clients find in it.
    [""] general: General {
        /// The data directory.
        data: PathBuf = "retrograph-data";
        /// The graph of clients that name none; made if there is none of that name. Not set: the only
        /// graph there is, or `neo4j`, which is made if there is none at all.
        default_graph: Option<String>, flag "graph";
        /// The folder whose files LOAD CSV may read, as file:///name.csv. Not set: none may be read.
        import_dir: Option<PathBuf>;
        /// The hosts from which LOAD CSV and `apoc.load.json` may read over HTTPS, between commas: `example.org`,
        /// `*.example.org`, `example.org:8443`. Redirects are held to the list too. Not set: none.
        import_hosts: Option<String>;
        /// The authorities that vouch for those hosts, in PEM. Not set: those that the system trusts.
        import_authority: Option<PathBuf>;
        /// The largest file that a query downloads.
        import_bytes_max: Bytes = "1GiB";
        /// Let LOAD CSV ignore the fields of a line beyond those of the header, as Neo4j does.
        import_extra_fields: bool = "false";
        /// Let LOAD CSV read a backslash and a quote within quotes as a quote, as Neo4j does.
        import_backslash_escapes: bool = "false";
        /// The highest format of stores that is written, 5 or more, so that an upgrade can be taken back. One member
        /// holds a whole cluster back. Not set: the newest that all members know.
        format_level: Option<usize>;
        /// The region in which this server runs, for residency rules and for policies. Not set: none, or in a cluster as before.
        region: Option<String>;
    }

    /// Who may connect.
    ["access"] access: Access {
        /// Ask nobody who they are: whoever can connect may do everything. On loopback addresses only.
        open: bool = "false", flag "no-auth";
        /// With open access: who commits, as recorded with commits. Not set: the user of the system.
        actor: Option<String>, flag "actor";
        /// The identity providers whose tokens (JWT) are accepted, in a JSON file. Not set: none are.
        token_issuers: Option<PathBuf>, flag "token-issuers";
        /// Let other machines connect without TLS, passwords crossing the network as they are.
        plaintext: bool = "false", flag "allow-plaintext";
        /// In a cluster: let users read at this member however long ago it last reached a majority, although their
        /// rights may have been revoked since. Otherwise they may for one minute, and not after a restart.
        trust_stale_users: bool = "false", flag "trust-stale-users";
    }

    /// The certificate with which connections of clients are encrypted. New files are noticed within
    /// seconds.
    ["tls"] tls: Tls {
        /// The chain in PEM, the server's own certificate first. Not set: connections are not encrypted.
        certificate: Option<PathBuf>;
        /// The private key of the certificate, in PEM.
        key: Option<PathBuf>;
        /// The authorities of clients' certificates, in PEM. Not set: clients are not asked for certificates.
        client_authorities: Option<PathBuf>;
        /// Lists of clients' certificates that their authorities have revoked (CRL), in PEM; each authority then
        /// needs one. Not set: no certificate is revoked.
        client_revocations: Option<PathBuf>;
        /// Whether clients have to show a certificate: `optional` or `required`.
        client_certificates: Presence = "optional";
        /// What of a client's certificate names the user: `common-name`, `email`, `dns` or `uri`.
        client_user: CertificateName = "common-name";
    }

    /// The key that signs receipts and tree heads.
    ["receipts"] receipts: Receipts {
        /// The file with the passphrase that seals it, best on another volume. Not set: it is sealed with machine.key in
        /// the data directory.
        passphrase_file: Option<PathBuf>;
    }

    /// Backups in repositories, and the archive of the log. Commands that use a repository themselves heed these settings too.
    ["backup"] backup: Backup {
        /// The repository that the server keeps current, such as s3://bucket/prod. It is the same on all members. Not set:
        /// backups are made only on request.
        repository: Option<String>;
        /// The file with the key of the repository, from `retrograph backup key`. Not set: backup.key in the data directory.
        key_file: Option<PathBuf>;
        /// A file with lines such as AWS_ACCESS_KEY_ID=…, which take precedence over the environment. Not set: none.
        credentials_file: Option<PathBuf>;
        /// Ask the cloud's metadata service if there are no other credentials.
        metadata_service: bool = "false";
        /// A backup is made once in each period of this length.
        interval: Duration = "24h", from "1s" to "8760h";
        /// By how much the periods are shifted from midnight UTC. With "2h", the daily backup begins at 02:00 UTC.
        offset: Duration = "0s", from "0s" to "8760h";
        /// How far back a restore has to reach, such as "30d". Older backups and log are pruned. Not set: nothing is pruned.
        keep: Option<Duration>;
        /// Upload the log continuously, so that a restore reaches any moment.
        archive: bool = "true";
        /// How often new log is uploaded. This time and one upload are lost with the cluster.
        archive_interval: Duration = "1s", from "50ms" to "1h";
        /// How much log of one graph is kept while the repository cannot be reached. Beyond that, the archive gets a gap.
        log_bytes_max: Bytes = "4GiB", from "1MiB" to "1024TiB";
        /// The rate at which one backup or restore transfers files at most, per second. Not set: no limit.
        bandwidth: Option<Bytes>;
        /// A backup uploads unchanged data again if its object has this age. It is for buckets with Object Lock. Not set: never.
        renew_after: Option<Duration>;
    }

    /// Cold history in object stores. `retrograph retention set` says which graphs have some, and where.
    ["cold"] cold: Cold {
        /// A file with lines such as AWS_ACCESS_KEY_ID=…, which take precedence over the environment. Not set: none.
        credentials_file: Option<PathBuf>;
        /// Ask the cloud's metadata service if there are no other credentials.
        metadata_service: bool = "false";
        /// The memory for rows that were read from cold files.
        cache_bytes_max: Bytes = "256MiB", from "1MiB" to "1024TiB";
        /// For how long such rows are used before they are read again.
        cache_time: Duration = "10m", from "0s" to "8760h";
        /// How often a server looks for history that is due to move.
        interval: Duration = "1m", from "100ms" to "24h";
        /// How long a file stays in its store after the last graph has let go of it. Queries and backups must end within this time.
        delete_after: Duration = "24h", from "0s" to "8760h";
    }

    /// What all listeners share.
    ["server"] server: Server {
        /// Connections there may be; further ones are refused. There are fewer where the system does not allow
        /// as many open files.
        connections_max: usize = "10000", from "1" to "1000000";
        /// Queries and open transactions there may be at the same time, each with a thread of its own.
        workers_max: usize = "1000", from "1" to "100000";
        /// How long a client of Bolt or gRPC may read nothing of what is sent to it; then what it asked for ends.
        stall: Duration = "10m", from "100ms" to "24h";
    }

    /// When queries run and what they take together. Tenants and users have limits of their own.
    ["admission"] admission: Admission {
        /// Queries that run at the same time. Not set: 8 for each core, at least 16.
        slots: Option<usize>;
        /// Queries that may wait for their turn; further ones are rejected.
        queued_max: usize = "1000", from "0" to "1000000";
        /// Queries of one tenant that may wait, unless its limits say.
        tenant_queued_max: usize = "200", from "0" to "1000000";
        /// How long a query waits at most.
        wait_max: Duration = "10s", from "0s" to "1h";
        /// The memory that all queries may take together. Not set: half of what the machine or its control
        /// group has.
        memory_bytes_max: Option<Bytes>;
        /// Queries that take this long are recorded as slow.
        slow_query: Duration = "1s", from "0s" to "24h";
    }

    /// Single queries.
    ["engine"] engine: Engine {
        /// The memory that one query may take, if the limits of its user, its tenant and the server leave it that much.
        /// Commands that open the data directory themselves heed the variable too.
        memory_bytes_max: Bytes = "1GiB", from "1MiB" to "1024TiB";
        /// The disk space that all queries together may take for sorts, aggregations, hash joins and changes that exceed their memory.
        /// They never take more than half of the free space. 0: such a query fails. Commands that open the data directory
        /// themselves heed the variable too.
        spill_bytes_max: Bytes = "64GiB", from "0" to "1024TiB";
        /// The memory from which on the changes of a transaction are staged on disk. They are staged earlier if they take an eighth of
        /// the query's memory. Commands that open the data directory themselves heed the variable too.
        staging_bytes: Bytes = "64MiB", from "0" to "1024TiB";
        /// The optimiser rules that are switched off, separated by commas, or `all`. Queries give the same rows without
        /// them, but more slowly. Commands that open the data directory themselves heed the variable too.
        disabled_rules: Option<String>;
    }

    /// Memory for what is kept at hand of all graphs, beside that of queries.
    ["caches"] caches: Caches {
        /// Read images: arrays of what is read often. Not set: a quarter of the memory that the machine or its
        /// control group has; 0: none are kept.
        image_bytes_max: Option<Bytes>;
        /// Blocks of files of rows. Not set: a sixteenth.
        block_bytes_max: Option<Bytes>;
        /// Rows that are not in files yet. Not set: a sixty-fourth, at least 16MiB and at most 512MiB.
        write_buffer_bytes_max: Option<Bytes>;
        /// Plans of statements. Not set: a part of 128, at least 4MiB and at most 64MiB.
        plan_bytes_max: Option<Bytes>;
    }

    /// Drivers that speak Bolt.
    ["bolt"] bolt: Bolt {
        /// Where drivers connect; port 0 takes a free one.
        listen: SocketAddr = "127.0.0.1:7687", flag "listen";
        /// Where drivers are told to find the server, as HOST:PORT. Not set: where they found it.
        advertise: Option<String>, flag "advertise";
        /// A connection that has nothing open for this long gives its thread back.
        worker_idle: Duration = "10s", from "10ms" to "24h";
        /// What the rows may take that are kept of unread results of a transaction while its next query
        /// runs.
        kept_bytes_max: Bytes = "64MiB", from "64KiB" to "1TiB";
        /// The longest message of a client that has logged in.
        message_bytes_max: Bytes = "64MiB", from "64KiB" to "1GiB";
        /// How deep lists and maps of a message may be nested.
        message_depth_max: usize = "100", from "8" to "1000";
        /// The memory that the values of a message may take.
        message_memory_max: Bytes = "256MiB", from "1MiB" to "1TiB";
        /// How long a client may take to agree on TLS, and then to log in.
        authentication_time: Duration = "30s", from "100ms" to "1h";
        /// Messages of a connection that may wait while one is executed.
        queued_messages_max: usize = "1000", from "1" to "100000";
        /// Bytes of those messages.
        queued_bytes_max: Bytes = "1MiB", from "4KiB" to "1GiB";
        /// Results of one transaction that may be open.
        open_results_max: usize = "1000", from "1" to "100000";
    }

    /// Clients that speak gRPC.
    ["grpc"] grpc: Grpc {
        /// Where clients connect; port 0 takes a free one. Not set: nowhere.
        listen: Option<SocketAddr>;
        /// Serve commands that name the data directory on this machine, such as `retrograph shell --data DIR`: on a
        /// free port of 127.0.0.1, in plain text, with a login as everywhere. Not where clients have to show
        /// certificates.
        local: bool = "true";
        /// How long a connection may take to agree on TLS, and then to its first call that is let in.
        first_call_time: Duration = "30s", from "100ms" to "1h";
        /// The longest message of a client.
        message_bytes_max: Bytes = "16MiB", from "64KiB" to "1GiB";
        /// How long a transaction may wait for its next call; clients may ask for less. Then it is rolled
        /// back.
        transaction_idle: Duration = "1m", from "100ms" to "24h";
        /// Transactions of several queries that may be open.
        transactions_max: usize = "1000", from "1" to "100000";
    }

    /// The cluster that the data directory belongs to, if it does.
    ["cluster"] cluster: Cluster {
        /// Where to listen for the other members. Not set: at the address that they know, if it is one of this
        /// machine's, else on its port at all of them.
        listen: Option<SocketAddr>, flag "cluster-listen";
        /// Where the other members reach this one from now on. Not set: as before.
        address: Option<String>, flag "cluster-address";
        /// Refuse to start unless the data directory belongs to a cluster, so that an empty volume never becomes a server of its own.
        required: bool = "false";
        /// Bolt drivers give a member up if it is silent for this long; a member that is busy sends signs of life. 0s: they wait.
        driver_timeout: Duration = "5s", from "0s" to "1h";
        /// Spread the leaders of graphs over the members. A member with `false` leads graphs only as the leader of the cluster, and then leads all.
        balance_leaders: bool = "false";
    }

    /// What the server says of itself on standard error. Never what users write or send: no statements, no
    /// values, no passwords, tokens or keys.
    ["log"] log: Log {
        /// From which level on: `error`, `warn`, `info` or `debug`.
        level: LogLevel = "info";
        /// How lines are written: `text`, or `json`, one object a line.
        format: LogFormat = "text";
    }

    /// Health for probes and metrics for scrapers, which are served in plain text and without logins. Optionally
    /// also the console and the Query API, which have the same logins and TLS as Bolt.
    ["http"] http: Http {
        /// Where /health/live, /health/ready, /build and the ledgers are served. Not set: nowhere, or
        /// 127.0.0.1:7474 with http.console.
        listen: Option<SocketAddr>;
        /// Where /metrics is told; may be the same address. Not set: nowhere.
        metrics: Option<SocketAddr>;
        /// How long a client may take over the head of a request, to come with the next one, and to read
        /// something of an answer.
        client_time: Duration = "10s", from "100ms" to "1h";
        /// Serve the console and the HTTP Query API at http.listen.
        console: bool = "false";
        /// A transaction of the Query API is rolled back after this long without a request.
        transaction_idle: Duration = "60s", from "100ms" to "24h";
        /// How many transactions of the Query API may be open. One user may have half of them.
        transactions_max: usize = "250", from "1" to "100000";
        /// A session of the console ends after this long without a request.
        session_idle: Duration = "1h", from "1s" to "720h";
        /// A session of the console ends this long after its login.
        session_lifetime: Duration = "12h", from "1s" to "720h";
    }

    /// The usage record, from which reports, forecasts and metering are made, and the sampling of receipts.
    ["usage"] usage: Usage {
        /// Record what each tenant uses, hour by hour.
        record: bool = "true";
        /// How often the counts are written and receipts are sampled. A member that is killed loses the counts since then.
        interval: Duration = "1m", from "100ms" to "15m";
        /// The share of new receipts that are verified and replayed in the background, at most 100 of a graph in one interval.
        sample_ratio: Ratio = "0.01", from "0" to "1";
    }

    /// Traces of single requests, sent to an OpenTelemetry collector by OTLP over gRPC. Never values of
    /// queries, rows or secrets.
    ["traces"] traces: Traces {
        /// The collector, such as http://127.0.0.1:4317, or https:// where its certificate is of an authority
        /// that the system knows. Not set: no traces are kept.
        endpoint: Option<Endpoint>;
        /// The share of traces that are kept, of those that no client decided on.
        sample_ratio: Ratio = "1", from "0" to "1";
        /// Tell queries as well, without their literals. Names of labels, properties and variables remain, and
        /// whoever reads traces reads them.
        query_text: bool = "false";
    }
}

impl Settings {
    /// Settings that do not go together: the key of the one to change, and what is wrong.
    pub(crate) fn contradictions(&self) -> Vec<(&'static str, &'static str)> {
        let mut found = Vec::new();
        match (&self.tls.certificate, &self.tls.key) {
            (Some(_), None) => found.push(("tls.certificate", "needs `tls.key` beside it")),
            (None, Some(_)) => found.push(("tls.key", "needs `tls.certificate` beside it")),
            _ => {}
        }
        if self.tls.client_authorities.is_some() && self.tls.certificate.is_none() {
            found.push((
                "tls.client_authorities",
                "needs `tls.certificate`: clients show certificates within TLS only",
            ));
        }
        if self.tls.client_authorities.is_none()
            && self.tls.client_certificates == Presence::Required
        {
            found.push((
                "tls.client_certificates",
                "needs `tls.client_authorities`, by which certificates are verified",
            ));
        }
        if self.tls.client_authorities.is_none() && self.tls.client_revocations.is_some() {
            found.push((
                "tls.client_revocations",
                "needs `tls.client_authorities`, whose certificates it is about",
            ));
        }
        if self.backup.repository.is_some() && self.backup.key_file.is_none() {
            found.push(("backup.repository", "needs `backup.key_file`, the same on all members; `retrograph backup key FILE` makes one"));
        }
        if self.access.open && self.access.plaintext {
            found.push((
                "access.plaintext",
                "means nothing beside `access.open`, which serves this machine alone",
            ));
        }
        if self.access.open && self.access.token_issuers.is_some() {
            found.push((
                "access.token_issuers",
                "means nothing beside `access.open`, which asks nobody for a token",
            ));
        }
        if !self.access.open && self.access.actor.is_some() {
            found.push((
                "access.actor",
                "needs `access.open`: users that log in are recorded by their names",
            ));
        }
        found
    }
}

/// All settings as they are declared.
pub fn declarations() -> impl Iterator<Item = &'static Declaration> {
    SECTIONS.iter().flat_map(|section| section.settings)
}
