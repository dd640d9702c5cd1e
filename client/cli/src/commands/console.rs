//! `retrograph console`: opens the console in a browser, and serves the data directory if no server does.

use std::io::Write as _;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use retrograph_config::Settings;
use retrograph_daemon::{CONSOLE_ADDRESS, Daemon, address_file};
use retrograph_identity::{Credentials, web_agent};
use retrograph_server::{Database, MemberIdentity};
use url::{Host, Url};

use crate::failure::{Failure, Kind, chain};
use crate::interrupt::interruptible;
use crate::remote::login;
use crate::settings::SettingArguments;
use crate::terminal;

/// `retrograph console`
#[derive(Debug, Args)]
#[command(
    after_help = "If no server has the data directory open, this command serves it on loopback addresses until it is \
    interrupted. The browser is logged in by a code that works once, within two minutes.\n\n\
    Example: retrograph console harbor --data ./demo-data"
)]
pub struct ConsoleArguments {
    /// The graph to show first
    pub graph: Option<String>,
    /// Open the console of the server with this HTTP address, such as https://db1:7474
    #[arg(long, value_name = "URL")]
    pub url: Option<String>,
    /// Print the address, and open no browser
    #[arg(long)]
    pub no_browser: bool,
    /// The port of the console, if this command serves it [default: 7474, or else a free one]
    #[arg(long, conflicts_with = "url")]
    pub port: Option<u16>,
    /// Log in with what this file holds: user:password or an API key [default: $RETROGRAPH_API_KEY, else
    /// $RETROGRAPH_USER and $RETROGRAPH_PASSWORD, else admin.credential of the data directory]
    #[arg(long, value_name = "FILE")]
    pub credential: Option<PathBuf>,
    /// Trust the servers that these authorities vouch for, in PEM [default: $RETROGRAPH_CA, else those the
    /// system trusts]
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
}

/// Opens the console. If this process serves it, it returns when it is interrupted.
pub fn run(data_flag: Option<&Path>, arguments: &ConsoleArguments) -> Result<(), Failure> {
    let settings = SettingArguments::default().settings(data_flag)?;
    let data = settings.general.data.clone();
    if let Some(url) = &arguments.url {
        // The administrator's password is for the server of this data directory only.
        return open(url, None, arguments);
    }
    if let Some(url) = address_file::find_console(&data) {
        return open(&url, Some(&data), arguments);
    }
    let place = data.display();
    if address_file::find(&data).is_some() {
        let message =
            format!("the server of {place} has no console; start it again with --http-console");
        return Err(Failure::of(Kind::Data, message));
    }
    if MemberIdentity::read(&data).is_ok_and(|member| member.is_some()) {
        let message = format!(
            "{place} belongs to a member of a cluster; start it with `retrograph serve --http-console`"
        );
        return Err(Failure::of(Kind::Data, message));
    }
    // A server would create a missing data directory, which is more likely a misspelt name here.
    if !Database::exists(&data) {
        let message = format!(
            "{place} is no data directory; name one with --data, or make one with `retrograph demo`"
        );
        return Err(Failure::of(Kind::Data, message));
    }
    serve(with_console(settings, arguments.port), arguments)
}

/// The same settings, with the console on, and listening on loopback addresses that are free.
fn with_console(mut settings: Settings, port: Option<u16>) -> Settings {
    let loopback = |port| SocketAddr::new(CONSOLE_ADDRESS.ip(), port);
    let or_free = |wanted: SocketAddr| {
        let address = loopback(wanted.port());
        TcpListener::bind(address).map_or(loopback(0), |_| address)
    };
    let usual = settings.http.listen.unwrap_or(CONSOLE_ADDRESS);
    settings.http.console = true;
    settings.http.listen = Some(port.map_or_else(|| or_free(usual), loopback));
    settings.http.metrics = None;
    settings.bolt.listen = or_free(settings.bolt.listen);
    settings.grpc.listen = settings.grpc.listen.map(or_free);
    settings
}

fn serve(settings: Settings, arguments: &ConsoleArguments) -> Result<(), Failure> {
    let daemon = Daemon::start(&settings)?;
    if let Some(graph) = &arguments.graph {
        let name = graph.split('@').next().unwrap_or_default();
        daemon.database().graph(name)?;
    }
    let url = daemon.console_url().unwrap_or_default().to_owned();
    let (stop, stop_again) = (daemon.server().stop(), daemon.server().stop());
    let _interruptible = interruptible(move || stop.stop());
    let data = &settings.general.data;
    std::thread::scope(|scope| {
        let opened = scope.spawn(|| {
            let opened = open(&url, Some(data), arguments);
            match &opened {
                Ok(()) => terminal::remark(&format!(
                    "serving {} until you press Ctrl-C",
                    data.display()
                )),
                Err(_) => stop_again.stop(),
            }
            opened
        });
        daemon.run()?;
        opened
            .join()
            .unwrap_or_else(|_| Err(Failure::new("the browser could not be opened")))
    })
}

