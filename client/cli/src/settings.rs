//! Flags for the settings of a server, as they are declared in `retrograph-config`.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::{Arg, ArgMatches, Command, FromArgMatches};
use retrograph_config::settings::Backup;
use retrograph_config::settings::{General, SECTIONS, declarations};
use retrograph_config::{CONFIG_VARIABLE, Declaration, Loaded, Settings, Sources, load};

use crate::failure::{Failure, Kind};
use crate::terminal;

/// The key of the setting whose flag all commands have.
const DATA: &str = "data";

/// The flag that names the file.
const CONFIG: &str = "config";

/// How the variables of the section `backup` begin.
const BACKUP_VARIABLES: &str = "RETROGRAPH_BACKUP_";
const IMPORT_VARIABLES: &str = "RETROGRAPH_IMPORT_";

/// What the command line says about settings.
#[derive(Clone, Debug, Default)]
pub struct SettingArguments {
    file: Option<PathBuf>,
    flags: BTreeMap<String, OsString>,
}

impl SettingArguments {
    /// A file, and no flags.
    pub fn of_file(file: Option<PathBuf>) -> Self {
        Self {
            file,
            ..Self::default()
        }
    }

    /// Reads all settings, from wherever they are given.
    pub fn load(&self, data: Option<&Path>) -> Loaded {
        let mut flags = self.flags.clone();
        if let Some(data) = data {
            flags.insert(DATA.to_owned(), data.into());
        }
        let environment: BTreeMap<OsString, OsString> = std::env::vars_os().collect();
        let named = environment.get(std::ffi::OsStr::new(CONFIG_VARIABLE));
        let named = named.filter(|path| !path.is_empty()).map(PathBuf::from);
        load(&Sources {
            flags,
            file: self.file.clone().or(named),
            environment,
        })
    }

    /// The settings, if nothing is wrong with them.
    pub fn settings(&self, data: Option<&Path>) -> Result<Settings, Failure> {
        checked(self.load(data))
    }
}

/// What the environment says, for commands that open a data directory themselves.
pub fn local() -> Result<Settings, Failure> {
    checked(retrograph_daemon::local_settings())
}

/// What the environment says about the files that queries may read; `folder` is what the command line says.
pub fn of_files(folder: Option<&Path>) -> Result<General, Failure> {
    let mut general = of_variables(IMPORT_VARIABLES)?.general;
    general.import_dir = folder.map(Path::to_owned).or(general.import_dir);
    Ok(general)
}

fn of_variables(prefix: &str) -> Result<Settings, Failure> {
    let environment =
        std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with(prefix));
    checked(load(&Sources {
        environment: environment.collect(),
        ..Sources::default()
    }))
}

/// What a file and the environment say about backups, for commands that use a repository themselves.
pub fn of_backup(file: Option<&Path>) -> Result<Backup, Failure> {
    let named = std::env::var_os(CONFIG_VARIABLE)
        .filter(|path| !path.is_empty())
        .map(PathBuf::from);
    let environment = std::env::vars_os()
        .filter(|(name, _)| name.to_string_lossy().starts_with(BACKUP_VARIABLES));
    let sources = Sources {
        file: file.map(Path::to_owned).or(named),
        environment: environment.collect(),
        ..Sources::default()
    };
    Ok(checked(load(&sources))?.backup)
}

fn checked(loaded: Loaded) -> Result<Settings, Failure> {
    for warning in &loaded.warnings {
        terminal::complain(&format!("warning: {warning}"));
    }
    loaded.settings.ok_or_else(|| {
        let problems = loaded.problems.iter().map(ToString::to_string);
        Failure::of(Kind::Usage, problems.collect::<Vec<_>>().join("\nerror: "))
    })
}

impl clap::Args for SettingArguments {
    fn augment_args(mut command: Command) -> Command {
        command = command.arg(
            Arg::new(CONFIG)
                .long(CONFIG)
                .value_name("FILE")
                .value_parser(clap::value_parser!(PathBuf))
                .help("A TOML file of settings [default: $RETROGRAPH_CONFIG, else none]"),
        );
        for section in SECTIONS {
            for declaration in section.settings {
                if declaration.key() != DATA {
                    command = command.arg(flag(declaration));
                }
            }
        }
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

fn flag(declaration: &Declaration) -> Arg {
    let meaning = declaration.meaning();
    let help = match declaration.default {
        Some(default) if declaration.type_name != "boolean" => {
            format!("{} [default: {default}]", meaning.trim_end_matches('.'))
        }
        _ => meaning,
    };
    let flag = Arg::new(declaration.key())
        .long(declaration.flag())
        .value_name(declaration.type_name.to_uppercase())
        .value_parser(clap::value_parser!(OsString))
        .help_heading(match declaration.section {
            "" => "General".to_owned(),
            section => format!("Section [{section}]"),
        })
        .help(help);
    match declaration.type_name {
        "boolean" => flag
            .num_args(0..=1)
            .require_equals(true)
            .default_missing_value("true"),
        _ => flag,
    }
}

impl FromArgMatches for SettingArguments {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut arguments = Self::default();
        arguments.update_from_arg_matches(matches)?;
        Ok(arguments)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        if let Some(file) = matches.get_one::<PathBuf>(CONFIG) {
            self.file = Some(file.clone());
        }
        for key in declarations()
            .map(Declaration::key)
            .filter(|key| key != DATA)
        {
            if let Some(text) = matches.get_one::<OsString>(&key) {
                self.flags.insert(key, text.clone());
            }
        }
        Ok(())
    }
}
