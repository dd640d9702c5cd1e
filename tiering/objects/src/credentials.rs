//! Credentials and endpoints, under the names of the clouds' own environment variables.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fmt, io};

use object_store::aws::AmazonS3ConfigKey;
use object_store::azure::AzureConfigKey;
use object_store::gcp::GoogleConfigKey;

use crate::ObjectError;

const PREFIXES: [&str; 3] = ["AWS_", "AZURE_", "GOOGLE_"];

/// Variables such as `AWS_ACCESS_KEY_ID`, `AZURE_STORAGE_ACCOUNT_KEY` and `GOOGLE_SERVICE_ACCOUNT`.
#[derive(Clone, Default)]
pub struct Credentials {
    variables: BTreeMap<String, String>,
    pub(crate) allows_metadata_service: bool,
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.variables.keys()).finish()
    }
}

impl Credentials {
    /// The variables of this process.
    #[must_use]
    pub fn from_environment() -> Self {
        let texts = std::env::vars_os().filter_map(|(name, value)| {
            Some((name.into_string().ok()?, value.into_string().ok()?))
        });
        Self::default().with(texts)
    }

    /// Adds variables. Those of other programs and those without a value are ignored.
    #[must_use]
    pub fn with(mut self, variables: impl IntoIterator<Item = (String, String)>) -> Self {
        let is_used = |(name, value): &(String, String)| is_known(name) && !value.is_empty();
        self.variables.extend(variables.into_iter().filter(is_used));
        self
    }

    /// Adds the variables of a file with lines of the form `NAME=value`. They replace those that would override them or not fit them.
    ///
    /// # Errors
    /// The file cannot be read, or has another kind of line.
    pub fn with_file(mut self, path: &Path) -> Result<Self, ObjectError> {
        let variables = retrograph_textfile::read_to_string(path).and_then(|text| parse(&text));
        let variables = variables.map_err(|source| ObjectError::CredentialsFile {
            path: path.to_owned(),
            source,
        })?;
        let own = Self::default().with(variables).variables;
        self.variables
            .retain(|earlier, _| !own.keys().any(|name| replaces(name, earlier)));
        Ok(self.with(own))
    }

    /// Sets whether the cloud's metadata service is asked if there are no other credentials.
    #[must_use]
    pub const fn with_metadata_service(mut self, is_allowed: bool) -> Self {
        self.allows_metadata_service = is_allowed;
        self
    }

    /// The variables of one cloud, with their names as `object_store` reads them.
    pub(crate) fn of<K: std::str::FromStr>(&self, prefix: &str) -> impl Iterator<Item = (K, &str)> {
        let own = self
            .variables
            .iter()
            .filter(move |(name, _)| name.starts_with(prefix));
        own.filter_map(|(name, value)| {
            Some((name.to_ascii_lowercase().parse().ok()?, value.as_str()))
        })
    }
}

/// Whether a variable of the file replaces one of the environment. One setting can have several names.
fn replaces(name: &str, earlier: &str) -> bool {
    fn both<K: std::str::FromStr>(prefix: &str, names: [&str; 2]) -> Option<(K, K)> {
        let [one, other] = names.map(|name| {
            name.starts_with(prefix)
                .then(|| name.to_ascii_lowercase().parse().ok())?
        });
        one.zip(other)
    }
    let names = [name, earlier];
    let of_s3 = both("AWS_", names).is_some_and(|keys| {
        use AmazonS3ConfigKey::*;
        keys.0 == keys.1
            || matches!(
                keys,
                (Endpoint, S3Endpoint)
                    | (DefaultRegion, Region)
                    | (
                        AccessKeyId | WebIdentityTokenFile,
                        AccessKeyId | SecretAccessKey | Token
                    )
                    | (SecretAccessKey, Token)
            )
    });
    let of_azure = both("AZURE_", names).is_some_and(|(own, other)| {
        use AzureConfigKey::*;
        let secrets = [AccessKey, SasKey, Token, ClientSecret, FederatedTokenFile];
        own == other || secrets.contains(&own) && secrets.contains(&other)
    });
    let of_google = both("GOOGLE_", names).is_some_and(|(own, other)| {
        use GoogleConfigKey::*;
        let secrets = [ServiceAccount, ServiceAccountKey, ApplicationCredentials];
        own == other || secrets.contains(&own) && secrets.contains(&other)
    });
    of_s3 || of_azure || of_google
}

fn is_known(name: &str) -> bool {
    PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// Reads a file as shells, systemd and editors write it. An error does not quote the line, which may hold a secret.
fn parse(text: &str) -> io::Result<Vec<(String, String)>> {
    let lines = (1..).zip(text.lines().map(str::trim));
    let lines = lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#'));
    let variable = |(number, line): (usize, &str)| {
        let assignment = line.strip_prefix("export ").unwrap_or(line).split_once('=');
        let assignment =
            assignment.map(|(name, value)| (name.trim().to_ascii_uppercase(), value.trim()));
        let Some((name, value)) = assignment.filter(|(name, _)| is_known(name)) else {
            return Err(io::Error::other(format!(
                "line {number} is not NAME=value with a name that begins with AWS_, AZURE_ or GOOGLE_"
            )));
        };
        let unquoted = ['"', '\'']
            .into_iter()
            .find_map(|quote| value.strip_prefix(quote)?.strip_suffix(quote));
        Ok((name, unquoted.unwrap_or(value).to_owned()))
    };
    lines.map(variable).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn the_file_takes_precedence_under_any_name() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "\u{feff}AWS_ENDPOINT=a\nAWS_ACCESS_KEY_ID=b\nAZURE_STORAGE_SAS_TOKEN=c\nGOOGLE_SERVICE_ACCOUNT=d").unwrap();
        let environment = "AWS_ENDPOINT_URL AWS_ENDPOINT_URL_S3 AWS_SESSION_TOKEN AWS_SECRET_ACCESS_KEY AWS_REGION \
            AZURE_STORAGE_ACCOUNT_KEY AZURE_STORAGE_ACCOUNT_NAME GOOGLE_SERVICE_ACCOUNT_KEY";
        let environment = environment
            .split(' ')
            .map(|name| (name.to_owned(), "x".to_owned()));
        let merged = Credentials::default()
            .with(environment)
            .with_file(file.path())
            .unwrap();
        let kept = Vec::from_iter(
            merged
                .variables
                .iter()
                .filter(|(_, value)| *value == "x")
                .map(|(name, _)| name),
        );
        assert_eq!(kept, ["AWS_REGION", "AZURE_STORAGE_ACCOUNT_NAME"]);
    }

    #[test]
    fn a_file_is_read_as_people_save_it() {
        let clean = parse("AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b=\n").unwrap();
        assert_eq!(
            clean[1],
            ("AWS_SECRET_ACCESS_KEY".to_owned(), "b=".to_owned())
        );
        let saved = "# keys\r\nexport AWS_ACCESS_KEY_ID='a'\r\n\r\naws_secret_access_key = \"b=\" ";
        assert_eq!(parse(saved).unwrap(), clean);
        let refused = parse("AWS_REGION=x\nhunter2").unwrap_err().to_string();
        assert!(refused.starts_with("line 2 ") && !refused.contains("hunter2"));
    }
}
