-- The replacement of members with --auto-rejoin (decisions: Replacing a member).
--
-- Raft is taken as correct: there is one committed member table, and at most one proposed entry, which a change of the
-- leader may drop. Any running voter may act as the leader while a quorum runs. Requests and responses may be late.

const
  -- Bounds
  URLS: 3;
  FAULTS: 3;       -- Crashes, wipes, damage, findings of the scrub, removals by an operator, a forced member.
  SUCCESSORS: 2;   -- At each URL.
  UNPUBLISHED: false;  -- One voter began without the flag, and its data id is not committed yet.

  -- Rules

  -- A replacement member has a new member id.
  SUCCESSOR_HAS_NEW_ID: true;
  -- A process joins only after its membership is committed.
  JOINS_AFTER_COMMIT: true;
  -- A response counts only for the data id in the request.
  RESPONSE_NAMES_DATA_ID: true;
  -- The data id file is deleted before the member runs.
  DROPS_ID_BEFORE_RUNNING: true;
  -- A process with existing files never joins under their member id.
  NEVER_JOINS_AS_FORMER_SELF: true;
  -- The leader records a data id only if its member table is up to date.
  NOTES_ONLY_WITH_CURRENT_TABLE: true;
  -- A removal requires that the other reachable voters form a majority.
  NEEDS_MAJORITY_OF_OTHERS: true;
  -- A leader that removes itself does not count toward the majority for its removal.
  LEAVING_LEADER_DOES_NOT_COUNT: true;
  -- Only one member is replaced at a time.
  ONE_REPLACEMENT_AT_A_TIME: true;
  -- After a scrub failure, a member exits only once it is removed.
  SCRUB_WAITS_FOR_REMOVAL: true;
  -- After a scrub failure, a member sends no snapshot.
  DAMAGED_MEMBER_SENDS_NO_SNAPSHOT: true;
  -- After a restart, a member no longer trusts a peer's earlier report of its removal.
  REMOVED_IS_NO_MARK: true;

  -- Assumptions

  -- A member that started without the flag is not wiped before its data id is known.
  WIPED_AFTER_PUBLICATION: true;

type
  Url: scalarset(URLS);
  MemberId: 0..1 + SUCCESSORS;  -- 0 is none. Each URL counts its own member ids and data ids.
  DataId: 0..2 + FAULTS;
  Role: enum { VACANT, NAMED_SUCCESSOR, LEARNER, VOTER };
  Row: record role: Role; id: MemberId; data_id: DataId; end;
  Admission: record id: MemberId; data_id: DataId; end;

  Machine: record
    -- The directory
    files: enum { EMPTY, SOUND, DAMAGED };
    id: MemberId;
    id_file: DataId;
    is_marked_removed: boolean;
    -- The process
    state: enum { STOPPED, WAITING, RUNNING };
    drawn: DataId;  -- While it waits.
    scrub: enum { NO_FINDING, FINDING, EXITING };
    -- Messages
    request: DataId;
    response: Admission;
    -- Counters
    draws: DataId;
    last_run_id: MemberId;
  end;

var
  table: array [Url] of Row;
  is_replacing: array [Url] of boolean;  -- The table has room for one replacement.
  proposal: record url: Url; row: Row; is_removal: boolean; end;  -- Undefined while there is none.
  machine: array [Url] of Machine;
  forced_member_runs: boolean;  -- A copy with --force-new-cluster, which tells all callers that they are removed.
  faults: 0..FAULTS;

  -- Only an invariant uses the next variable. It is true if a process has failed since the last automatic decision.
  has_failed_since: boolean;

function is_proposed(u: Url): boolean;
begin return !isundefined(proposal.url) & proposal.url = u; end;

-- A configuration counts as soon as it is in the log.
function is_voter(u: Url): boolean;
begin return (is_proposed(u) ? proposal.row.role : table[u].role) = VOTER; end;

function is_listed(u: Url): boolean;
begin return table[u].id = machine[u].id & (table[u].role = LEARNER | table[u].role = VOTER); end;

function answers(u: Url): boolean;
begin return machine[u].state = RUNNING & is_listed(u); end;

-- Whether the voters that answer are a majority, without `missing` of them.
function is_majority(missing: 0..1): boolean;
var voters, answering: 0..URLS;
begin
  voters := 0; answering := 0;
  for u: Url do
    if is_voter(u) then
      voters := voters + 1;
      if answers(u) then answering := answering + 1; end;
    end;
  end;
  return 2 * answering > voters + 2 * missing;
end;

