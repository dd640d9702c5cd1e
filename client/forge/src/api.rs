//! The HTTP interfaces of the forges.

use std::str::FromStr;

use std::time::{Duration, UNIX_EPOCH};

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value as Json, json};
use ureq::Agent;
use ureq::http::{Method, Request};
use url::Url;

use crate::ForgeError;

/// A page of a list has at most so many items. Gitea gives no more.
const PAGE: usize = 50;

/// The kinds of forges.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Gitea or Forgejo.
    Gitea,
    /// GitHub or GitHub Enterprise Server.
    GitHub,
    /// GitLab.
    GitLab,
}

impl FromStr for Kind {
    type Err = &'static str;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        match name {
            "gitea" => Ok(Self::Gitea),
            "github" => Ok(Self::GitHub),
            "gitlab" => Ok(Self::GitLab),
            _ => Err("the forges are gitea, github and gitlab"),
        }
    }
}

/// A pull request, which GitLab calls a merge request.
#[derive(Clone, Debug)]
pub struct PullRequest {
    number: u64,
    /// Its page.
    pub url: String,
    /// Whether it is neither merged nor closed.
    pub is_open: bool,
    /// The commit that it proposes.
    pub commit: String,
}

/// A repository on a forge.
pub struct Forge {
    kind: Kind,
    agent: Agent,
    token: String,
    owner: String,
    /// The address of its pull requests.
    pulls: String,
}

/// How long a forge asks a client to wait. GitHub asks for a minute if it names no time.
fn rate_limit<B>(response: &ureq::http::Response<B>) -> Option<Duration> {
    let number = |name: &str| {
        response
            .headers()
            .get(name)?
            .to_str()
            .ok()?
            .trim()
            .parse::<u64>()
            .ok()
    };
    let reset = ["x-ratelimit", "ratelimit"].iter().find_map(|prefix| {
        let end = number(&format!("{prefix}-reset"))
            .filter(|_| number(&format!("{prefix}-remaining")) == Some(0))?;
        Some(
            end.saturating_sub(UNIX_EPOCH.elapsed().ok()?.as_secs())
                .saturating_add(1),
        )
    });
    let seconds = match response.status().as_u16() {
        403 | 503 => number("retry-after").or(reset),
        429 => number("retry-after").or(reset).or(Some(60)),
        _ => None,
    };
    seconds.map(Duration::from_secs)
}

fn encoded(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}

impl Forge {
    /// The repository at an address. Without a kind, github.com and gitlab.com are known, and other hosts are taken for Gitea.
    ///
    /// # Errors
    /// The address names no repository.
    pub fn new(
        repository: &Url,
        kind: Option<Kind>,
        token: &str,
        agent: Agent,
    ) -> Result<Self, ForgeError> {
        let path = repository.path().trim_matches('/').trim_end_matches(".git");
        let (above, name) = path.rsplit_once('/').ok_or(ForgeError::Address)?;
        if !(["http", "https"].contains(&repository.scheme())
            && repository.username().is_empty()
            && repository.password().is_none())
        {
            return Err(ForgeError::Address);
        }
        let (origin, host) = (
            repository.origin().ascii_serialization(),
            repository.host_str(),
        );
        let kind = kind
            .or_else(|| host?.strip_suffix(".com")?.parse().ok())
            .unwrap_or(Kind::Gitea);
        // Gitea may be served below a path.
        let (prefix, owner) = above
            .rsplit_once('/')
            .map_or((String::new(), above), |(prefix, owner)| {
                (format!("/{prefix}"), owner)
            });
        let pulls = match kind {
            Kind::Gitea => format!("{origin}{prefix}/api/v1/repos/{owner}/{name}/pulls"),
            Kind::GitHub if host == Some("github.com") => {
                format!("https://api.github.com/repos/{owner}/{name}/pulls")
            }
            Kind::GitHub => format!("{origin}/api/v3/repos/{owner}/{name}/pulls"),
            Kind::GitLab => format!("{origin}/api/v4/projects/{}/merge_requests", encoded(path)),
        };
        Ok(Self {
            kind,
            agent,
            token: token.to_owned(),
            owner: owner.to_owned(),
            pulls,
        })
    }

    fn call(&self, method: Method, rest: &str, body: Option<&Json>) -> Result<Json, ForgeError> {
        let request = Request::builder()
            .method(method)
            .uri(format!("{}{rest}", self.pulls))
            .header("Authorization", format!("Bearer {}", self.token));
        let request = request
            .header("Accept", "application/json")
            .header("Content-Type", "application/json");
        let request = request
            .body(body.map(Json::to_string).unwrap_or_default())
            .map_err(ureq::Error::from)?;
        let mut response = self.agent.run(
            self.agent
                .configure_request(request)
                .http_status_as_error(false)
                .build(),
        )?;
        if let Some(pause) = rate_limit(&response) {
            return Err(ForgeError::RateLimited(pause));
        }
        let text = response.body_mut().read_to_string()?;
        match response.status().is_success() {
            true => serde_json::from_str(&text).map_err(|_| ForgeError::Malformed),
            false => Err(ForgeError::Status {
                status: response.status().as_u16(),
                message: text.chars().take(300).collect(),
            }),
        }
    }

