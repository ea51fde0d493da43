/*
 * Commit offers (R28 of docs/internals/raft-core.md) and the reads that go with them (Q10), among three fixed voters.
 * `two-voters.pml` has the offers together with membership changes and the W rules.
 *
 * An offer tells a follower that the log is committed up to an index as soon as the follower has stored it. Any append
 * can carry one, so the follower commits the least of the offered index, the index up to which the append has verified
 * its log, and its durable index.
 *
 * Leaders and followers write at any later time, or lose the write in a crash. An offer and a read request can arrive
 * at any later time. An election is one step. An entry is its term. One read runs at a time, from any member.
 */

/* The parameters of a run, from the environment. */
hidden byte maxIndex;
hidden byte maxTerm;
hidden byte hasRead;  /* 0 or 1: without reads, larger bounds are affordable */
hidden byte disabled; /* one of the following rules, or 0 */

#define R28_LEADER_HAS_STORED 1
#define R28_FOLLOWER_HAS_STORED 2
#define R28_FOLLOWER_HAS_VERIFIED 3
#define R28_OWN_TERM 4
#define Q10_COVER_OFFERS 5
#define Q10_AWAIT_COMMIT 6
#define rule(name, condition) (disabled == name || (condition))

#define min(a, b) ((a) < (b) -> (a) : (b))
#define max(a, b) ((a) > (b) -> (a) : (b))

typedef Member {
  byte log[4];   /* index 0 holds an entry that all members start with */
  byte last;
  byte durable;
  byte term = 1;
  byte commit;   /* of a leader; what a follower commits goes straight into the history */
  byte offered;  /* the highest index that a leader has offered, or that a follower has been offered and has verified */
  bool leads
}
Member m[3];

/* The offer in flight, with the leader's log up to the offered index. */
typedef Offer { byte to; byte term; byte index; byte log[4] }
Offer offer;

#define IDLE 0
#define SENT 1      /* the request is in flight to a leader */
#define QUEUED 2    /* the leader has chosen the read index */
#define CONFIRMED 3 /* a quorum has confirmed that it still leads */
typedef Read {
  byte stage;
  byte leader;
  byte index;
  byte owed      /* what any member had committed when the read began */
}
Read r;

/* The history, for the assertions. */
byte committed[4];
byte committedInTerm[4];
byte lastCommitted;

hidden byte k, n, upTo;

#define lastTerm(i) m[i].log[m[i].last]
#define isUpToDate(i, j) (lastTerm(i) > lastTerm(j) || (lastTerm(i) == lastTerm(j) && m[i].last >= m[j].last))
#define knowsCommit(i) (m[i].log[m[i].commit] == m[i].term)
#define stores(i, index) (m[i].term == m[me].term && m[i].durable >= index && m[i].log[index] == m[me].term)

/* Safety. */

/* Checked in every state: a leader has every entry that was committed up to its term. */
inline checkSafety() {
  for (n : 0 .. 2) {
    for (k : 1 .. lastCommitted) { assert(!m[n].leads || committedInTerm[k] > m[n].term || m[n].log[k] == committed[k]) }
  }
  skip
}

/* Adds a commit to the history. All members commit the same entries. */
inline recordCommit(index) {
  for (k : 1 .. index) {
    if
    :: k <= lastCommitted -> assert(m[me].log[k] == committed[k])
    :: else -> committed[k] = m[me].log[k]; committedInTerm[k] = m[me].term; lastCommitted = k
    fi
  }
  skip
}

inline checkRead() {
  /* The read is not stale. */
  assert(r.index >= r.owed);
  /* The reader does not wait for an index that the log may never reach. */
  assert(r.index <= lastCommitted)
}

/* The steps of which the actions consist. */

inline endRead() {
  r.stage = IDLE;
  r.leader = 0;
  r.index = 0;
  r.owed = 0
}

inline dropOffer() {
  offer.to = 0;
  offer.term = 0;
  offer.index = 0;
  for (k : 0 .. 3) { offer.log[k] = 0 }
  skip
}

inline stepDown(i) {
  m[i].leads = false;
  m[i].commit = 0;
  m[i].offered = 0;
  if :: r.stage >= QUEUED && r.leader == i -> endRead() :: else fi
}

/* An offer ends with its term. The write of the new term follows those of the entries (D5). */
inline enterTerm(i, newTerm) {
  if :: newTerm > m[i].term -> stepDown(i); m[i].term = newTerm; m[i].durable = m[i].last :: else fi;
  if :: offer.to == i && offer.term < newTerm -> dropOffer() :: else fi
}

inline truncateAfter(index) {
  for (k : index + 1 .. 3) { m[me].log[k] = 0 }
  m[me].last = index;
  m[me].durable = min(m[me].durable, index)
}

/* The actions of standard Raft. Each begins with its precondition. */

inline winElection(voter) {
  max(m[me].term, m[voter].term) < maxTerm && isUpToDate(me, voter) ->
  upTo = max(m[me].term, m[voter].term) + 1;
  enterTerm(me, upTo);
  enterTerm(voter, upTo);
  m[me].offered = 0;
  m[me].leads = true
}

