-- Raft with our two additions: a quorum of the former configuration may commit a change, and the second voter of a
-- cluster starts before its data id is in the log (decisions: Quorum of the former configuration, Replacing a member).
--
-- There are no messages. An election, the copying of one entry and a commit are each one step. A member that is slow,
-- stopped or cut off takes no step. Members outside the configuration are learners.

const
  -- Bounds
  MEMBERS: 3;
  INITIAL_VOTERS: 1;
  TERMS: 3;
  ENTRIES: 4;
  HAS_NEWCOMER: true;  -- The last member has no data id yet, and waits with --auto-rejoin.
  CHANGES: true;       -- Of the voters.
  WIPES: 1;            -- Of the newcomer. Any other wiped member never returns, which is a crash for good.
  TORN_LOGS: 0;        -- Crashes of a leader that has sent an entry, but not written it.

  -- Raft's rules

  -- A member votes for at most one candidate in a term.
  VOTES_ONCE_A_TERM: true;
  -- A member refuses a candidate whose last entry has an older term.
  VOTE_COMPARES_LAST_TERM: true;
  -- If the last terms are equal, a member refuses a candidate with a shorter log.
  VOTE_COMPARES_LENGTH: true;
  -- A member rejects entries from the leader of an older term.
  REJECTS_OLDER_TERM: true;
  -- A member appends an entry only if the previous entry matches the leader's.
  APPEND_COMPARES_TERM: true;
  -- A leader counts replicas only for entries of its own term (Figure 8 of the Raft paper). The counterexample needs 4
  -- terms.
  COMMITS_ONLY_OWN_TERM: true;

  -- Rules for changes

  -- The former quorum commits no entry after the change.
  FORMER_QUORUM_ENDS_AT_CHANGE: true;
  -- A change waits until the previous change is committed.
  ONE_CHANGE_AT_A_TIME: true;
  -- A change waits for a commit in the leader's term.
  CHANGE_NEEDS_COMMIT_IN_TERM: true;
  -- The first voter admits the second only if that configuration is committed.
  ADMITS_ONLY_IF_COMMITTED: true;
  -- The first voter admits a new process only if its log has no data id for the second voter.
  ADMITS_ONLY_IF_UNPUBLISHED: true;
  -- A set of two voters does not change while one of them has no committed data id.
  TWO_VOTERS_ARE_FROZEN: true;
  -- While two voters are frozen, only the voter without a data id may be removed.
  ONLY_NEWCOMER_IS_REMOVED: true;

  NEWCOMER: MEMBERS - 1;

type
  Member: 0..MEMBERS - 1;
  Members: 0..(1 << MEMBERS) - 1;  -- A set, with one bit for each member.
  Term: 0..TERMS;
  Index: 0..ENTRIES;
  DataId: 0..WIPES + 1;  -- 0 is none. The newcomer draws the next one after each wipe.
  -- An entry has the voters and the newcomer's data id that result from the log up to it.
  Entry: record term: Term; voters: Members; data_id: DataId; end;

var
  log: array [Member] of array [Index] of Entry;  -- Index 0 stands for the history that all members share.
  last: array [Member] of Index;
  term: array [Member] of Term;
  runs: array [Member] of boolean;
  leads: array [Member] of boolean;
  commit: array [Member] of Index;  -- Only of leaders, and 0 until the first commit of the term.
  wipes: 0..WIPES;
  torn_logs: 0..TORN_LOGS;

  -- Only the invariants use the next two variables.
  highest_term: Term;
  committed: record index: Index; entry: Entry; in_term: Term; end;  -- The last committed entry.

function has(members: Members; m: Member): boolean;
begin return ((members >> m) & 1) = 1; end;

function size(members: Members): 0..MEMBERS;
var count: 0..MEMBERS;
begin
  count := 0;
  for m: Member do count := count + (members >> m) % 2; end;
  return count;
end;

function is_quorum(members: Members; voters: Members): boolean;
var count: 0..MEMBERS;
begin
  count := 0;
  for m: Member do count := count + ((members >> m) & (voters >> m) & 1); end;
  return 2 * count > size(voters);
end;

-- A configuration counts as soon as it is in the log.
function voters(m: Member): Members;
begin return log[m][last[m]].voters; end;

function last_change(m: Member): Index;
var k: Index;
begin
  k := last[m];
  while k > 0 & log[m][k].voters = log[m][k - 1].voters do k := k - 1; end;
  return k;
end;

function was_voter(m: Member; other: Member): boolean;
begin return exists k := 0 to last[m] do has(log[m][k].voters, other) end; end;

