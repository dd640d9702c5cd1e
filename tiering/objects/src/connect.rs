//! Builds the client for a URL. No request is sent.

use std::fs::DirBuilder;
use std::path::PathBuf;
use std::sync::Arc;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::{GoogleCloudStorageBuilder, GoogleConfigKey};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{ClientOptions, ObjectStore, RetryConfig};
use url::Url;

use crate::error::describe;
use crate::{Credentials, ObjectError};

/// The directory that a `file://` URL names, which need not exist. Links are resolved as far as it does.
#[must_use]
pub fn directory_of(url: &str) -> Option<PathBuf> {
    let url = Url::parse(url).ok().filter(|url| url.scheme() == "file")?;
    let path = url.to_file_path().ok()?;
    path.ancestors().find_map(|known| {
        Some(
            known
                .canonicalize()
                .ok()?
                .join(path.strip_prefix(known).ok()?),
        )
    })
}

/// The client for the objects below a URL. A directory is created if `creates` says so.
pub(crate) fn connect(
    text: &str,
    credentials: &Credentials,
    creates: bool,
) -> Result<Arc<dyn ObjectStore>, ObjectError> {
    let url = Url::parse(text).map_err(|_| ObjectError::Url("it cannot be parsed"))?;
    if !url.username().is_empty()
        || url.password().is_some()
        || url.query().is_some()
        || url.fragment().is_some()
    {
        return Err(ObjectError::Url(
            "it has credentials, a query or a fragment",
        ));
    }
    let unusable = |error: &dyn std::error::Error| ObjectError::Open {
        url: text.to_owned(),
        cause: describe(error),
    };
    if url.scheme() == "file" {
        let path = url.to_file_path().map_err(|()| {
            ObjectError::Url("a directory needs three slashes and an absolute path")
        })?;
        let mut builder = DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
        if creates {
            builder
                .recursive(true)
                .create(&path)
                .map_err(|error| unusable(&error))?;
        }
        let store = LocalFileSystem::new_with_prefix(path).map_err(|error| unusable(&error))?;
        return Ok(Arc::new(store.with_fsync(true)));
    }
    let (build, variables): (Build, _) = match url.scheme() {
        "s3" => (s3, "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"),
        "az" => (
            azure,
            "AZURE_STORAGE_ACCOUNT_NAME and AZURE_STORAGE_ACCOUNT_KEY",
        ),
        "gs" => (google, "GOOGLE_SERVICE_ACCOUNT"),
        _ => return Err(ObjectError::Url("its scheme is unknown")),
    };
    let bucket = url.host_str().filter(|_| url.port().is_none());
    let bucket = bucket.ok_or(ObjectError::Url(
        "it names no bucket; the endpoint belongs with the credentials",
    ))?;
    let prefix = Path::from_url_path(url.path())
        .map_err(|_| ObjectError::Url("its path has an empty or relative part"))?;
    // The HTTP client panics without a provider. It fails only if one is installed already.
    #[expect(deprecated, reason = "see docs/decisions/0011-tls.md")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let store = build(bucket, credentials).ok_or_else(|| ObjectError::NoCredentials {
        url: text.to_owned(),
        variables,
    })?;
    Ok(Arc::new(PrefixStore::new(
        store.map_err(|error| unusable(&error))?,
        prefix,
    )))
}

/// The client of a bucket, or none if it would ask the metadata service and may not.
type Built = Option<object_store::Result<Box<dyn ObjectStore>>>;
type Build = fn(&str, &Credentials) -> Built;

/// The library would not repeat a conditional write whose connection broke, so [`Objects`](crate::Objects) repeats all requests.
fn no_retries() -> RetryConfig {
    RetryConfig {
        max_retries: 0,
        ..RetryConfig::default()
    }
}

/// The library's timeout covers a whole transfer, however large, so [`Objects`](crate::Objects) sets its own.
fn no_timeout() -> ClientOptions {
    ClientOptions::new().with_timeout_disabled()
}

fn is_plain(endpoint: Option<String>) -> bool {
    endpoint.is_some_and(|endpoint| endpoint.starts_with("http://"))
}

