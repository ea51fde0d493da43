/*
 * The recovery of a server from a lost or rolled-back disk (docs/internals/backups.md), with two browsers.
 * docs/internals/model-checking.md has the bounds, and what the model omits.
 *
 * The property: if a connected or connecting browser with write access has an acknowledged command, no recovery drops
 * it. Any other acknowledged command that a browser gives up is reported there.
 *
 * Entries are numbered in the order of their creation, and a log is the set of its entries, as a bit mask. The log that
 * would win an election is therefore the larger number.
 */

/* The parameters of a run, from the environment. */
hidden byte maxEntries;
hidden byte disabled; /* one of the following rules, or 0 */

#define I8_WRITE_BEFORE_SEND 1
#define I9_WATERMARK_COVERS_TAIL 2
#define I10_WHOLE_LOGS 3
#define I10_AWAIT_LINKED 4
#define I10_AWAIT_CONNECTING 5
#define I11_MERGE 6
#define P26_NEWEST_PERMISSIONS 7
#define P26_ONLY_WRITERS 8
#define I4_REPORT_TAIL 9
#define I12_WATERMARK_COVERS_PULLED 10
#define rule(name, condition) (disabled == name || (condition))

#define contains(log, part) (((part) & ~(log)) == 0)
#define first(log) ((log) & -(log))
#define max(a, b) ((a) > (b) -> (a) : (b))
/* An entry that a browser without write access has made up. */
#define FORGED 128

mtype = { LEADING, RECOVERING, OFFLINE, CONNECTING, LINKED };

typedef Disk { byte log; bool mayWrite[2] }
Disk disk;
Disk backup;
mtype server = LEADING;
byte unwritten;  /* the server's entries whose write is in flight */
byte collected;  /* the log that the recovery builds */
byte generation;
bool hasDiskFailed;

typedef Browser {
  mtype link = OFFLINE;
  byte log;
  byte knownCommitted;
  byte unmarked; /* the entries that its watermark of the server does not cover */
  byte ownGeneration;
  bool mayWrite; /* the answer of `authorize` */
  bool hasReported
}
Browser b[2];

/* The history, for the assertions. */
byte entries;
byte commands;
byte acknowledged;

hidden byte i, reported;

#define serverLog (disk.log | unwritten)
#define sendable (disabled == I8_WRITE_BEFORE_SEND -> serverLog : disk.log)
#define isCurrent(x) (b[x].ownGeneration == generation)
#define follows(x) (server == LEADING && b[x].link == LINKED && isCurrent(x))
#define watermark(x) (disabled == I9_WATERMARK_COVERS_TAIL -> b[x].knownCommitted : b[x].log & ~b[x].unmarked)
#define isTrusted(x) rule(P26_ONLY_WRITERS, b[x].mayWrite && (disabled != P26_NEWEST_PERMISSIONS || disk.mayWrite[x]))
#define isPresent(x) ((b[x].link == LINKED && disabled != I10_AWAIT_LINKED) || \
  (b[x].link == CONNECTING && disabled != I10_AWAIT_CONNECTING))
#define isAwaited(x) (isPresent(x) && isTrusted(x) && !b[x].hasReported)

inline append() {
  unwritten = unwritten | 1 << entries;
  entries++
}

inline copy(from, to) {
  to.log = from.log;
  to.mayWrite[0] = from.mayWrite[0];
  to.mayWrite[1] = from.mayWrite[1]
}

inline stopProcess() {
  unwritten = 0;
  collected = 0;
  for (i : 0 .. 1) { b[i].link = OFFLINE; b[i].hasReported = false }
  skip
}

inline collect(branch) {
  collected = (disabled == I11_MERGE -> max(collected, branch) : collected | branch)
}

/* The actions of the server. Each begins with its precondition. */

inline propose() {
  server == LEADING && entries < maxEntries -> commands = commands | 1 << entries; append()
}

/* The server commits alone (W1), so it may acknowledge a command at once. A minimum durability only delays that. */
inline write() {
  disk.log = serverLog;
  acknowledged = acknowledged | (unwritten & commands);
  unwritten = 0
}

/* It leads again without a browser (W6), and appends an empty entry in its new term. */
inline restart() {
  stopProcess();
  if :: server == LEADING && entries < maxEntries -> append() :: else fi
}

