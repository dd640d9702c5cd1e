//! A chapter of the tour: a partner learns whom both sides know, and neither side shows its list.

use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::thread;

use retrograph_identity::new_password;
use retrograph_net::{Options, Server, grpc};
use retrograph_server::Database;

use super::privacy::copy_of_people;
use super::tour::{show, write_statement};
use crate::evidence::write_file;
use crate::failure::{Failure, chain};
use crate::options::PeerArguments;
use crate::policy::Sandbox;
use crate::psi;
use crate::psi::PsiRunArguments;
use crate::remote::Place;

const OFFER: &str = "CALL flag.set('main', 'psi', true, 'joint case');\n\
    CALL flag.set('customs', 'psi', true, 'joint case');\n\
    CALL psi.offer('people', 'harbor', 'MATCH (p:Person) RETURN p.name, p.city AS city',\n  \
    {partner: 'customs', user: 'clerk', metadata: ['city'], quota: 8});";

const LIST: [&str; 3] = ["VIKTOR  MARLOW", "A stranger", "Another stranger"];

/// The options of each run, with its introduction.
const RUNS: [(&str, bool); 3] = [
    (
        "Customs learns the match and the one column that the offer allows. The harbor learns only the size of the list:",
        false,
    ),
    ("A count gives only the size of the overlap:", true),
    (
        "The quota keeps a partner from guessing its way through the set:",
        false,
    ),
];

/// Serves a copy of the people on a loopback port, and asks it as a partner with a plain file does.
pub fn intersect(database: &Database, number: usize) -> Result<(), Failure> {
    let (sandbox, password) = (copy_of_people(database)?, new_password());
    let mut options = Options::new(sandbox.access());
    options.extensions = vec![
        Arc::new(retrograph_approvals::Feature),
        Arc::new(retrograph_partners::Feature::default()),
    ];
    options.grpc = Some(grpc::Options::new(SocketAddr::from((
        Ipv4Addr::LOCALHOST,
        0,
    ))));
    let server = Server::listen(Arc::clone(sandbox.database()), options)
        .map_err(|error| Failure::new(chain(&error)))?;
    let url = server
        .grpc_address()
        .map(|address| format!("http://{address}"))
        .unwrap_or_default();
    let stop = server.stop();
    thread::scope(|scope| {
        scope.spawn(|| server.run());
        let told = tell(&sandbox, &url, password.expose(), number);
        stop.stop();
        told
    })
}

fn tell(sandbox: &Sandbox, url: &str, password: &str, number: usize) -> Result<(), Failure> {
    sandbox.add_user("clerk", &["reader".to_owned()])?;
    let partner = format!(
        "CALL tenant.create('customs'); CREATE USER officer SET PASSWORD '{password}' CHANGE NOT REQUIRED; \
         CALL tenant.assignUser('customs', 'officer'); {OFFER}"
    );
    sandbox.script(&partner, "tour", &|_| true)?;
    let folder = sandbox.folder();
    write_file(
        &folder.join("login"),
        format!("officer:{password}").as_bytes(),
    )?;
    write_file(&folder.join("list.txt"), LIST.join("\n").as_bytes())?;
    let mut text = Vec::new();
    writeln!(
        text,
        "{number:>2} ▸ Whom do the harbor and customs both know, without showing their lists?\n\
         \x20    The harbor makes an offer to the tenant `customs`. The tour does this on a copy of the people.\n"
    )?;
    write_statement(OFFER, &mut text)?;
    writeln!(
        text,
        "     The file list.txt of customs has three lines: {}.\n",
        LIST.join(", ")
    )?;
    for (introduction, count) in RUNS {
        writeln!(text, "     {introduction}\n")?;
        let flag = if count { " --count" } else { "" };
        writeln!(
            text,
            "     $ retrograph psi run --file list.txt --peer URL --peer-credential login{flag}\n"
        )?;
        let mut answer = Vec::new();
        if let Err(refusal) = psi::run(
            &|| Place::Here(folder.to_owned()),
            &arguments(folder, url, count),
            &mut answer,
        ) {
            writeln!(answer, "Refused: {}", refusal.reason())?;
        }
        String::from_utf8_lossy(&answer)
            .lines()
            .try_for_each(|line| writeln!(text, "     {line}"))?;
        writeln!(text)?;
    }
    show(&text)
}

fn arguments(folder: &Path, url: &str, count: bool) -> PsiRunArguments {
    PsiRunArguments {
        file: Some(folder.join("list.txt")),
        count,
        peer: PeerArguments {
            url: url.to_owned(),
            peer_credential: Some(folder.join("login")),
            ..PeerArguments::default()
        },
        runs: folder.join("runs"),
        ..PsiRunArguments::default()
    }
}