/// Prints the address of the console with a login code, and opens it. `data` is the server's own data directory.
fn open(server: &str, data: Option<&Path>, arguments: &ConsoleArguments) -> Result<(), Failure> {
    let url = Url::parse(server)
        .ok()
        .filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.ok_or_else(|| {
        Failure::of(
            Kind::Usage,
            format!("`{server}` is no address such as https://db1:7474"),
        )
    })?;
    let origin = url.origin().ascii_serialization();
    let mut address = format!("{origin}/console/");
    if let Some(graph) = &arguments.graph {
        address += &format!("?graph={}", utf8_percent_encode(graph, NON_ALPHANUMERIC));
    }
    if let Some(credentials) = login::credentials(arguments.credential.as_deref(), data)? {
        match login_code(&url, &credentials, arguments) {
            Ok(code) => address += &format!("#code={}", utf8_percent_encode(&code, CODE_ESCAPES)),
            Err(problem) => terminal::complain(&format!(
                "warning: no login code ({problem}); log in on the page"
            )),
        }
    }
    let mut results = terminal::results();
    let printed = writeln!(results, "{address}").and_then(|()| results.flush());
    printed.map_err(|error| Failure::new(format!("cannot print the address: {error}")))?;
    if !arguments.no_browser && !redirection(&address).is_ok_and(|page| start_browser(&page)) {
        terminal::remark("no browser could be started; open the address above");
    }
    Ok(())
}

/// Writes a page that leads to an address, and that only this user can read. Other users of the machine see the arguments of
/// a browser, so the login code must not be among them. The page stays, because the browser may read it after this command has ended.
fn redirection(address: &str) -> std::io::Result<PathBuf> {
    let mut page = tempfile::Builder::new()
        .prefix("retrograph-console-")
        .suffix(".html")
        .tempfile()?;
    let address = address.replace('&', "&amp;").replace('"', "&quot;");
    writeln!(
        page,
        "<!doctype html>\n<meta charset=\"utf-8\">\n<meta http-equiv=\"refresh\" content=\"0;url={address}\">\n\
         <title>Retrograph</title>\n<a href=\"{address}\">Open the console</a>"
    )?;
    Ok(page.keep()?.1)
}

/// All but the characters of Base64 for URLs, of which a code consists.
const CODE_ESCAPES: &percent_encoding::AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');

fn login_code(
    url: &Url,
    credentials: &Credentials,
    arguments: &ConsoleArguments,
) -> Result<String, String> {
    let is_encrypted = url.scheme() == "https";
    let is_loopback = match url.host() {
        Some(Host::Ipv4(ip)) => IpAddr::from(ip).is_loopback(),
        Some(Host::Ipv6(ip)) => IpAddr::from(ip).is_loopback(),
        name => name == Some(Host::Domain("localhost")),
    };
    if !is_encrypted && !is_loopback {
        return Err("credentials are sent to another machine only over https".to_owned());
    }
    let authorization = match credentials {
        Credentials::Basic { user, secret } => format!(
            "Basic {}",
            STANDARD.encode(format!("{user}:{}", secret.expose()))
        ),
        Credentials::Bearer(key) => format!("Bearer {}", key.expose()),
        Credentials::Certificate { .. } => {
            return Err("a certificate gives no login code".to_owned());
        }
    };
    let agent = web_agent(login::authorities(&arguments.ca).as_deref(), is_encrypted)?;
    let request = agent.post(format!(
        "{}/console/code",
        url.origin().ascii_serialization()
    ));
    let request = request.config().http_status_as_error(false).build();
    let response = request.header("authorization", authorization).send_empty();
    let body = response.and_then(|mut response| response.body_mut().read_to_vec());
    let body: serde_json::Value =
        serde_json::from_slice(&body.map_err(|error| chain(&error))?).unwrap_or_default();
    let refusal = body["errors"][0]["message"].as_str();
    let refusal = || {
        refusal
            .unwrap_or("this address has no console; the server needs --http-console")
            .to_owned()
    };
    body["code"].as_str().map(str::to_owned).ok_or_else(refusal)
}

/// Starts the program in `$BROWSER`, or else the desktop's browser. No shell reads the path.
fn start_browser(page: &Path) -> bool {
    let usual = if cfg!(target_os = "macos") {
        "open"
    } else {
        "xdg-open"
    };
    let program = std::env::var_os("BROWSER").filter(|program| !program.is_empty());
    let mut command = Command::new(program.unwrap_or_else(|| usual.into()));
    command
        .arg(page)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    // Ctrl-C is to end the server and not the browser.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut command, 0);
    command.spawn().is_ok()
}