-- Logs that have the same term at an index are equal up to that index.
function holds(m: Member; k: Index; t: Term): boolean;
begin return k <= last[m] & log[m][k].term = t; end;

function holds_all_committed(m: Member): boolean;
begin return holds(m, committed.index, committed.entry.term); end;

-- A follower may know of any commit. This includes the change that a former only voter commits at its start.
function is_committed(m: Member; k: Index): boolean;
begin
  return k = 0 | (k <= committed.index & exists other: Member do
    holds_all_committed(other) & holds(other, k, log[m][k].term)
  end);
end;

function would_vote(m: Member; candidate: Member): boolean;
begin
  alias own: log[m][last[m]].term; theirs: log[candidate][last[candidate]].term do
    if VOTE_COMPARES_LAST_TERM & theirs != own then return runs[m] & theirs > own; end;
    return runs[m] & (last[candidate] >= last[m] | !VOTE_COMPARES_LENGTH);
  end;
end;

function acknowledgements(leader: Member; k: Index): Members;
var members: Members;
begin
  members := 0;
  for m: Member do
    if term[m] = term[leader] & holds(m, k, log[leader][k].term) then members := members + (1 << m); end;
  end;
  return members;
end;

procedure follow(m: Member; t: Term);
begin term[m] := t; leads[m] := false; commit[m] := 0; end;

procedure truncate(m: Member; kept: Index);
begin
  while last[m] > kept do clear log[m][last[m]]; last[m] := last[m] - 1; end;
end;

procedure append(m: Member);
begin
  log[m][last[m] + 1] := log[m][last[m]];
  last[m] := last[m] + 1;
  log[m][last[m]].term := term[m];
end;

function may_change(leader: Member; m: Member): boolean;
var k: Index;
begin
  k := last_change(leader);
  if ONE_CHANGE_AT_A_TIME & (holds(leader, k, term[leader]) ? k > commit[leader] : !is_committed(leader, k)) then
    return false;
  end;
  if CHANGE_NEEDS_COMMIT_IN_TERM & log[leader][commit[leader]].term != term[leader] then return false; end;
  -- The only voter stays, and a removed id never returns.
  if voters(leader) = 1 << m | (!has(voters(leader), m) & was_voter(leader, m)) then return false; end;
  if TWO_VOTERS_ARE_FROZEN & HAS_NEWCOMER & size(voters(leader)) = 2 & has(voters(leader), NEWCOMER) &
     log[leader][commit[leader]].data_id = 0
  then
    return m = NEWCOMER | (!ONLY_NEWCOMER_IS_REMOVED & has(voters(leader), m));
  end;
  return true;
end;

-- The one exception to "no id votes after it has lost its state".
procedure start_newcomer();
begin
  assert wipes = 0 | exists m: Member do
    m != NEWCOMER & (voters(m) = (1 << m) + (1 << NEWCOMER) | voters(m) = 1 << m) &
    holds_all_committed(m) & term[m] = highest_term
  end "a wiped id returns only beside one other voter that has every committed entry and the highest term";
  runs[NEWCOMER] := true;
end;

startstate "the first member leads"
begin
  clear log; clear last; clear leads; clear commit;
  for m: Member do
    log[m][0].term := 1;
    log[m][0].voters := (1 << INITIAL_VOTERS) - 1;
    term[m] := 1;
    runs[m] := !(HAS_NEWCOMER & m = NEWCOMER);
  end;
  leads[0] := true;
  wipes := 0; torn_logs := 0; highest_term := 1;
  committed.index := 0; committed.entry := log[0][0]; committed.in_term := 1;
end;

-- Any member may campaign, also one that its log has removed. Only the votes of its voters count.
ruleset candidate: Member; electors: Members do
  rule "win an election"
    highest_term < TERMS & ((electors >> candidate) & 1) = 1 &
    is_quorum(electors, voters(candidate)) & was_voter(candidate, candidate) &
    forall m: Member do has(electors, m) -> (would_vote(m, candidate) & (m = candidate | has(voters(candidate), m))) end
  ==>
  begin
    -- The new term is above those of the electors. If none of them knows the highest term, it can be won again.
    assert exists m: Member do has(electors, m) & term[m] = highest_term end "one leader per term";
    if VOTES_ONCE_A_TERM | term[candidate] = highest_term then highest_term := highest_term + 1; end;
    for m: Member do
      if has(electors, m) then follow(m, highest_term); end;
    end;
    leads[candidate] := true;
    if last[candidate] < ENTRIES then append(candidate); end;
  end;
