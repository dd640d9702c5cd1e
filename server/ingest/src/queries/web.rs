//! Downloads for queries, from the hosts that the operator has listed and from no others.

use std::io::{Read, Write};
use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use tempfile::NamedTempFile;
use ureq::Agent;
use url::Url;

const REDIRECTS_MAX: usize = 5;

/// The longest that one request takes, and the longest that its answer takes to begin.
const TIME_MAX: Duration = Duration::from_secs(3_600);
const ANSWER_TIME_MAX: Duration = Duration::from_secs(30);

/// A list of hosts, such as `data.example.org, *.example.com, intranet:8443`. The port is 443 unless it is given.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hosts(Vec<(String, u16)>);

impl FromStr for Hosts {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let host = |entry: &str| {
            let (dot, name) = entry
                .strip_prefix("*.")
                .map_or(("", entry), |name| (".", name));
            let url = Url::parse(&format!("https://{name}"))
                .ok()
                .filter(|_| !name.contains(['/', '@', '*', '?', '#']));
            let host = url.and_then(|url| {
                Some((
                    format!("{dot}{}", url.host_str()?),
                    url.port_or_known_default()?,
                ))
            });
            host.ok_or_else(|| {
                format!(
                    "`{entry}` is no host; write example.org, *.example.org or example.org:8443"
                )
            })
        };
        text.split([',', ' '])
            .filter(|entry| !entry.is_empty())
            .map(host)
            .collect::<Result<_, _>>()
            .map(Self)
    }
}

impl Hosts {
    /// The URL with which a file is asked for. Tutorials have `http:` URLs, which are asked for with `https:`.
    fn admit(&self, mut url: Url) -> Result<Url, String> {
        let is_web =
            url.scheme() == "https" || (url.scheme() == "http" && url.set_scheme("https").is_ok());
        let host = url.host_str().unwrap_or_default();
        let is_listed = |(name, port): &(String, u16)| {
            url.port_or_known_default() == Some(*port)
                && (host == name || (name.starts_with('.') && host.ends_with(name)))
        };
        if !url.username().is_empty() || url.password().is_some() {
            return Err("a URL with a user or a password is not read".to_owned());
        }
        match is_web && self.0.iter().any(is_listed) {
            true => Ok(url),
            false => Err(format!(
                "the setting `import_hosts` does not list `{}`",
                url.authority()
            )),
        }
    }
}

/// See the module.
#[derive(Clone)]
pub struct Web {
    /// It follows neither redirects nor proxies by itself.
    pub agent: Agent,
    /// The hosts that may be asked.
    pub hosts: Hosts,
    /// The largest file.
    pub bytes_max: u64,
}

impl Web {
    /// Saves a file to the temporary folder. A thread does that, so that the query can end while the host is silent.
    pub(super) fn download(
        &self,
        url: &str,
        is_over: &dyn Fn() -> bool,
    ) -> Result<NamedTempFile, String> {
        let failed = |reason: String| format!("`{url}` cannot be read: {reason}");
        let first = Url::parse(url)
            .map_err(|error| error.to_string())
            .and_then(|url| self.hosts.admit(url))
            .map_err(failed)?;
        let (web, (sender, receiver), is_given_up) = (
            self.clone(),
            mpsc::channel(),
            Arc::new(AtomicBool::new(false)),
        );
        let stop = Arc::clone(&is_given_up);
        std::thread::Builder::new()
            .name("download".into())
            .spawn(move || sender.send(web.fetch(first, &stop)).is_ok())
            .map_err(|error| failed(error.to_string()))?;
        loop {
            match receiver.recv_timeout(Duration::from_millis(20)) {
                Ok(fetched) => return fetched.map_err(failed),
                Err(RecvTimeoutError::Timeout) if !is_over() => {}
                Err(_) => {
                    is_given_up.store(true, Ordering::Relaxed);
                    return Err(failed("the download was stopped".to_owned()));
                }
            }
        }
    }

    fn fetch(&self, mut url: Url, stop: &AtomicBool) -> Result<NamedTempFile, String> {
        for _ in 0..=REDIRECTS_MAX {
            let request = self
                .agent
                .get(url.as_str())
                .config()
                .max_redirects_will_error(false)
                .http_status_as_error(false);
            let request = request
                .timeout_global(Some(TIME_MAX))
                .timeout_connect(Some(ANSWER_TIME_MAX))
                .timeout_recv_response(Some(ANSWER_TIME_MAX))
                .build();
            let mut response = request.call().map_err(|error| error.to_string())?;
            let location = response
                .headers()
                .get("location")
                .and_then(|it| url.join(it.to_str().ok()?).ok());
            match (response.status(), location) {
                (status, Some(next)) if status.is_redirection() => {
                    url = self
                        .hosts
                        .admit(next)
                        .map_err(|reason| format!("it redirects, and {reason}"))?
                }
                (status, _) if status.is_success() => {
                    return self.save(
                        response.body().content_length(),
                        response.body_mut().as_reader(),
                        stop,
                    );
                }
                (status, _) => return Err(format!("the host answers {status}")),
            }
        }
        Err(format!("it redirects more than {REDIRECTS_MAX} times"))
    }

    fn save(
        &self,
        declared: Option<u64>,
        mut body: impl Read,
        stop: &AtomicBool,
    ) -> Result<NamedTempFile, String> {
        let unsaved = |error: std::io::Error| format!("the download cannot be saved: {error}");
        let mut file = tempfile::Builder::new()
            .suffix(".zip")
            .tempfile()
            .map_err(unsaved)?;
        let (mut buffer, mut bytes) = (vec![0; 1 << 16], 0);
        while !stop.load(Ordering::Relaxed) {
            if declared.unwrap_or(0).max(bytes) > self.bytes_max {
                return Err(format!(
                    "it has more than the {} bytes of the setting `import_bytes_max`",
                    self.bytes_max
                ));
            }
            let count = body.read(&mut buffer).map_err(|error| error.to_string())?;
            if count == 0 {
                break;
            }
            file.write_all(&buffer[..count]).map_err(unsaved)?;
            bytes += count as u64;
        }
        Ok(file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_hosts_and_ports_are_admitted() {
        let hosts: Hosts = "Data.Example.org, *.example.com intranet.test:8443"
            .parse()
            .unwrap();
        let admit = |url| hosts.admit(Url::parse(url).unwrap()).map(String::from).ok();
        assert_eq!(
            admit("http://DATA.example.org/a").unwrap(),
            "https://data.example.org/a"
        );
        assert!(
            admit("https://a.b.example.com:443/").is_some()
                && admit("https://intranet.test:8443/").is_some()
        );
        for url in [
            "https://example.com/",
            "https://badexample.com/",
            "https://data.example.org.test/",
            "https://data.example.org:444/",
            "https://intranet.test/",
            "https://data.example.org@other.test/",
            "https://u:p@data.example.org/",
            "ftp://data.example.org:443/",
        ] {
            assert_eq!(admit(url), None, "{url}");
        }
        assert!(
            ["*", "https://example.org", "example.org/a", "a:b"]
                .iter()
                .all(|text| text.parse::<Hosts>().is_err())
        );
    }
}