function can_propose(): boolean;
begin return isundefined(proposal.url) & is_majority(0); end;

function may_replace(u: Url; is_leader: boolean): boolean;
begin
  return table[u].id <= SUCCESSORS &
    (!ONE_REPLACEMENT_AT_A_TIME | forall other: Url do other = u | !is_replacing[other] end) &
    (!NEEDS_MAJORITY_OF_OTHERS | (is_leader & !LEAVING_LEADER_DOES_NOT_COUNT) |
     is_majority(is_voter(u) & answers(u) ? 1 : 0));
end;

procedure propose(u: Url; role: Role; data_id: DataId);
begin
  proposal.url := u; proposal.is_removal := false;
  proposal.row.role := role; proposal.row.id := table[u].id; proposal.row.data_id := data_id;
end;

-- One entry removes the member and names its successor.
procedure propose_replacement(u: Url; data_id: DataId);
begin
  propose(u, NAMED_SUCCESSOR, data_id);
  proposal.is_removal := true;
  if SUCCESSOR_HAS_NEW_ID then proposal.row.id := table[u].id + 1; end;
  has_failed_since := false;
end;

procedure stop(u: Url);
begin machine[u].state := STOPPED; machine[u].drawn := 0; machine[u].scrub := NO_FINDING; end;

procedure fail(u: Url);
begin faults := faults + 1; has_failed_since := true; stop(u); end;

-- Only an empty directory that asks for a place without a data id keeps its data id on disk.
procedure wait(u: Url);
begin
  alias m: machine[u] do
    m.state := WAITING;
    if m.id_file = 0 then m.draws := m.draws + 1; m.drawn := m.draws; else m.drawn := m.id_file; end;
    if m.files = EMPTY & table[u].data_id = 0 then m.id_file := m.drawn; end;
  end;
end;

ruleset unpublished: Url do
  startstate "all voters run"
  begin
    clear machine; clear is_replacing; undefine proposal;
    for u: Url do
      table[u].role := VOTER; table[u].id := 1; table[u].data_id := UNPUBLISHED & u = unpublished ? 0 : 1;
      machine[u].files := SOUND; machine[u].id := 1; machine[u].state := RUNNING;
      machine[u].draws := 1; machine[u].last_run_id := 1;
    end;
    forced_member_runs := false; faults := 0; has_failed_since := false;
  end;
end;

-- Faults and operators

rule "a forced member starts" faults < FAULTS & !forced_member_runs ==>
begin faults := faults + 1; forced_member_runs := true; end;

rule "the forced member is stopped" forced_member_runs ==> begin forced_member_runs := false; end;

