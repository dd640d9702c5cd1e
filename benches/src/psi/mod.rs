//! `retrograph-bench psi`: an open-loop soak of lookups from several tenants over TLS, and their fairness under overload.
//!
//! Requests arrive as a Poisson process with a constant total rate. The trace is stretched over the run, and gives the
//! tenants' shares of that rate at each moment. Latency counts from when a request was due. A deferred request is an error,
//! and is not sent again. The server and the load share this process and its cores.

mod demand;
mod partner;

use std::io::Write;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow};
use clap::Parser;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_client::Client;
use retrograph_client_harness::Running;
use retrograph_client_harness::certificates::Authority;
use retrograph_keys::{FileKeys, KeyStore as _, Seal};
use retrograph_net::tls::TlsFiles;
use retrograph_psi::lookup::Blinded;
use retrograph_psi::{Mode, Question, Rule, Selector, Statement as _};

use self::demand::{Demand, gini};
use self::partner::{Partner, Pool, Tally};

/// The elements of a lookup.
const ELEMENTS: u64 = 32;

/// How many calls each tenant spreads its requests over.
const CALLS: usize = 4;

const PASSWORD: &str = "correct horse";

/// Soaks a server with private lookups, then overloads it with fair scheduling and without.
#[derive(Parser)]
pub struct Settings {
    /// A CSV file with a time and the requests of each tenant.
    #[arg(long)]
    demand: PathBuf,
    /// How long the soak takes.
    #[arg(long, default_value_t = 1_800)]
    seconds: u64,
    /// Its lookups in a second.
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u32).range(1..))]
    rate: u32,
    /// How long each overload takes.
    #[arg(long, default_value_t = 60)]
    overload_seconds: u64,
    /// Its lookups in a second.
    #[arg(long, default_value_t = 2_500, value_parser = clap::value_parser!(u32).range(1..))]
    overload_rate: u32,
    /// The elements of the set that is offered to each tenant.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1_024..))]
    people: u64,
}

/// Prints a table in Markdown.
///
/// # Errors
/// A call has failed, or an answer was wrong.
pub fn run(settings: &Settings, out: &mut dyn Write) -> Result<()> {
    let (demand, runtime) = (
        Demand::read(&settings.demand)?,
        tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()?,
    );
    writeln!(
        out,
        "| run | seconds | asked/s | served/s | errors | p50 ms | p95 ms | p99 ms | lookups/proof | proofs verified | Gini |"
    )?;
    writeln!(out, "|{}", " --- |".repeat(11))?;
    let overload = (settings.overload_seconds, settings.overload_rate);
    for (name, (seconds, rate), is_fair) in [
        ("soak", (settings.seconds, settings.rate), true),
        ("overload", overload, true),
        ("overload, not fair", overload, false),
    ] {
        let server = Responder::start(is_fair).map_err(|error| anyhow!(error))?;
        let tallies = runtime.block_on(async {
            load(
                server.prepare(&demand, settings.people).await?,
                &demand,
                seconds,
                rate,
            )
            .await
        })?;
        writeln!(
            out,
            "| {name} | {seconds} | {} |",
            figures(&tallies, seconds)?.join(" | ")
        )?;
    }
    Ok(())
}

struct Responder {
    server: Running,
    authority: String,
    admin: (String, String),
}

impl Responder {
    fn start(is_fair: bool) -> Result<Self, retrograph_client_harness::Failure> {
        let (authority, folder) = (Authority::new("soak")?, tempfile::tempdir()?);
        let (certificate, key) = authority.server()?.write(folder.path(), "server")?;
        let (server, user, password) = Running::with_users(|options| {
            options.tls = Some(TlsFiles { certificate, key });
            let mut partners = retrograph_partners::Feature::default();
            partners.planner.is_fair = is_fair;
            options.extensions = vec![Arc::new(retrograph_approvals::Feature), Arc::new(partners)];
        })?;
        Ok(Self {
            server,
            authority: authority.pem(),
            admin: (user, password),
        })
    }

    async fn log_in(&self, user: &str, password: &str) -> Result<Client> {
        Ok(Client::builder()
            .endpoint(self.server.url())
            .ca_certificate(&*self.authority)
            .user(user, password)
            .connect()
            .await?)
    }

