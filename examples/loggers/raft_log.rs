//! Writes what your Raft does to raft-NAME.jsonl, which Flotilla's lab plays. README.md says how to call it.
use std::collections::{hash_map::DefaultHasher, BTreeMap};
use std::{fs, hash::Hash, hash::Hasher, io::Write, sync::Mutex, time::UNIX_EPOCH};

pub type Clock = BTreeMap<String, u64>;

pub struct RaftLog { process: String, voters: Mutex<String>, state: Mutex<(fs::File, Clock)> }

impl RaftLog {
    pub fn new(process: impl ToString) -> RaftLog {
        let process = process.to_string();
        let path = format!("raft-{process}.jsonl");
        // After a restart, append to the file and resume its event count.
        let count = fs::read_to_string(&path).map_or(0, |text| text.lines().count() as u64);
        let file = fs::OpenOptions::new().create(true).append(true).open(path).expect("a file for the log");
        let voters = Mutex::default();
        RaftLog { state: Mutex::new((file, Clock::from([(process.clone(), count)]))), process, voters }
    }

    /// Takes all voting servers, including this one. `old` is `&[]`, except in a joint configuration.
    #[allow(dead_code)]
    pub fn set_voters<Name: ToString>(&self, voters: &[Name], old: &[Name]) {
        let list = |names: &[Name]| names.iter().map(|name| quoted(&name.to_string())).collect::<Vec<_>>().join(",");
        *self.voters.lock().unwrap() = format!("[{}],[{}]", list(voters), list(old));
    }

    /// Takes the clock that arrived, or `&Clock::new()`, and returns the clock to send.
    #[allow(dead_code, clippy::too_many_arguments)]
    pub fn event(&self, text: &str, heard: &Clock, term: u64, role: &str, voted_for: Option<String>, commit: u64,
                 log: &[u64], first: u64) -> Clock {
        self.event_with_commands::<()>(text, heard, term, role, voted_for, commit, log, first, &[])
    }

    /// Like `event`, with the command of each entry in `log`. The command of a dummy entry must be `None`.
    /// It writes hashes, because `Debug` prints equal commands differently if they contain a `HashMap`.
    #[allow(clippy::too_many_arguments)]
    pub fn event_with_commands<Command: Hash>(&self, text: &str, heard: &Clock, term: u64, role: &str,
                                              voted_for: Option<String>, commit: u64, log: &[u64], first: u64,
                                              commands: &[Option<Command>]) -> Clock {
        let entries = log.iter().enumerate().map(|(i, term)| match commands.get(i) {
            Some(Some(command)) => format!(r#"{{"term":{term},"hash":"{:016x}"}}"#, hash_of(command)),
            _ => term.to_string(),
        });
        let log = entries.collect::<Vec<_>>().join(", ");
        let (file, clock) = &mut *self.state.lock().unwrap();
        for (process, &count) in heard {
            clock.entry(process.clone()).and_modify(|known| *known = count.max(*known)).or_insert(count);
        }
        *clock.entry(self.process.clone()).or_default() += 1;
        let counts: Vec<String> = clock.iter().map(|(process, count)| format!("{}:{count}", quoted(process))).collect();
        let (counts, time) = (counts.join(","), UNIX_EPOCH.elapsed().unwrap().as_millis());
        let (process, text, role) = (quoted(&self.process), quoted(text), quoted(role));
        let vote = quoted(&voted_for.unwrap_or_default());
        let line = format!(r#"{{"process":{process},"event":{text},"clock":{{{counts}}},"time":{time},"term":{term}"#)
            + &format!(r#","role":{role},"votedFor":{vote},"commit":{commit},"log":[{log}],"first":{first}"#)
            + &format!(r#","voters":[{}]}}"#, self.voters.lock().unwrap()) + "\n";
        file.write_all(line.as_bytes()).expect("space for the log");
        clock.clone()
    }
}

/// `DefaultHasher::new` has fixed keys, so all processes of one build agree.
fn hash_of(command: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    command.hash(&mut hasher);
    hasher.finish()
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace(char::is_control, " "))
}
