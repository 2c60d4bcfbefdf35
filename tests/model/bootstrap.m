-- The first start with --auto-rejoin (decisions: Replacing a member). Every cluster here has the same cluster id and
-- the same member ids, because both follow from the flags. Only the data ids in the first entries tell clusters apart.
--
-- A process remembers answers, so it may act on some that are no longer true.

const
  -- Bounds
  INITIAL_MEMBERS: 3;
  WIPES: 2;
  RESTARTS: 1;
  GROWS: false;  -- The cluster may get a member that --initial-cluster does not name.

  -- Rules

  -- A bootstrap needs all initial members, not just a majority.
  WAITS_FOR_ALL: true;
  -- Only the first member by name decides to bootstrap.
  ONLY_FIRST_DECIDES: true;
  -- A process announces a data id only after all others have reported empty directories.
  TELLS_AFTER_ALL_WERE_EMPTY: true;
  -- A process that has contacted its cluster no longer reports an empty directory.
  NOT_EMPTY_AFTER_MEETING: true;
  -- A process stores its data id before it announces it.
  WRITES_ID_BEFORE_TELLING: true;
  -- The data id file is deleted before the member runs.
  DROPS_ID_BEFORE_RUNNING: true;
  -- A process joins only with the data id that the cluster lists.
  JOINS_ONLY_WITH_LISTED_ID: true;
  -- A process waits for connections from existing members before it bootstraps.
  LISTENS_FOR_CALLERS: true;

  -- Assumptions

  -- If all initial members are wiped, a member that was added later connects while they wait for callers.
  LATER_MEMBER_CALLS_IN_TIME: true;
  -- A response expires before its sender can join and be wiped again. The counterexample needs 4 members.
  ANSWERS_EXPIRE: true;

  FIRST: 0;

type
  Member: 0..INITIAL_MEMBERS - 1;
  DataId: 0..1 + WIPES + RESTARTS;  -- 0 is none. Each member counts its own draws, so none repeats.
  Cluster: 0..1 + WIPES;            -- 0 is none. Clusters are numbered as they are bootstrapped.

  Directory: record
    cluster: Cluster;  -- The member's data is of this cluster. A member with data runs, or is merely slow.
    id_file: DataId;
    has_asked: boolean;  -- For the place of a member with another data id. Such a replacement is in replacement.m.
  end;

  -- The memory of a process that has no data.
  Process: record
    seen_empty: array [Member] of boolean;
    told: array [Member] of DataId;  -- Its own place has the data id that it tells.
    has_met_cluster: boolean;
    has_listened: boolean;
    admitted_to: Cluster;  -- The response "join" is on its way.
  end;

var
  directory: array [Member] of Directory;
  process: array [Member] of Process;
  later_member: Cluster;
  clusters: Cluster;
  first_entries: array [Cluster] of array [Member] of DataId;
  draws: array [Member] of DataId;
  wipes: 0..WIPES;
  restarts: 0..RESTARTS;

  -- Only the invariants use the next variable.
  has_run: array [Cluster] of array [Member] of boolean;

function waits(m: Member): boolean;
begin return directory[m].cluster = 0; end;

function answers_as_empty(m: Member): boolean;
begin return waits(m) & !directory[m].has_asked & !(NOT_EMPTY_AFTER_MEETING & process[m].has_met_cluster); end;

function takes_part(m: Member): boolean;
begin return answers_as_empty(m) & !process[m].has_met_cluster; end;

function is_alive(c: Cluster): boolean;
begin return c != 0 & (later_member = c | exists m: Member do directory[m].cluster = c end); end;

function has_enough_ids(m: Member): boolean;
var count: 0..INITIAL_MEMBERS;
begin
  count := 0;
  for other: Member do
    if process[m].told[other] != 0 then count := count + 1; end;
  end;
  return WAITS_FOR_ALL ? count = INITIAL_MEMBERS : 2 * count > INITIAL_MEMBERS;
end;

procedure restart(m: Member);
begin clear process[m]; process[m].told[m] := directory[m].id_file; end;

procedure lose_data(m: Member);
begin
  if ANSWERS_EXPIRE & !waits(m) then
    for other: Member do process[other].seen_empty[m] := false; process[other].told[m] := 0; end;
  end;
  wipes := wipes + 1;
  directory[m].cluster := 0;
