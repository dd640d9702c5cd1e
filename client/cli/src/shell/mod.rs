//! `retrograph shell`: statements and commands, from a terminal or a pipe.
//!
//! Statements end with `;` and may span lines; commands begin with `:` and take one line. On a
//! terminal an error is shown and the shell goes on; from a pipe it ends the shell with exit code 1.

mod command;
mod completion;
mod script;

use std::io::{BufRead, IsTerminal};
use std::path::{Path, PathBuf};

use clap::Args;
use retrograph_cypher::{Concealed, split_statements};
use retrograph_daemon::{actor, read_csv_from};
use retrograph_engine::Output;
use retrograph_graph::value::Value;
use rustyline::config::Configurer;
use rustyline::error::ReadlineError;
use rustyline::{Config, Editor};

use self::command::{Command, TransactionStep};
use self::completion::{Assistant, Vocabulary};
use crate::conversation::{Conversation, Origin, choose};
use crate::failure::Failure;
use crate::moment::Moment;
use crate::options::{MomentArguments, ServerArguments};
use crate::output::{Format, Printer};
use crate::query::{print, read_script};
use crate::remote::{Place, Remote};
use crate::session::{Session, open};
use crate::terminal;

pub use script::has_commands;

/// Where the lines typed are kept, unless this variable says where.
const HISTORY_VARIABLE: &str = "RETROGRAPH_HISTORY";
const HISTORY_FILE: &str = ".retrograph_history";

/// How deeply files of `:source` may be nested.
const DEPTH_MAX: usize = 16;

/// `retrograph shell`
#[derive(Debug, Args)]
#[command(
    after_help = "Statements end with `;`, commands begin with `:` (try :help). When standard \
    input is no terminal, its statements are run up to the first error.\n\n\
    Example: echo 'MATCH (p:Person) RETURN count(p);' | retrograph shell harbor"
)]
pub struct ShellArguments {
    /// The graph; not needed if there is just one
    pub graph: Option<String>,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// The folder whose files LOAD CSV may read, as file:///name.csv
    #[arg(long, value_name = "DIR")]
    pub import_dir: Option<PathBuf>,
    /// How results are printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    /// Print CSV for a spreadsheet, with an apostrophe before texts that it would change, such as =1+1 or 007
    #[arg(long)]
    pub spreadsheet: bool,
    /// Who runs the queries, as recorded with commits [default: the user of the system; at a server, who
    /// logged in]
    #[arg(long, value_name = "NAME")]
    pub actor: Option<String>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Runs the shell until its input ends.
pub fn run(place: &Place, arguments: ShellArguments) -> Result<(), Failure> {
    let conversation: Box<dyn Conversation> = match place {
        Place::Here(data) => {
            let database = open(data)?;
            read_csv_from(
                &database,
                &crate::settings::of_files(arguments.import_dir.as_deref())?,
            )?;
            Box::new(Session::new(database, actor(arguments.actor.as_deref())))
        }
        Place::There(server) => {
            server.refuse_local(&arguments.actor, &arguments.import_dir)?;
            Box::new(Remote::open(server)?)
        }
    };
    converse(conversation, &arguments)
}

/// The same for every place where the graph can be.
fn converse(mut session: Box<dyn Conversation>, arguments: &ShellArguments) -> Result<(), Failure> {
    choose(&mut *session, arguments.graph.as_deref())?;
    session.travel(arguments.moment.moment())?;
    let mut shell = Shell {
        session,
        format: arguments.output.with_spreadsheet(arguments.spreadsheet)?,
        has_timing: false,
        history: Vec::new(),
        depth: 0,
    };
    let ran = if std::io::stdin().is_terminal() {
        shell.converse()
    } else {
        shell
            .play(std::io::stdin().lock())
            .and_then(|()| shell.refuse_open_transaction())
    };
    let built = shell.session.finish_builds();
    ran.and(built)
}

/// Runs the statements and commands of a script, up to the first error.
pub fn play(session: Box<dyn Conversation>, script: &str, format: Format) -> Result<(), Failure> {
    let mut shell = Shell {
        session,
        format,
        has_timing: false,
        history: Vec::new(),
        depth: 0,
    };
    let ran = shell
        .play(script.as_bytes())
        .and_then(|()| shell.refuse_open_transaction());
    ran.and(shell.session.finish_builds())
}

/// Whether the shell goes on.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    Line,
    End,
}

struct Shell {
    session: Box<dyn Conversation>,
    format: Format,
    has_timing: bool,
    /// What was typed.
    history: Vec<String>,
    /// How many files of `:source` are open.
    depth: usize,
}