fn s3(bucket: &str, credentials: &Credentials) -> Built {
    use AmazonS3ConfigKey as Key;
    // Buckets with Object Lock refuse uploads without a checksum.
    let builder = AmazonS3Builder::new()
        .with_client_options(no_timeout())
        .with_checksum_algorithm(Checksum::SHA256);
    let builder = credentials
        .of("AWS_")
        .fold(builder, |builder, (key, value)| {
            builder.with_config(key, value)
        });
    let has = |key| builder.get_config_value(&key).is_some();
    let has_credentials =
        has(Key::AccessKeyId) || has(Key::WebIdentityTokenFile) && has(Key::RoleArn);
    let endpoint = builder
        .get_config_value(&Key::S3Endpoint)
        .or_else(|| builder.get_config_value(&Key::Endpoint));
    let builder = builder
        .with_allow_http(is_plain(endpoint))
        .with_bucket_name(bucket)
        .with_retry(no_retries());
    (has_credentials || credentials.allows_metadata_service)
        .then(|| Ok(Box::new(builder.build()?) as _))
}

fn azure(container: &str, credentials: &Credentials) -> Built {
    use AzureConfigKey as Key;
    // This variable could choose the metadata service although there are other credentials.
    let variables = credentials
        .of("AZURE_")
        .filter(|(key, _)| credentials.allows_metadata_service || *key != Key::CredentialType);
    let builder = variables.fold(
        MicrosoftAzureBuilder::new().with_client_options(no_timeout()),
        |builder, (key, value)| builder.with_config(key, value),
    );
    let has = |key| builder.get_config_value(&key).is_some();
    let is_application = has(Key::ClientId)
        && has(Key::AuthorityId)
        && (has(Key::ClientSecret) || has(Key::FederatedTokenFile));
    let has_credentials =
        has(Key::AccessKey) || has(Key::SasKey) || has(Key::Token) || is_application;
    let endpoint = builder.get_config_value(&Key::Endpoint);
    let builder = builder
        .with_allow_http(is_plain(endpoint))
        .with_container_name(container)
        .with_retry(no_retries());
    (has_credentials || credentials.allows_metadata_service)
        .then(|| Ok(Box::new(builder.build()?) as _))
}

fn google(bucket: &str, credentials: &Credentials) -> Built {
    use GoogleConfigKey as Key;
    let builder = credentials.of("GOOGLE_").fold(
        GoogleCloudStorageBuilder::new().with_client_options(no_timeout().with_allow_http(true)),
        |builder, (key, value)| builder.with_config(key, value),
    );
    let has = |key| builder.get_config_value(&key).is_some();
    let has_credentials =
        has(Key::ServiceAccount) || has(Key::ServiceAccountKey) || has(Key::ApplicationCredentials);
    let builder = builder.with_bucket_name(bucket).with_retry(no_retries());
    (has_credentials || credentials.allows_metadata_service)
        .then(|| Ok(Box::new(builder.build()?) as _))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn without_credentials_no_client_is_built() {
        let incomplete = [
            "AWS_ROLE_ARN",
            "AWS_REGION",
            "AZURE_STORAGE_ACCOUNT_NAME",
            "AZURE_CLIENT_ID",
            "GOOGLE_BASE_URL",
        ];
        let credentials =
            Credentials::default().with(incomplete.map(|name| (name.to_owned(), "x".to_owned())));
        for url in ["s3://bucket/a", "az://container", "gs://bucket/a/b"] {
            let refused = connect(url, &credentials, true).unwrap_err();
            assert!(
                matches!(refused, ObjectError::NoCredentials { .. }),
                "{url}: {refused}"
            );
        }
    }

    #[test]
    fn a_wrong_url_is_refused_and_not_repeated() {
        for url in [
            "s3://me:hunter2@bucket/a",
            "az://c/a?sig=hunter2",
            "ftp://hunter2/a",
            "file://hunter2/a",
            "s3:///hunter2",
            "s3://hunter2:9000/a",
        ] {
            let refused = connect(url, &Credentials::default(), false).unwrap_err();
            assert!(
                matches!(refused, ObjectError::Url(_)) && !refused.to_string().contains("hunter2"),
                "{url}: {refused}"
            );
        }
    }
}
