//! `retrograph access propose`: keeps the pull request of an environment in step with its drift.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use clap::Args;
use retrograph_config::parse_duration;
use retrograph_forge::{Checkout, Committer, Forge, ForgeError};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::Value;
use retrograph_report::text;
use serde_json::Value as Json;
use url::Url;

use super::access::{ReplayedArguments, in_file, plan};
use super::asking::{System, items};
use super::outside::{agent, with_retries};
use super::{description, policy_tests};
use crate::evidence::{read_text, write_file};
use crate::failure::{Failure, Kind, chain};
use crate::moment::parse_instant;
use crate::options::ListingArguments;
use crate::output::print_table;
use crate::remote::Locate;
use crate::{scratch, terminal};

/// `retrograph access propose`
#[derive(Debug, Args)]
pub struct ProposeArguments {
    /// The path of the access file in the repository. Each file is an environment, with one pull request
    #[arg(default_value = "access/prod.toml")]
    pub file: PathBuf,
    /// The repository, as https://HOST/OWNER/NAME
    #[arg(long, value_name = "URL")]
    pub repo: Url,
    /// gitea, github or gitlab [default: by the host, else gitea]
    #[arg(long, value_name = "KIND")]
    pub forge: Option<retrograph_forge::Kind>,
    /// The file with the token of the forge [default: the token in $RETROGRAPH_FORGE_TOKEN]
    #[arg(long, value_name = "FILE")]
    pub token_file: Option<PathBuf>,
    /// Trust the forge that these authorities vouch for, in PEM [default: those the system trusts]
    #[arg(long, value_name = "FILE")]
    pub forge_ca: Option<PathBuf>,
    /// The branch that has the file [default: the repository's default branch]
    #[arg(long, value_name = "BRANCH")]
    pub base: Option<String>,
    /// The private SSH key that signs the commit [default: the key that git is configured with]
    #[arg(long, value_name = "FILE")]
    pub signing_key: Option<PathBuf>,
    /// The mail address of the committer [default: that of git's configuration]
    #[arg(long, value_name = "ADDRESS")]
    pub email: Option<String>,
    /// Wait until the oldest drift is so old, so that changes that belong together come together
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = parse_duration)]
    pub batch: Duration,
    /// Also propose the fixes of `retrograph forecast`
    #[arg(long)]
    pub forecast: bool,
    #[command(flatten)]
    pub replay: ReplayedArguments,
    #[command(flatten)]
    pub listing: ListingArguments,
}

impl From<ForgeError> for Failure {
    fn from(error: ForgeError) -> Self {
        Self::new(chain(&error))
    }
}

/// A forge, a clone of its repository, and the branch of one environment.
struct Proposal<'p> {
    arguments: &'p ProposeArguments,
    forge: Forge,
    checkout: Checkout,
    folder: &'p Path,
    branch: String,
}

fn retried<T>(attempt: impl FnMut() -> Result<T, ForgeError>) -> Result<T, Failure> {
    Ok(with_retries(ForgeError::least_pause, attempt)?)
}

pub(super) fn run(locate: Locate<'_>, arguments: &ProposeArguments) -> Result<(), Failure> {
    let is_plain = |part: Component<'_>| matches!(part, Component::Normal(name) if !name.eq_ignore_ascii_case(".git"));
    if !arguments.file.components().all(is_plain) || arguments.file.file_stem().is_none() {
        return Err(Failure::of(
            Kind::Usage,
            "the file is named by its path within the repository, such as access/prod.toml",
        ));
    }
    let token = match &arguments.token_file {
        Some(path) => read_text(path)?,
        None => std::env::var("RETROGRAPH_FORGE_TOKEN").map_err(|_| {
            Failure::of(
                Kind::Usage,
                "give the token of the forge with --token-file or $RETROGRAPH_FORGE_TOKEN",
            )
        })?,
    };
    let (token, authorities) = (token.trim(), arguments.forge_ca.as_deref());
    let forge = Forge::new(
        &arguments.repo,
        arguments.forge,
        token,
        agent(
            &arguments.repo,
            authorities,
            arguments.listing.server.allow_plaintext,
        )?,
    )?;
    let (mut system, folder) = (
        System::open(locate, &arguments.listing.server)?,
        scratch::folder("retrograph-propose")?,
    );
    let committer = Committer {
        email: arguments.email.clone(),
        signing_key: arguments.signing_key.clone(),
    };
    let checkout = retried(|| {
        Checkout::clone(
            &arguments.repo,
            arguments.base.as_deref(),
            (token, authorities),
            &committer,
            folder.path(),
        )
    })?;
    let environment = arguments
        .file
        .with_extension("")
        .to_string_lossy()
        .replace(|letter: char| !letter.is_ascii_alphanumeric(), "-");
    let proposal = Proposal {
        arguments,
        forge,
        checkout,
        folder: folder.path(),
        branch: format!("retrograph/{environment}"),
    };
    let (result, changes, url) = proposal.keep_in_step(&mut system)?;
    print_table(
        arguments.listing.output,
        &["result", "changes", "pullRequest"],
        [[
            result.into(),
            Value::Int(changes as i64),
            url.map_or(Value::Null, Value::string),
        ]],
    )
}