end;

ruleset leader: Member do
  rule "append a write" leads[leader] & last[leader] < ENTRIES ==>
  begin append(leader); end;

  -- The leader notes the data id of the waiting process, or the running newcomer publishes it.
  rule "append the newcomer's data id"
    HAS_NEWCOMER & leads[leader] & last[leader] < ENTRIES & log[leader][last[leader]].data_id = 0 &
    has(voters(leader), NEWCOMER)
  ==>
  begin append(leader); log[leader][last[leader]].data_id := wipes + 1; end;

  ruleset m: Member do
    rule "add or remove a voter" CHANGES & leads[leader] & last[leader] < ENTRIES & may_change(leader, m) ==>
    begin append(leader); log[leader][last[leader]].voters := voters(leader) ^ (1 << m); end;

    rule "copy an entry" leads[leader] & m != leader & runs[m] & (term[m] <= term[leader] | !REJECTS_OLDER_TERM) ==>
    var agreed: Index;
    begin
      follow(m, term[leader]);
      agreed := 0;
      while agreed < last[leader] & holds(m, agreed + 1, log[leader][agreed + 1].term) do agreed := agreed + 1; end;
      if !APPEND_COMPARES_TERM then agreed := last[m]; end;
      if agreed < last[leader] then
        truncate(m, agreed);
        last[m] := agreed + 1;
        log[m][last[m]] := log[leader][last[m]];
      end;
    end;
  end;

  ruleset k: 1..ENTRIES do
    rule "commit"
      leads[leader] & k > commit[leader] & k <= last[leader] &
      (log[leader][k].term = term[leader] | !COMMITS_ONLY_OWN_TERM) &
      (is_quorum(acknowledgements(leader, k), voters(leader)) |
       (last_change(leader) > commit[leader] & (k <= last_change(leader) | !FORMER_QUORUM_ENDS_AT_CHANGE) &
        is_quorum(acknowledgements(leader, k), log[leader][last_change(leader) - 1].voters)))
    ==>
    begin
      assert k > committed.index ? holds_all_committed(leader) : is_committed(leader, k) "no committed entry is lost";
      commit[leader] := k;
      if k > committed.index then
        committed.index := k; committed.entry := log[leader][k]; committed.in_term := term[leader];
      end;
      if last_change(leader) <= k & !has(voters(leader), leader) then follow(leader, term[leader]); end;
    end;
  end;

  rule "crash before the last entry is written"
    torn_logs < TORN_LOGS & leads[leader] & last[leader] > commit[leader] & holds(leader, last[leader], term[leader])
  ==>
  begin torn_logs := torn_logs + 1; truncate(leader, last[leader] - 1); follow(leader, term[leader]); end;
end;

rule "the newcomer starts with its committed data id"
  !runs[NEWCOMER] & committed.entry.data_id = wipes + 1 & has(committed.entry.voters, NEWCOMER)
==>
begin start_newcomer(); end;

ruleset m: Member do
  rule "admit the newcomer as the second voter"
    !runs[NEWCOMER] & m != NEWCOMER & voters(m) = (1 << m) + (1 << NEWCOMER) &
    (is_committed(m, last_change(m)) | !ADMITS_ONLY_IF_COMMITTED) &
    -- Without the rule, the member looks only at its member table, which may lag.
    (log[m][last[m]].data_id = 0 | !ADMITS_ONLY_IF_UNPUBLISHED)
  ==>
  begin start_newcomer(); end;
end;

rule "wipe the newcomer" HAS_NEWCOMER & runs[NEWCOMER] & wipes < WIPES ==>
begin wipes := wipes + 1; runs[NEWCOMER] := false; truncate(NEWCOMER, 0); follow(NEWCOMER, 0); end;

-- These two are slow to check, so they are left to the bounds with fixed voters.
invariant "one leader per term"
  CHANGES | forall a: Member do forall b: Member do (leads[a] & leads[b] & term[a] = term[b]) -> a = b end end;

invariant "logs with an equal entry are equal up to it"
  CHANGES | forall a: Member do forall b: Member do forall k: 1..ENTRIES do
    (k <= last[a] & holds(b, k, log[a][k].term)) -> holds(b, k - 1, log[a][k - 1].term)
  end end end;

invariant "no committed entry is lost"
  forall m: Member do (leads[m] & term[m] >= committed.in_term) -> holds_all_committed(m) end;

cover "a wiped second voter returns" !HAS_NEWCOMER | (wipes = WIPES & runs[NEWCOMER]);
cover "the last term commits" committed.in_term = TERMS;