impl Shell {
    /// Reads from a terminal.
    fn converse(&mut self) -> Result<(), Failure> {
        let unusable =
            |error: ReadlineError| Failure::new(format!("the terminal cannot be used: {error}"));
        let config = Config::builder()
            .auto_add_history(false)
            .history_ignore_space(true)
            .build();
        let mut editor: Editor<Assistant, _> = Editor::with_config(config).map_err(unusable)?;
        editor.set_completion_type(rustyline::CompletionType::List);
        let mut history = history_file();
        if let Some(path) = &history {
            // There is none before the first shell.
            let _ = editor.load_history(path);
        }
        if terminal::is_watched() {
            terminal::remark("Statements end with `;`. Try :help, and Tab.");
        }
        // The lines so far of a statement that is not complete.
        let mut open = String::new();
        loop {
            if open.is_empty() {
                let vocabulary = Vocabulary::of(&*self.session);
                // No erasure reaches the file, so it is written only for those who name it.
                history.take_if(|_| {
                    vocabulary.has_personal() && std::env::var_os(HISTORY_VARIABLE).is_none()
                });
                editor.set_helper(Some(Assistant::new(vocabulary)));
            }
            let next = match editor.readline(&self.prompt(!open.is_empty())) {
                Ok(line) => match command::alone(&line) {
                    // They are no part of a statement, and vanish in none.
                    Some(Command::Help) if !open.is_empty() => {
                        say(command::OPEN).map(|()| Next::Line)
                    }
                    Some(command) => self.obey(command),
                    None => {
                        open.push_str(&line);
                        if !is_whole(&open) {
                            open.push('\n');
                            continue;
                        }
                        let text = std::mem::take(&mut open);
                        // What holds a password is not kept.
                        if !Concealed::of(&text).is_secret() {
                            editor.add_history_entry(&text).map_err(unusable)?;
                        }
                        self.history = editor.history().iter().cloned().collect();
                        self.take(&text)
                    }
                },
                Err(ReadlineError::Interrupted) => {
                    open.clear();
                    Ok(Next::Line)
                }
                Err(ReadlineError::Eof) => Ok(Next::End),
                Err(error) => return Err(unusable(error)),
            };
            match next {
                Ok(Next::Line) => {}
                Ok(Next::End) => break,
                Err(failure) => terminal::complain(&failure.to_string()),
            }
        }
        if self.session.is_in_transaction() {
            terminal::remark("the open transaction was not committed, so it is undone");
        }
        if let Some(path) = &history
            && let Err(error) = editor.save_history(path)
        {
            terminal::complain(&format!(
                "warning: cannot write {}: {error}",
                path.display()
            ));
        }
        Ok(())
    }

    /// Reads from a pipe or a file, up to the first error.
    fn play(&mut self, input: impl BufRead) -> Result<(), Failure> {
        let mut waiting = String::new();
        let mut begins = 1;
        for (number, line) in (1..).zip(input.lines()) {
            let line =
                line.map_err(|error| Failure::new(format!("cannot read the input: {error}")))?;
            if waiting.trim().is_empty() {
                waiting.clear();
                begins = number;
            }
            waiting.push_str(line.trim_start_matches('\u{FEFF}'));
            waiting.push('\n');
            if is_whole(&waiting) {
                let taken = self.take(&std::mem::take(&mut waiting));
                if taken.map_err(|failure| failure.of_line(begins))? == Next::End {
                    return Ok(());
                }
            }
        }
        let taken = self.take(&waiting).map(|_| ());
        taken.map_err(|failure| failure.of_line(begins))
    }

    /// Fails a script that ends within a transaction, because it may have been cut off.
    fn refuse_open_transaction(&mut self) -> Result<(), Failure> {
        if !self.session.is_in_transaction() {
            return Ok(());
        }
        self.session.rollback()?;
        Err(Failure::new(
            "the input ends within a transaction, which was rolled back; end it with `:commit` to keep \
             its changes",
        ))
    }

    /// The prompt; another one for further lines of a statement.
    fn prompt(&self, is_open: bool) -> String {
        let prompt = self.first_prompt();
        match is_open {
            true => format!("{:>1$}", "> ", prompt.chars().count()),
            false => prompt,
        }
    }

    fn first_prompt(&self) -> String {
        let name = self.session.graph_name().unwrap_or("(no graph)");
        let mut facts: Vec<String> = self.session.moment().describe().into_iter().collect();
        if self.session.is_in_transaction() {
            facts.push("transaction".to_owned());
        }
        if facts.is_empty() {
            return format!("{name}> ");
        }
        format!("{name} ({})> ", facts.join(", "))
    }

    /// Does what some lines say.
    fn take(&mut self, text: &str) -> Result<Next, Failure> {
        if let Some(command) = command::alone(text) {
            return self.obey(command);
        }
        if text.trim_start().starts_with(':') {
            return self.obey(command::parse(text).map_err(Failure::new)?);
        }
        for statement in split_statements(text) {
            self.run(
                statement,
                Origin {
                    script: text,
                    name: "query",
                },
            )?;
        }
        Ok(Next::Line)
    }

