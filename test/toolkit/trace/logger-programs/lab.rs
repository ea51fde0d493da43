//! One server of the run that loggers.real.test.ts describes, beside a `RaftLog` and a `Clock` of its own.
#![deny(warnings)]
mod raft_log;
use raft_log as trace;
use std::collections::BTreeMap;

pub struct RaftLog;
pub struct Clock;

#[derive(Hash)]
enum Command { Text(String), Map(BTreeMap<char, u8>), Boxed(Box<u64>) }

fn main() {
    let _own = (RaftLog, Clock);
    let args: Vec<String> = std::env::args().collect();
    let name = args[1].as_str();
    let keys = if name == "a" { "xyz" } else { "zyx" };
    let text = Command::Text(format!("\"é\\\n😀{}", args[2]));
    let map = Command::Map(keys.chars().map(|key| (key, key as u8)).collect());
    let boxed = Command::Boxed(Box::new(7));
    let commands = [None, Some(&text), Some(&map), Some(&boxed)];
    let terms = [0, 1, 1, 1, 1, 1];
    let clock = |a, b| trace::Clock::from([("a".to_string(), a), ("b".to_string(), b)]);
    let vote = || Some("a".to_string());
    let open = || {
        let log = trace::RaftLog::new(name);
        log.set_voters(&["a", "b"], &[]);
        log
    };
    let log = open();
    if name == "a" {
        log.event("asks", &trace::Clock::new(), 1, "candidate", vote(), 0, &[], 1);
        log.event_with_commands("leads", &clock(1, 1), 1, "leader", vote(), 0, &terms, 0, &commands);
        log.event_with_commands("commits", &clock(2, 2), 1, "leader", vote(), 5, &terms, 0, &commands);
        return;
    }
    log.event("votes", &clock(1, 0), 1, "follower", vote(), 0, &[], 1);
    log.event_with_commands("appends", &clock(2, 1), 1, "follower", vote(), 0, &terms, 0, &commands);
    open().event("starts", &trace::Clock::new(), 1, "follower", vote(), 0, &terms, 0);
}
