//! A shallow clone, changed and pushed with the program `git`.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use url::Url;

use crate::ForgeError;

/// Who makes and signs the commits. What is absent is taken from the configuration of git.
#[derive(Clone, Debug, Default)]
pub struct Committer {
    /// Their mail address, by which a forge finds the key.
    pub email: Option<String>,
    /// The file of their private SSH key.
    pub signing_key: Option<PathBuf>,
}

/// A clone of one branch.
pub struct Checkout {
    folder: PathBuf,
    /// Settings of git. They are passed in the environment, because one has the token.
    settings: Vec<(String, OsString)>,
}

impl Checkout {
    /// Clones a branch, or the default branch, into an empty folder.
    ///
    /// # Errors
    /// The repository cannot be cloned.
    pub fn clone(
        repository: &Url,
        base: Option<&str>,
        (token, authorities): (&str, Option<&Path>),
        committer: &Committer,
        folder: &Path,
    ) -> Result<Self, ForgeError> {
        let login = format!(
            "Authorization: Basic {}",
            STANDARD.encode(format!("oauth2:{token}"))
        );
        let fixed = [
            ("http.extraHeader", &*login),
            ("http.followRedirects", "false"),
            ("http.lowSpeedLimit", "1"),
            ("http.lowSpeedTime", "60"),
        ];
        // A link in the repository must not lead a write out of the clone.
        let local = [
            ("core.symlinks", "false"),
            ("core.autocrlf", "false"),
            ("credential.helper", ""),
        ];
        let mut settings = Vec::from_iter(
            fixed
                .into_iter()
                .chain(local)
                .map(|(key, value)| (key, OsString::from(value))),
        );
        let absolute = |path: &Path| {
            std::path::absolute(path)
                .map(OsString::from)
                .map_err(ForgeError::NoGit)
        };
        if let Some(path) = authorities {
            settings.push(("http.sslCAInfo", absolute(path)?));
        }
        if let Some(path) = &committer.signing_key {
            settings.extend([
                ("gpg.format", "ssh".into()),
                ("user.signingKey", absolute(path)?),
            ]);
        }
        if let Some(email) = &committer.email {
            settings.extend([
                ("user.name", "Retrograph".into()),
                ("user.email", email.into()),
            ]);
        }
        let checkout = Self {
            folder: folder.to_owned(),
            settings: settings
                .into_iter()
                .map(|(key, value)| (key.to_owned(), value))
                .collect(),
        };
        // GitLab redirects an address without this ending, and the token must not follow a redirection.
        let address = format!(
            "{}.git",
            repository
                .as_str()
                .trim_end_matches('/')
                .trim_end_matches(".git")
        );
        let branch = base.map(|base| format!("--branch={base}"));
        let arguments = ["--quiet", "--depth=1"]
            .into_iter()
            .chain(branch.as_deref())
            .chain(["--", &address, "."]);
        checkout.git("clone", &Vec::from_iter(arguments))?;
        Ok(checkout)
    }

    fn git(&self, command: &'static str, arguments: &[&str]) -> Result<String, ForgeError> {
        let mut git = Command::new("git");
        git.arg(command)
            .args(arguments)
            .current_dir(&self.folder)
            .stdin(Stdio::null());
        git.env("GIT_TERMINAL_PROMPT", "0")
            .env("LC_ALL", "C")
            .env("GIT_CONFIG_COUNT", self.settings.len().to_string());
        // These are set if the command runs in a hook, and would lead to another repository.
        git.env_remove("GIT_DIR")
            .env_remove("GIT_WORK_TREE")
            .env_remove("GIT_INDEX_FILE");
        for (number, (key, value)) in self.settings.iter().enumerate() {
            git.env(format!("GIT_CONFIG_KEY_{number}"), key)
                .env(format!("GIT_CONFIG_VALUE_{number}"), value);
        }
        let output = git.output().map_err(ForgeError::NoGit)?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
        match output.status.success() {
            true => Ok(text(&output.stdout)),
            false => Err(ForgeError::Git {
                command,
                output: text(&output.stderr),
            }),
        }
    }

    /// The name of the branch that was cloned.
    ///
    /// # Errors
    /// It is a tag.
    pub fn base(&self) -> Result<String, ForgeError> {
        self.git("symbolic-ref", &["--short", "HEAD"])
    }

    /// The commit of a branch on the forge, if it has the branch.
    fn remote(&self, branch: &str) -> Result<Option<String>, ForgeError> {
        let found = self.git("ls-remote", &["origin", &format!("refs/heads/{branch}")])?;
        Ok(found.split_whitespace().next().map(str::to_owned))
    }

    /// Makes a branch one signed commit on top of the base, with the files of the folder. Returns the commit, and whether it is
    /// new: a branch that has these files already is left alone, so that its approvals stay.
    ///
    /// # Errors
    /// The commit cannot be signed or pushed.
    pub fn publish(&self, branch: &str, message: &str) -> Result<(String, bool), ForgeError> {
        self.git("add", &["--all"])?;
        let old = self.remote(branch)?;
        if let Some(old) = &old {
            self.git(
                "fetch",
                &[
                    "--quiet",
                    "--depth=1",
                    "origin",
                    &format!("refs/heads/{branch}"),
                ],
            )?;
            if self.git("rev-parse", &["FETCH_HEAD^{tree}"])? == self.git("write-tree", &[])? {
                return Ok((old.clone(), false));
            }
        }
        // An earlier attempt may have made the commit and failed to push it.
        self.git("reset", &["--soft", "@{upstream}"])?;
        self.git(
            "commit",
            &["--quiet", "--gpg-sign", "--no-verify", "--message", message],
        )?;
        let lease = format!(
            "--force-with-lease=refs/heads/{branch}:{}",
            old.unwrap_or_default()
        );
        self.git(
            "push",
            &[
                "--quiet",
                &lease,
                "origin",
                &format!("HEAD:refs/heads/{branch}"),
            ],
        )?;
        Ok((self.git("rev-parse", &["HEAD"])?, true))
    }

    /// Deletes a branch on the forge, if it is there.
    ///
    /// # Errors
    /// The forge refuses.
    pub fn withdraw(&self, branch: &str) -> Result<(), ForgeError> {
        self.remote(branch)?.map_or(Ok(()), |_| {
            self.git(
                "push",
                &["--quiet", "origin", &format!(":refs/heads/{branch}")],
            )
            .map(drop)
        })
    }
}