    /// Makes an offer to each tenant, and opens its calls.
    async fn prepare(&self, demand: &Demand, people: u64) -> Result<Vec<Vec<Partner>>> {
        let graph = self
            .log_in(&self.admin.0, &self.admin.1)
            .await?
            .graph("harbor");
        graph
            .query(format!(
                "UNWIND range(1, {people}) AS i CREATE (:Person {{passport: 2 * i}})"
            ))
            .run()
            .await?;
        graph
            .query("CALL flag.set('main', 'psi', true, 'soak')")
            .run()
            .await?;
        let folder = self.server.directory();
        let keys = FileKeys::open(
            &folder.join("partner.keys"),
            Seal::MachineKey(folder.join("partner.seal")),
        )?;
        let (key, pool, mut tenants) = (keys.create(&"soak".parse()?, 0)?.key, pool()?, Vec::new());
        for tenant in &demand.tenants {
            for text in [
                "CALL tenant.create($name)",
                "CREATE USER $name SET PASSWORD $password CHANGE NOT REQUIRED",
                "CALL tenant.assignUser($name, $name)",
                "CALL flag.set($name, 'psi', true, 'soak')",
                "CALL psi.offer($name, 'harbor', 'MATCH (p:Person) RETURN p.passport', {partner: $name, modes: ['stream'], quota: 1000000000000})",
            ] {
                graph
                    .query(text)
                    .param("name", &**tenant)
                    .param("password", PASSWORD)
                    .run()
                    .await?;
            }
            let (client, mut calls) = (self.log_in(tenant, PASSWORD).await?, Vec::new());
            for _ in 0..CALLS {
                let run = hex::encode(rand::random::<[u8; 16]>());
                let question = Question {
                    run,
                    offer: tenant.clone(),
                    mode: Mode::Stream,
                    normalize: Rule::Text,
                    elements: 1 << 36,
                    root: None,
                };
                let mut note = question.note(&key)?;
                note.sign(&keys, &key)?;
                calls.push(Partner::open(&client, note.to_string(), &pool).await?);
            }
            tenants.push(calls);
        }
        Ok(tenants)
    }
}

/// Requests with consecutive numbers. The even ones are in the set.
fn pool() -> Result<Pool> {
    let selector = |number: u64| {
        Rule::Text
            .apply(&number.to_string())?
            .context("a number is not empty")
    };
    let selectors: Vec<Selector> = (2..2 + 64 * ELEMENTS)
        .map(selector)
        .collect::<Result<_>>()?;
    Ok(Arc::new(
        selectors
            .chunks(ELEMENTS as usize)
            .map(Blinded::new)
            .collect::<Result<_, _>>()?,
    ))
}

/// Sends the requests when they are due, and returns what became of them for each tenant.
async fn load(
    mut tenants: Vec<Vec<Partner>>,
    demand: &Demand,
    seconds: u64,
    rate: u32,
) -> Result<Vec<Vec<Tally>>> {
    let (mut rng, begun, mut elapsed) = (ChaCha8Rng::seed_from_u64(1), Instant::now(), 0.0);
    while elapsed < seconds as f64 {
        let due = begun + Duration::from_secs_f64(elapsed);
        if due > Instant::now() {
            tokio::time::sleep_until(due.into()).await;
        }
        tenants[demand.draw(elapsed / seconds as f64, &mut rng)][rng.random_range(0..CALLS)]
            .ask(due);
        elapsed -= (1.0 - rng.random::<f64>()).ln() / f64::from(rate);
    }
    let mut tallies = Vec::new();
    for calls in tenants {
        let mut closed = Vec::new();
        for call in calls {
            closed.push(call.close().await?);
        }
        tallies.push(closed);
    }
    Ok(tallies)
}

fn figures(tenants: &[Vec<Tally>], seconds: u64) -> Result<Vec<String>> {
    let sum = |calls: &[Tally], of: fn(&Tally) -> u64| calls.iter().map(of).sum::<u64>() as f64;
    let total = |of: fn(&Tally) -> u64| tenants.iter().map(|calls| sum(calls, of)).sum::<f64>();
    let answered: fn(&Tally) -> u64 = |tally| tally.latencies.len() as u64;
    let asked: fn(&Tally) -> u64 = |tally| tally.latencies.len() as u64 + tally.deferred;
    let mut latencies = Vec::from_iter(tenants.iter().flatten().flat_map(|tally| &tally.latencies));
    latencies.sort_unstable();
    let percentile = |share: usize| {
        latencies
            .get(latencies.len() * share / 100)
            .map(|time| format!("{:.0}", time.as_secs_f64() * 1e3))
            .context("nothing was answered")
    };
    Ok(vec![
        format!("{:.0}", total(asked) / seconds as f64),
        format!("{:.0}", total(answered) / seconds as f64),
        format!(
            "{:.3} %",
            100.0 * total(|tally| tally.deferred) / total(asked)
        ),
        percentile(50)?,
        percentile(95)?,
        percentile(99)?,
        format!("{:.1}", total(answered) / total(|tally| tally.batches)),
        format!("{}", total(|tally| tally.verified)),
        format!(
            "{:.3}",
            gini(
                tenants
                    .iter()
                    .map(|calls| (sum(calls, asked), sum(calls, answered)))
                    .collect()
            )
        ),
    ])
}
