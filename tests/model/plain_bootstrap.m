-- The first start without --auto-rejoin (decisions: Data id). Each initial member writes the first entries by itself,
-- without data ids, and publishes its data id later. So only a published data id shows that a member has run before.

const
  -- Bounds
  MEMBERS: 3;
  WIPES: 2;

  -- Rules

  -- A member does not bootstrap if a peer already lists a data id for it.
  ASKS_BEFORE_BOOTSTRAP: true;
  -- Peers reject a member whose data id has changed.
  PEERS_CHECK_DATA_ID: true;

  -- Assumptions. The first one is needed, and one of the other two.

  -- A member is not wiped before all members know its data id.
  WIPED_AFTER_PUBLICATION: true;
  -- Only a minority is wiped.
  MINORITY_IS_WIPED: true;
  -- A member with data is reachable.
  MEMBER_WITH_DATA_ANSWERS: false;

type
  Member: 0..MEMBERS - 1;
  DataId: 0..WIPES + 1;  -- 0 is none. Each member counts its own draws.
  Table: array [Member] of DataId;

var
  data_id: array [Member] of DataId;  -- 0 while the directory is empty.
  table: array [Member] of Table;     -- The publications that each member has applied.
  published: Table;                   -- The committed publications.
  draws: array [Member] of DataId;
  has_voted: array [Member] of boolean;
  wipes: 0..WIPES;

  -- Only an assertion uses the next variable.
  has_forgotten: array [Member] of boolean;  -- It has lost a directory with which it had voted or acknowledged.

function accepts(m: Member; peer: Member): boolean;
begin return !PEERS_CHECK_DATA_ID | table[m][peer] = 0 | table[m][peer] = data_id[peer]; end;

function are_connected(a: Member; b: Member): boolean;
begin return data_id[a] != 0 & data_id[b] != 0 & (a = b | (accepts(a, b) & accepts(b, a))); end;

function reaches_quorum(m: Member): boolean;
var count: 0..MEMBERS;
begin
  count := 0;
  for peer: Member do
    if are_connected(m, peer) then count := count + 1; end;
  end;
  return 2 * count > MEMBERS;
end;

startstate "all directories are empty"
begin
  clear data_id; clear table; clear published; clear draws; clear has_forgotten; clear has_voted;
  wipes := 0;
end;

ruleset m: Member do
  -- Silence is no objection, because the first member to start gets no answer.
  rule "bootstrap"
    data_id[m] = 0 &
    !(ASKS_BEFORE_BOOTSTRAP & MEMBER_WITH_DATA_ANSWERS & exists peer: Member do table[peer][m] != 0 end)
  ==>
  begin draws[m] := draws[m] + 1; data_id[m] := draws[m]; end;

  ruleset leader: Member do
    rule "vote or acknowledge" are_connected(m, leader) & reaches_quorum(leader) ==>
    begin
      assert !has_forgotten[m] "no id votes after it has lost its state";
      has_voted[m] := true;
    end;

    rule "publish the data id" has_voted[m] & are_connected(m, leader) & reaches_quorum(leader) ==>
    begin published[m] := data_id[m]; end;

    rule "apply the publications" has_voted[m] & are_connected(m, leader) ==>
    begin table[m] := published; end;
  end;

  -- Some member keeps its data. Otherwise nothing is left to protect.
  rule "wipe the directory"
    wipes < WIPES & wipes < MEMBERS - 1 & data_id[m] != 0 & (!MINORITY_IS_WIPED | 2 * (wipes + 1) < MEMBERS) &
    (!WIPED_AFTER_PUBLICATION | forall peer: Member do has_forgotten[peer] | table[peer][m] = data_id[m] end)
  ==>
  begin
    wipes := wipes + 1;
    has_forgotten[m] := has_forgotten[m] | has_voted[m];
    has_voted[m] := false;
    data_id[m] := 0;
    clear table[m];
  end;
end;

cover "a member is wiped" wipes > 0;