ruleset u: Url do alias m: machine[u] do
  rule "crash" faults < FAULTS & m.state != STOPPED ==> begin fail(u); end;

  rule "damage the files" faults < FAULTS & m.files = SOUND ==> begin fail(u); m.files := DAMAGED; end;

  ruleset keeps_id_file: boolean do
    rule "wipe"
      faults < FAULTS & (m.files != EMPTY | m.id_file != 0) &
      (!WIPED_AFTER_PUBLICATION | table[u].data_id != 0 | table[u].id != m.id)
    ==>
    begin
      fail(u);
      m.files := EMPTY; m.id := 0; m.is_marked_removed := false;
      if !keeps_id_file then m.id_file := 0; end;
    end;
  end;

  rule "the scrub finds damage" faults < FAULTS & m.state = RUNNING & m.files = SOUND ==>
  begin faults := faults + 1; m.files := DAMAGED; m.scrub := FINDING; end;

  -- No client's change comes between a removal and the addition of the successor.
  rule "member remove"
    faults < FAULTS & table[u].role != VACANT & can_propose() &
    exists other: Url do other != u & is_voter(other) end &
    forall other: Url do table[other].role != NAMED_SUCCESSOR end
  ==>
  begin faults := faults + 1; has_failed_since := true; propose(u, VACANT, 0); end;

  rule "member add"
    table[u].role = VACANT & table[u].id <= SUCCESSORS & can_propose() &
    forall other: Url do table[other].role != NAMED_SUCCESSOR end
  ==>
  begin propose(u, LEARNER, 0); proposal.row.id := table[u].id + 1; end;

  -- The process

  rule "start" m.state = STOPPED ==>
  begin
    if m.files = SOUND & !m.is_marked_removed & is_listed(u) then m.state := RUNNING; else wait(u); end;
  end;

  rule "hear of the removal" m.state = RUNNING & (!is_listed(u) | forced_member_runs) ==>
  begin
    if is_listed(u) then has_failed_since := true; end;
    m.is_marked_removed := !REMOVED_IS_NO_MARK;
    stop(u);
  end;

  rule "decide alone to exit" !SCRUB_WAITS_FOR_REMOVAL & m.scrub = FINDING & is_voter(u) & is_majority(1) ==>
  begin m.scrub := EXITING; has_failed_since := false; end;

  rule "exit" m.scrub = EXITING ==> begin stop(u); end;

  rule "ask for a place" m.state = WAITING ==> begin m.request := m.drawn; end;

  rule "join"
    m.state = WAITING & m.response.id != 0 & (m.response.data_id = m.drawn | !RESPONSE_NAMES_DATA_ID) &
    (m.response.id != m.id | !NEVER_JOINS_AS_FORMER_SELF)
  ==>
  begin
    assert m.response.id > m.last_run_id "no id votes after it has lost its state";
    assert !is_listed(u) "files are put aside only after their member's removal is committed";
    m.files := SOUND; m.id := m.response.id; m.last_run_id := m.id; m.is_marked_removed := false;
    if DROPS_ID_BEFORE_RUNNING then m.id_file := 0; end;
    m.state := RUNNING; m.drawn := 0;
  end;

  -- The leader

  rule "admit the process"
    m.request != 0 & m.request = table[u].data_id & (table[u].role = LEARNER | table[u].role = VOTER)
  ==>
  begin m.response.id := table[u].id; m.response.data_id := m.request; m.request := 0; end;

  rule "admit the process early"
    !JOINS_AFTER_COMMIT & m.request != 0 & is_proposed(u) & m.request = proposal.row.data_id
  ==>
  begin m.response.id := proposal.row.id; m.response.data_id := m.request; m.request := 0; end;

  -- A table that lags may lack a data id that was noted for a member after the first.
  rule "note the data id"
    m.request != 0 & (table[u].role = LEARNER | table[u].role = VOTER) & !answers(u) & can_propose() &
    (table[u].data_id = 0 | (!NOTES_ONLY_WITH_CURRENT_TABLE & table[u].id > 1))
  ==>
  begin propose(u, table[u].role, m.request); m.request := 0; end;

  -- The member may be back by now, because the request may be late.
  rule "replace on a request"
    m.request != 0 & table[u].data_id != 0 & table[u].data_id != m.request &
    (table[u].role = LEARNER | table[u].role = VOTER) & can_propose() & may_replace(u, false)
  ==>
  begin propose_replacement(u, m.request); m.request := 0; end;

  ruleset is_leader: boolean do
    rule "replace on a finding of the scrub"
      SCRUB_WAITS_FOR_REMOVAL & m.scrub = FINDING & is_listed(u) & can_propose() & may_replace(u, is_leader)
    ==>
    begin propose_replacement(u, 0); end;
  end;

  rule "add the successor" table[u].role = NAMED_SUCCESSOR & can_propose() ==>
  begin propose(u, LEARNER, table[u].data_id); end;

  -- A failed read stops a member at once.
  rule "read damage for a learner's snapshot"
    !DAMAGED_MEMBER_SENDS_NO_SNAPSHOT & m.scrub = FINDING & is_voter(u) & is_majority(0) &
    exists other: Url do table[other].role = LEARNER & answers(other) end
  ==>
  begin stop(u); end;

  -- An operator promotes a learner that is no successor.
  rule "promote" table[u].role = LEARNER & answers(u) & can_propose() ==>
  begin propose(u, VOTER, table[u].data_id); has_failed_since := false; end;

  -- A quorum may have acknowledged the entry before it failed.
  rule "commit" is_proposed(u) ==>
  begin
    table[u] := proposal.row;
    if proposal.is_removal then clear is_replacing; is_replacing[u] := true; end;
    if table[u].role = VOTER | table[u].role = VACANT then is_replacing[u] := false; end;
    undefine proposal;
    assert forall other: Url do table[other].role = NAMED_SUCCESSOR -> is_replacing[other] end
      "no successor is forgotten";
  end;

  rule "a new leader drops the entry" is_proposed(u) ==> begin undefine proposal; end;
end; end;

invariant "automation never leaves fewer running voters than a quorum"
  has_failed_since | is_majority(0);

invariant "a listed member with sound files can start"
  forall u: Url do (machine[u].files = SOUND & is_listed(u)) -> machine[u].state != WAITING end;

cover "a successor becomes a voter" exists u: Url do table[u].id > 1 & table[u].role = VOTER end;
cover "a successor is replaced" exists u: Url do table[u].id > 2 & answers(u) end;