    fn run(&self, statement: &str, origin: Origin<'_>) -> Result<(), Failure> {
        let ran = print(&*self.session, statement, origin, self.format)?;
        if terminal::is_watched() || self.has_timing {
            let remark = ran.describe(self.has_timing);
            if !remark.is_empty() {
                terminal::remark(&format!("({remark})"));
            }
        }
        Ok(())
    }

    fn obey(&mut self, command: Command) -> Result<Next, Failure> {
        match command {
            Command::Help => say(command::HELP)?,
            Command::Quit => return Ok(Next::End),
            Command::Travel(moment) => self.session.travel(moment)?,
            Command::Use(name) => self.use_graph(&name)?,
            Command::Graphs => {
                let mut out = terminal::results();
                crate::conversation::print_graphs(&self.session.graphs()?, self.format, &mut out)?;
            }
            Command::Timing(is_on) => self.has_timing = is_on,
            Command::Output(format) => self.format = format,
            Command::Parameters => self.show_parameters()?,
            Command::Parameter { name, expression } => {
                let value = self.session.evaluate(&expression)?;
                self.session.parameters_mut().insert(name, value);
            }
            Command::Forget => self.session.parameters_mut().clear(),
            Command::Run(text) => {
                let origin = Origin {
                    script: &text,
                    name: "command",
                };
                split_statements(&text)
                    .iter()
                    .try_for_each(|statement| self.run(statement, origin))?;
            }
            Command::ParameterMap(expression) => {
                let Value::Map(given) = self.session.evaluate(&expression)? else {
                    return Err(Failure::new("say `:param {name: value}`"));
                };
                self.session.parameters_mut().extend(
                    given
                        .iter()
                        .map(|(name, value)| (name.to_string(), value.clone())),
                );
            }
            Command::Source(path) => self.source(Path::new(&path))?,
            Command::History => say(&String::from_iter(
                (1..)
                    .zip(&self.history)
                    .map(|(number, text)| format!("{number:>4}  {text}\n")),
            ))?,
            Command::Clear if std::io::stdout().is_terminal() => say("\x1b[2J\x1b[H")?,
            Command::Clear => {}
            Command::Explain(text) => {
                let text = format!("EXPLAIN {text}");
                for statement in split_statements(&text) {
                    self.run(
                        statement,
                        Origin {
                            script: &text,
                            name: "query",
                        },
                    )?;
                }
            }
            Command::Transaction(step) => self.transact(step)?,
        }
        Ok(Next::Line)
    }

    fn source(&mut self, path: &Path) -> Result<(), Failure> {
        if self.depth == DEPTH_MAX {
            return Err(Failure::new(format!(
                "files of `:source` are nested more than {DEPTH_MAX} deep"
            )));
        }
        let script = read_script(path, None)?;
        self.depth += 1;
        let played = self.play(script.as_bytes());
        self.depth -= 1;
        played
    }

    /// Uses another graph, in its present: a moment is one of the graph that it was named for.
    fn use_graph(&mut self, name: &str) -> Result<(), Failure> {
        let moment = self.session.moment();
        if moment != Moment::Now {
            self.session.travel(Moment::Now)?;
        }
        if let Err(failure) = self.session.use_graph(name) {
            self.session.travel(moment)?;
            return Err(failure);
        }
        if let Some(moment) = moment.describe() {
            terminal::remark(&format!("{name} is read as it is now, not {moment}"));
        }
        Ok(())
    }

    fn transact(&mut self, step: TransactionStep) -> Result<(), Failure> {
        match step {
            TransactionStep::Begin => self.session.begin()?,
            TransactionStep::Rollback => self.session.rollback()?,
            TransactionStep::Commit => {
                let version = self.session.commit()?;
                if terminal::is_watched() {
                    terminal::remark(&format!("(version {version})"));
                }
            }
        }
        Ok(())
    }

    fn show_parameters(&self) -> Result<(), Failure> {
        let mut out = terminal::results();
        let mut printer = Printer::new(self.format, &mut out, terminal::width());
        printer.head(&["parameter", "value"]);
        for (name, value) in self.session.parameters() {
            let name = Output::Value(name.as_str().into());
            printer.print(&[name, Output::Value(value.clone())]);
        }
        Ok(printer.finish()?)
    }
}

/// Whether some lines are a whole command or statement.
fn is_whole(text: &str) -> bool {
    if text.trim_start().starts_with(':') {
        script::is_whole_command(text)
    } else {
        script::is_complete(text)
    }
}

fn say(text: &str) -> Result<(), Failure> {
    use std::io::Write;
    let mut out = terminal::results();
    Ok(out.write_all(text.as_bytes()).and_then(|()| out.flush())?)
}

fn history_file() -> Option<PathBuf> {
    let named = std::env::var_os(HISTORY_VARIABLE).map(PathBuf::from);
    named.or_else(|| Some(PathBuf::from(std::env::var_os("HOME")?).join(HISTORY_FILE)))
}