    fn read(&self, item: &Json) -> Result<PullRequest, ForgeError> {
        let (number, url, commit) = match self.kind {
            Kind::GitLab => (&item["iid"], &item["web_url"], &item["sha"]),
            _ => (&item["number"], &item["html_url"], &item["head"]["sha"]),
        };
        Ok(PullRequest {
            number: number.as_u64().ok_or(ForgeError::Malformed)?,
            url: url.as_str().ok_or(ForgeError::Malformed)?.to_owned(),
            is_open: item["state"] == "open" || item["state"] == "opened",
            commit: commit.as_str().unwrap_or_default().to_owned(),
        })
    }

    /// The open pull request of a branch of this repository, or else one of those that were closed lately.
    ///
    /// # Errors
    /// The forge cannot be reached, or refuses.
    pub fn latest(&self, branch: &str) -> Result<Option<PullRequest>, ForgeError> {
        let (open, filter) = match self.kind {
            Kind::Gitea => ("open", format!("sort=recentupdate&limit={PAGE}")),
            Kind::GitHub => (
                "open",
                format!("head={}:{}&per_page={PAGE}", self.owner, encoded(branch)),
            ),
            Kind::GitLab => (
                "opened",
                format!("source_branch={}&per_page={PAGE}", encoded(branch)),
            ),
        };
        // A fork can have a branch of the same name.
        let is_own = |item: &&Json| match self.kind {
            Kind::GitLab => {
                item["source_branch"] == branch
                    && item["source_project_id"] == item["target_project_id"]
            }
            _ => {
                item["head"]["ref"] == branch
                    && item["head"]["repo"]["id"] == item["base"]["repo"]["id"]
            }
        };
        for (state, pages) in [(open, usize::MAX), ("closed", 1)] {
            for page in 1..=pages {
                let listed = self.call(
                    Method::GET,
                    &format!("?state={state}&{filter}&page={page}"),
                    None,
                )?;
                let items = listed.as_array().ok_or(ForgeError::Malformed)?;
                if let Some(item) = items.iter().find(is_own) {
                    return self.read(item).map(Some);
                }
                if items.len() < PAGE {
                    break;
                }
            }
        }
        Ok(None)
    }

    /// Opens a pull request from a branch to its base.
    ///
    /// # Errors
    /// The forge cannot be reached, or refuses.
    pub fn open(
        &self,
        [branch, base]: [&str; 2],
        title: &str,
        description: &str,
    ) -> Result<PullRequest, ForgeError> {
        let body = match self.kind {
            Kind::GitLab => {
                json!({"source_branch": branch, "target_branch": base, "title": title, "description": description})
            }
            _ => json!({"head": branch, "base": base, "title": title, "body": description}),
        };
        self.read(&self.call(Method::POST, "", Some(&body))?)
    }

    /// Replaces the title and the description of a pull request.
    ///
    /// # Errors
    /// The forge cannot be reached, or refuses.
    pub fn describe(
        &self,
        request: &PullRequest,
        title: &str,
        description: &str,
    ) -> Result<(), ForgeError> {
        self.change(
            request,
            &json!({"title": title, "body": description}),
            &json!({"title": title, "description": description}),
        )
    }

    /// Closes a pull request without merging it.
    ///
    /// # Errors
    /// The forge cannot be reached, or refuses.
    pub fn close(&self, request: &PullRequest) -> Result<(), ForgeError> {
        self.change(
            request,
            &json!({"state": "closed"}),
            &json!({"state_event": "close"}),
        )
    }

    fn change(
        &self,
        request: &PullRequest,
        usual: &Json,
        of_gitlab: &Json,
    ) -> Result<(), ForgeError> {
        let (method, body) = if self.kind == Kind::GitLab {
            (Method::PUT, of_gitlab)
        } else {
            (Method::PATCH, usual)
        };
        self.call(method, &format!("/{}", request.number), Some(body))
            .map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_limit_says_how_long_to_wait() {
        let pause = |status: u16, headers: &[(&str, &str)]| {
            let response = ureq::http::Response::builder().status(status);
            let response = headers.iter().fold(response, |response, (name, value)| {
                response.header(*name, *value)
            });
            rate_limit(&response.body(()).expect("it is valid")).map(|pause| pause.as_secs())
        };
        assert_eq!(pause(429, &[("retry-after", "7")]), Some(7));
        assert_eq!(pause(429, &[]), Some(60));
        assert_eq!(
            pause(
                403,
                &[("x-ratelimit-remaining", "0"), ("x-ratelimit-reset", "5")]
            ),
            Some(1)
        );
        assert_eq!(
            pause(
                403,
                &[("x-ratelimit-remaining", "9"), ("x-ratelimit-reset", "5")]
            ),
            None
        );
        assert_eq!(pause(200, &[("retry-after", "7")]), None);
    }
}