/* The server does not notice a rollback. */
inline rollBack() {
  !hasDiskFailed -> hasDiskFailed = true; copy(backup, disk); restart()
}

inline restoreLostDisk() {
  !hasDiskFailed -> hasDiskFailed = true; copy(backup, disk); stopProcess(); server = RECOVERING
}

inline startGeneration() {
  server == RECOVERING && !isAwaited(0) && !isAwaited(1) ->
  collect(disk.log);
  for (i : 0 .. 1) { assert(b[i].link == OFFLINE || !b[i].mayWrite || contains(collected, b[i].log & acknowledged)) }
  /* What the server has acknowledged since a rollback survives too, and nothing is made up. */
  assert(contains(collected, disk.log & acknowledged));
  assert(!contains(collected, FORGED));
  disk.log = collected;
  generation++;
  stopProcess();
  server = LEADING
}

/* The actions of a browser. */

inline changeRole() {
  server == LEADING && b[me].link == OFFLINE && !hasDiskFailed ->
  b[me].mayWrite = !b[me].mayWrite;
  disk.mayWrite[me] = b[me].mayWrite
}

/* The browser replaces its store, and reports the commands that the group lacks (I4). */
inline resynchronize() {
  reported = (disabled == I4_REPORT_TAIL -> b[me].knownCommitted : b[me].log) & ~disk.log;
  assert(contains(disk.log | reported, b[me].log & acknowledged));
  b[me].log = disk.log;
  b[me].knownCommitted = disk.log;
  b[me].unmarked = 0;
  b[me].ownGeneration = generation
}

inline openLink() {
  b[me].link == CONNECTING ->
  b[me].link = LINKED;
  if
  :: server == LEADING && !isCurrent(me) -> resynchronize()
  :: server == LEADING && isCurrent(me) && !contains(serverLog, watermark(me)) ->
     /* An ordinary crash never needs a recovery. */
     assert(hasDiskFailed);
     if
     :: b[me].mayWrite -> server = RECOVERING; unwritten = 0
     :: else -> resynchronize()
     fi
  :: else
  fi
}

inline receiveAppend() {
  follows(me) && !contains(b[me].log, sendable) ->
  /* Replication never overwrites an acknowledged command. */
  assert(contains(sendable, b[me].log & acknowledged));
  b[me].log = (b[me].log & sendable) | first(sendable & ~b[me].log)
}

/* Without a link to the server, it fetches the committed entries of a browser with write access (F1, F4). */
inline pull(source) {
  b[me].link != LINKED && !b[me].hasReported && source.mayWrite && source.ownGeneration == b[me].ownGeneration &&
    contains(source.knownCommitted, b[me].log) ->
  if
  :: disabled == I12_WATERMARK_COVERS_PULLED -> b[me].unmarked = b[me].unmarked | (source.knownCommitted & ~b[me].log)
  :: else
  fi;
  b[me].log = source.knownCommitted;
  b[me].knownCommitted = source.knownCommitted
}

inline learnCommit() {
  follows(me) -> b[me].knownCommitted = b[me].log & disk.log
}

inline sendLog() {
  server == RECOVERING && b[me].link == LINKED && isTrusted(me) ->
  b[me].hasReported = true;
  if
  :: !b[me].mayWrite -> collect(FORGED)
  :: b[me].mayWrite && disabled == I10_WHOLE_LOGS -> collect(b[me].knownCommitted)
  :: else -> collect(b[me].log)
  fi
}

proctype browser(byte me) {
  do
  :: d_step { changeRole() }
  :: d_step { b[me].link == OFFLINE -> b[me].link = CONNECTING }
  :: d_step { openLink() }
  :: d_step { b[me].link = OFFLINE }
  :: d_step { receiveAppend() }
  :: d_step { pull(b[1 - me]) }
  :: d_step { learnCommit() }
  :: d_step { sendLog() }
  od
}

init {
  atomic {
    c_code { sscanf(getenv("PARAMETERS"), "%hhu %hhu", &disabled, &maxEntries); };
    run browser(0);
    run browser(1)
  };
  do
  :: d_step { propose() }
  :: d_step { write() }
  :: d_step { restart() }
  :: d_step { !hasDiskFailed -> copy(disk, backup) }
  :: d_step { rollBack() }
  :: d_step { restoreLostDisk() }
  :: d_step { startGeneration() }
  od
}