inline propose() {
  m[me].leads && m[me].last < maxIndex ->
  m[me].last++;
  m[me].log[m[me].last] = m[me].term
}

inline writeEntry() {
  m[me].durable < m[me].last -> m[me].durable++
}

/* Takes the first entry that differs from the leader's log. */
inline receiveAppend(from) {
  m[from].leads && m[from].term >= m[me].term ->
  enterTerm(me, m[from].term);
  upTo = 0;
  do
  :: upTo < m[from].last && m[me].log[upTo + 1] == m[from].log[upTo + 1] -> upTo++
  :: else -> break
  od;
  if
  :: upTo < m[from].last -> truncateAfter(upTo); m[me].last++; m[me].log[upTo + 1] = m[from].log[upTo + 1]
  :: else
  fi
}

inline advanceCommit(index) {
  m[me].leads && index > m[me].commit && stores(0, index) + stores(1, index) + stores(2, index) >= 2 ->
  m[me].commit = index;
  m[me].offered = (m[me].offered > index -> m[me].offered : 0);
  recordCommit(index)
}

inline crash() {
  stepDown(me);
  upTo = m[me].durable;
  truncateAfter(upTo)
}

/* Offers (R28). Among three voters, the leader and any follower are a quorum. */

#define offerable (disabled == R28_LEADER_HAS_STORED -> m[me].last : m[me].durable)

inline sendOffer(other) {
  m[me].leads && offerable > m[me].commit && m[other].term <= m[me].term && rule(R28_OWN_TERM, knowsCommit(me)) ->
  m[me].offered = offerable;
  offer.to = other;
  offer.term = m[me].term;
  offer.index = offerable;
  for (k : 0 .. 3) { offer.log[k] = (k <= offer.index -> m[me].log[k] : 0) }
  skip
}

/*
 * The offer arrives on an append that shows the follower's log to match up to `verified`. If that is below the offered
 * index, the offer stays in flight, because a later append of the term can verify the rest.
 */
inline receiveOffer(verified) {
  offer.to == me && offer.term == m[me].term && verified <= offer.index && m[me].log[verified] == offer.log[verified] ->
  upTo = (disabled == R28_FOLLOWER_HAS_VERIFIED -> offer.index : verified);
  m[me].offered = max(m[me].offered, upTo);
  if :: verified == offer.index -> dropOffer() :: else fi
}

inline commitOffered() {
  !m[me].leads && m[me].offered > 0 ->
  upTo = (disabled == R28_FOLLOWER_HAS_STORED -> m[me].offered : min(m[me].offered, m[me].durable));
  recordCommit(upTo)
}

/* Reads (Q10). The request can be that of any member or subscriber, or the leader's own. */

inline startRead() {
  hasRead && r.stage == IDLE ->
  r.stage = SENT;
  r.owed = lastCommitted
}

/* A follower may already have committed what was offered, so the read index covers it. */
inline queueRead() {
  r.stage == SENT && m[me].leads && knowsCommit(me) ->
  r.stage = QUEUED;
  r.leader = me;
  r.index = (disabled == Q10_COVER_OFFERS -> m[me].commit : max(m[me].commit, m[me].offered))
}

inline confirmRead() {
  r.stage == QUEUED && r.leader != me && m[me].term == m[r.leader].term -> r.stage = CONFIRMED
}

inline releaseRead() {
  r.stage == CONFIRMED && r.leader == me && rule(Q10_AWAIT_COMMIT, r.index <= m[me].commit) ->
  checkRead();
  endRead()
}

proctype member(byte me; byte left; byte right) {
  do
  :: d_step { winElection(left) }
  :: d_step { winElection(right) }
  :: d_step { propose() }
  :: d_step { writeEntry() }
  :: d_step { receiveAppend(left) }
  :: d_step { receiveAppend(right) }
  :: d_step { advanceCommit(1) }
  :: d_step { advanceCommit(2) }
  :: d_step { advanceCommit(3) }
  :: d_step { crash() }
  :: d_step { sendOffer(left) }
  :: d_step { sendOffer(right) }
  :: d_step { receiveOffer(0) }
  :: d_step { receiveOffer(1) }
  :: d_step { receiveOffer(2) }
  :: d_step { receiveOffer(3) }
  :: d_step { commitOffered() }
  :: d_step { startRead() }
  :: d_step { queueRead() }
  :: d_step { confirmRead() }
  :: d_step { releaseRead() }
  od
}

init {
  atomic {
    c_code { sscanf(getenv("PARAMETERS"), "%hhu %hhu %hhu %hhu", &disabled, &maxIndex, &maxTerm, &hasRead); };
    d_step {
      for (n : 0 .. 2) { m[n].log[0] = 1 }
      m[0].leads = true
    };
    run member(0, 1, 2);
    run member(1, 2, 0);
    run member(2, 0, 1)
  };
  do :: d_step { checkSafety() } od
}