impl Proposal<'_> {
    /// What was done, the number of changed rules, and the page of the pull request.
    fn keep_in_step(
        &self,
        system: &mut System,
    ) -> Result<(&'static str, usize, Option<String>), Failure> {
        let (file, path) = (&self.arguments.file, self.folder.join(&self.arguments.file));
        if !path.is_file() {
            return Err(Failure::new(format!(
                "the repository has no file {}; commit the output of `retrograph access export` there first",
                file.display()
            )));
        }
        let old = read_text(&path)?;
        let warnings = if self.arguments.forecast {
            system.rows("CALL usage.forecast()")?
        } else {
            Vec::new()
        };
        let options = Value::map([
            ("file", old.as_str().into()),
            (
                "fixes",
                Value::List(
                    warnings
                        .iter()
                        .filter_map(|warning| fix(&warning["fix"]))
                        .collect(),
                ),
            ),
        ]);
        let new = text(
            &system
                .with([("options", options)])
                .row("CALL access.export($options)")
                .map_err(in_file(file))?["file"],
        );
        let latest = retried(|| self.forge.latest(&self.branch))?;
        if new == old {
            let open = latest.filter(|request| request.is_open);
            open.iter()
                .try_for_each(|request| retried(|| self.forge.close(request)))?;
            retried(|| self.checkout.withdraw(&self.branch))?;
            return Ok((
                if open.is_some() { "closed" } else { "no drift" },
                0,
                open.map(|request| request.url),
            ));
        }
        let plan = plan(system, Some(&old), &new, &self.arguments.replay)?;
        let changes = items(&plan["changes"]);
        let age = |change: &Json| {
            parse_instant(&text(&change["since"]))
                .map_or(i64::MAX, |time| MachineClock.now().0 - time.0)
        };
        if !self.arguments.batch.is_zero()
            && changes.iter().all(|change| {
                i128::from(age(change)) < self.arguments.batch.as_micros().cast_signed()
            })
        {
            return Ok(("waiting", changes.len(), None));
        }
        write_file(&path, new.as_bytes())?;
        let tests = self.write_tests(system, changes, &new)?;
        let shown = file.to_string_lossy().replace(char::is_control, " ");
        let (title, description) = (
            format!(
                "Change {} in {shown}",
                terminal::count(changes.len() as u64, "rule")
            ),
            description::of(&plan, &shown, &warnings, tests),
        );
        let (base, mut published) = (self.checkout.base()?, None);
        let (result, request) = retried(|| {
            let (commit, is_new) = match &published {
                Some(known) => known,
                None => &*published.insert(self.checkout.publish(&self.branch, &title)?),
            };
            match self.forge.latest(&self.branch)? {
                Some(request) if request.is_open => self
                    .forge
                    .describe(&request, &title, &description)
                    .map(|()| (if *is_new { "updated" } else { "unchanged" }, request)),
                Some(request) if !is_new && request.commit == *commit => Ok(("declined", request)),
                _ => self
                    .forge
                    .open([&self.branch, &base], &title, &description)
                    .map(|request| ("opened", request)),
            }
        })?;
        Ok((result, changes.len(), Some(request.url)))
    }

    /// Writes the policy tests of the graphs that some changes can concern, and returns how many those are.
    fn write_tests(
        &self,
        system: &System,
        changes: &[Json],
        access: &str,
    ) -> Result<usize, Failure> {
        let deciding = changes.iter().filter(|change| {
            !(change["path"][0] == "flags"
                || change["path"][0] == "budgets"
                || change["path"][2] == "limits")
        });
        let named =
            BTreeSet::from_iter(deciding.map(|change| change["graph"].as_str().unwrap_or("*")));
        let graphs = system.rows("SHOW DATABASES YIELD name, aliases WHERE name <> 'system' RETURN coalesce(aliases[0], name) AS name")?;
        let (folder, mut count) = (
            self.folder
                .join(&self.arguments.file)
                .with_extension("tests"),
            0,
        );
        let path = format!(
            "../{}",
            self.arguments
                .file
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
        );
        for graph in graphs
            .iter()
            .map(|graph| text(&graph["name"]))
            .filter(|graph| named.contains("*") || named.contains(&**graph))
        {
            match policy_tests::for_graph(&graph, access, &path) {
                Ok(tests) => {
                    std::fs::create_dir_all(&folder).map_err(|error| {
                        Failure::new(format!("cannot make the folder of the tests: {error}"))
                    })?;
                    write_file(&folder.join(format!("{graph}.toml")), tests.as_bytes())?;
                    count += 1;
                }
                // The drift is worth a pull request without them.
                Err(failure) => terminal::complain(&format!(
                    "warning: graph `{graph}` gets no policy tests: {}",
                    failure.reason()
                )),
            }
        }
        Ok(count)
    }
}

/// The fix of a forecast as a parameter. Its value is an integer or null.
fn fix(fix: &Json) -> Option<Value> {
    let path = Value::List(
        fix["path"]
            .as_array()?
            .iter()
            .map(|key| Value::string(text(key)))
            .collect(),
    );
    Some(Value::map([
        ("path", path),
        (
            "value",
            fix["value"].as_i64().map_or(Value::Null, Value::Int),
        ),
    ]))
}