end;

procedure run(m: Member; c: Cluster);
begin
  assert !has_run[c][m] "no id votes after it has lost its state";
  has_run[c][m] := true;
  directory[m].cluster := c; directory[m].has_asked := false;
  if DROPS_ID_BEFORE_RUNNING then directory[m].id_file := 0; end;
  clear process[m];
end;

startstate "all directories are empty"
begin
  clear directory; clear process; clear first_entries; clear draws; clear has_run;
  later_member := 0; clusters := 0; wipes := 0; restarts := 0;
end;

ruleset m: Member do alias self: process[m] do
  ruleset other: Member do
    rule "see another member answer as empty"
      self.told[m] = 0 & other != m & takes_part(m) & answers_as_empty(other)
    ==>
    begin self.seen_empty[other] := true; end;

    rule "hear the data id of another member"
      (m = FIRST | !ONLY_FIRST_DECIDES) & other != m & process[other].told[other] != 0 &
      takes_part(m) & answers_as_empty(other)
    ==>
    begin self.told[other] := process[other].told[other]; end;
  end;

  rule "draw a data id and tell it"
    self.told[m] = 0 & takes_part(m) &
    (!TELLS_AFTER_ALL_WERE_EMPTY | forall other: Member do other = m | self.seen_empty[other] end)
  ==>
  begin
    draws[m] := draws[m] + 1;
    self.told[m] := draws[m];
    if WRITES_ID_BEFORE_TELLING then directory[m].id_file := draws[m]; end;
    clear self.seen_empty;
  end;

  rule "listen for callers" (m = FIRST | !ONLY_FIRST_DECIDES) & takes_part(m) & self.told[m] != 0 ==>
  begin
    self.has_listened := true;
    if LISTENS_FOR_CALLERS & LATER_MEMBER_CALLS_IN_TIME & later_member != 0 then self.has_met_cluster := true; end;
  end;

  rule "bootstrap" self.has_listened & !self.has_met_cluster & clusters <= WIPES & has_enough_ids(m) ==>
  begin
    clusters := clusters + 1;
    first_entries[clusters] := self.told;
    run(m, clusters);
  end;

  ruleset c: 1..1 + WIPES do
    rule "get the member list of a cluster" waits(m) & !self.has_met_cluster & is_alive(c) ==>
    begin
      self.has_met_cluster := true;
      clear self.seen_empty;
      if self.told[m] != first_entries[c][m] then directory[m].has_asked := true; end;
    end;

    -- Any member may say so, because an initial member may be needed to elect the first leader.
    rule "a member admits the process"
      self.has_met_cluster & is_alive(c) &
      (!JOINS_ONLY_WITH_LISTED_ID | (self.told[m] != 0 & self.told[m] = first_entries[c][m]))
    ==>
    begin self.admitted_to := c; end;
  end;

  rule "copy the first entries" self.admitted_to != 0 ==>
  begin run(m, self.admitted_to); end;

  rule "restart" restarts < RESTARTS & waits(m) ==>
  begin restarts := restarts + 1; restart(m); end;

  rule "wipe the directory" wipes < WIPES & (!waits(m) | directory[m].id_file != 0 | directory[m].has_asked) ==>
  begin lose_data(m); clear directory[m]; restart(m); end;

  rule "lose only the member's files" wipes < WIPES & !waits(m) ==>
  begin lose_data(m); restart(m); end;
end; end;

-- It is added while all initial members have their data.
rule "add a later member"
  GROWS & later_member = 0 & forall m: Member do !waits(m) & directory[m].cluster = directory[FIRST].cluster end
==>
begin later_member := directory[FIRST].cluster; end;

-- If every directory of a cluster is lost, another cluster may begin.
invariant "one cluster per id"
  forall c: Cluster do is_alive(c) -> c = clusters end;

invariant "a restart locks no initial member out"
  (wipes = 0 & clusters = 1) ->
    forall m: Member do !waits(m) | first_entries[1][m] = 0 | first_entries[1][m] = process[m].told[m] end;

cover "all initial members run" forall m: Member do !waits(m) end;
cover "a cluster begins again after all its data is lost" clusters > 1;
