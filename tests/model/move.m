-- A member whose peer URL changes, as a leader and a follower see it (decisions: Members that move). Update number N
-- registers URL number N, so an index of the log also names a URL. The last URL demands TLS.
--
-- A process listens at the URL of its flags. The first process runs from the beginning. The second one starts at any
-- time and any URL, on the member's directory or a copy of it. rollback.m covers what a copy has forgotten.

const
  -- Bounds
  UPDATES: 2;

  -- Rules

  -- A connection to a former URL stays until the new URL works.
  KEEPS_CONNECTION: true;
  -- A connection to a former URL stays only if its process has taken part in replication.
  KEEPS_ONLY_IF_REPLICATED: true;
  -- In a reversal, a process presents its newest committed URL instead of its flags.
  FOLLOWS_OWN_URL: true;
  -- A process presents a new URL only if it has taken part in replication.
  FOLLOWS_ONLY_IF_REPLICATED: true;
  -- To present a new URL, a process needs a pong, from that peer or the third voter, which says that it is the last
  -- process accepted there.
  FOLLOWS_ONLY_IF_CONFIRMED: true;
  -- When the peer restarts, the process needs a new confirmation.
  CONFIRMATION_IS_FOR_ONE_RUN: true;
  -- A process gets no reversed connection after a later one has responded to a dial.
  REFUSES_EARLIER_RUN: true;
  -- When one connection reaches another process, the second connection closes.
  LANES_SWITCH_TOGETHER: true;
  -- URLs come from member tables, never from a caller's flags.
  LEARNS_ONLY_COMMITTED: true;
  -- A table counts only if its log index is higher.
  LEARNS_ONLY_NEWER: true;
  -- A reversed connection to an https member is encrypted.
  REVERSAL_NEEDS_TLS: true;
  -- The response to an update waits for one more entry, with which a quorum stores the commit of the update.
  RESPONDS_WHEN_STORED: true;

type
  Url: 0..UPDATES;
  Run: 0..2;  -- 0: none.
  Role: enum { LEADER, FOLLOWER };
  Lane: 0..1;
  Process: record
    state: enum { UNSTARTED, RUNNING, STOPPED };
    flags: Url;
    known: Url;
    has_replicated: boolean;
    is_confirmed: array [Role] of boolean;  -- For a reversal to that peer.
    is_misplaced: boolean;  -- For the invariants: it has never run at the registered URL.
  end;
  Peer: record
    known: Url;
    sends_to: array [Lane] of Run;
    dialed: Run;    -- The last process that answered a dial.
    accepted: Run;  -- The last process that it has sent to.
  end;

var
  committed: Url;
  stored: Url;    -- The follower's disk has the commit of this update.
  answered: Url;  -- The client has the response to this one.
  process: array [1..2] of Process;
  peer: array [Role] of Peer;
  -- For the invariants: a peer has restarted when the other one had left the first process, and both knew of the move.
  is_left_behind: boolean;

function presented(role: Role; run: 1..2): Url;
begin
  alias p: process[run] do
    return FOLLOWS_OWN_URL & (p.has_replicated | !FOLLOWS_ONLY_IF_REPLICATED) &
           (p.is_confirmed[role] | !FOLLOWS_ONLY_IF_CONFIRMED) ? p.known : p.flags;
  end;
end;

function may_reverse(role: Role; run: 1..2): boolean;
begin return presented(role, run) = peer[role].known & (run >= peer[role].dialed | !REFUSES_EARLIER_RUN); end;

procedure learn(role: Role; url: Url);
var run: Run;
begin
  assert url <= committed "a peer uses only committed URLs";
  assert url >= peer[role].known "a peer never returns to an older URL";
  peer[role].known := url;
  for lane: Lane do
    run := peer[role].sends_to[lane];
    if run != 0 & (!KEEPS_CONNECTION | (KEEPS_ONLY_IF_REPLICATED & !process[run].has_replicated)) then
      assert !process[run].has_replicated "an update cuts no member off";
      peer[role].sends_to[lane] := 0;
    end;
  end;
end;

procedure connect(role: Role; lane: Lane; run: 1..2);
begin
  peer[role].sends_to[lane] := run;
  peer[role].accepted := run;
  if LANES_SWITCH_TOGETHER & peer[role].sends_to[1 - lane] != run then peer[role].sends_to[1 - lane] := 0; end;
end;

startstate "the first process runs"
begin committed := 0; stored := 0; answered := 0; clear process; clear peer; is_left_behind := false; process[1].state := RUNNING; end;

rule "member update" committed < UPDATES ==>
begin
  committed := committed + 1;
  learn(LEADER, committed);
  if process[2].flags = committed then process[2].is_misplaced := false; end;
end;

rule "the update is answered" answered < committed ==>
begin
  answered := committed;
  if RESPONDS_WHEN_STORED then learn(FOLLOWER, committed); stored := committed; end;
end;

-- The other restarts below keep what the peer knows.
rule "the follower crashes before it has stored a commit" stored < peer[FOLLOWER].known & !is_left_behind ==>
begin
  clear peer[FOLLOWER];
  peer[FOLLOWER].known := stored;
  for run: 1..2 do process[run].is_confirmed[FOLLOWER] := false; end;
end;

ruleset url: Url do
  rule "the second process starts" process[2].state = UNSTARTED & (url != 0 | process[1].state = STOPPED) ==>
  begin process[2].state := RUNNING; process[2].flags := url; process[2].is_misplaced := url != committed; end;

  rule "a ping brings the table of any member" url <= committed & (url > peer[FOLLOWER].known | !LEARNS_ONLY_NEWER) ==>
  begin learn(FOLLOWER, url); end;
end;

ruleset role: Role do
  rule "a peer restarts" true ==>
  begin
    clear peer[role].sends_to; peer[role].dialed := 0; peer[role].accepted := 0;
    if CONFIRMATION_IS_FOR_ONE_RUN then for run: 1..2 do process[run].is_confirmed[role] := false; end; end;
    if process[1].state = RUNNING & peer[FOLLOWER].known > 0 & exists other: Role do peer[other].dialed = 2 end then
      is_left_behind := true;
    end;
  end;

  ruleset lane: Lane do
    rule "a connection breaks" true ==> begin peer[role].sends_to[lane] := 0; end;
  end;
end;

ruleset run: 1..2 do alias p: process[run] do
  rule "a process stops" p.state = RUNNING ==>
  begin
    clear p; p.state := STOPPED;
    if run = 1 then is_left_behind := false; end;
    for role: Role do if peer[role].accepted = run then peer[role].accepted := 0; end; end;
    for role: Role do for lane: Lane do
      if peer[role].sends_to[lane] = run then peer[role].sends_to[lane] := 0; end;
    end; end;
  end;

  rule "the leader replicates" peer[LEADER].sends_to[0] = run ==> begin p.has_replicated := true; end;
  rule "a process learns its URL" p.state = RUNNING ==> begin p.known := committed; end;

  rule "a peer believes a caller's flags" !LEARNS_ONLY_COMMITTED & p.flags > peer[FOLLOWER].known ==>
  begin learn(FOLLOWER, p.flags); end;

  -- With three voters, the process and the third one are the majority of those besides the peer.
  ruleset role: Role; witness: Role do
    rule "a pong confirms the process"
      (p.has_replicated | !FOLLOWS_ONLY_IF_REPLICATED) & p.known != p.flags & peer[witness].accepted = run
    ==>
    begin p.is_confirmed[role] := true; end;
  end;

  ruleset role: Role; lane: Lane do
    rule "dial the URL" p.state = RUNNING & p.flags = peer[role].known ==>
    begin connect(role, lane, run); peer[role].dialed := run; end;

    -- Any dial may have failed.
    ruleset has_tls: boolean do
      rule "reverse a connection"
        p.state = RUNNING & peer[role].sends_to[lane] = 0 & may_reverse(role, run) &
        (has_tls | peer[role].known < UPDATES | !REVERSAL_NEEDS_TLS)
      ==>
      begin
        assert has_tls | peer[role].known < UPDATES "no plain connection opens to an https member";
        assert run = 2 | !(is_left_behind | peer[role].dialed = 2) "a process that was left behind never returns";
        connect(role, lane, run);
      end;
    end;
  end;
end; end;

invariant "a peer talks to one process"
  forall role: Role do peer[role].sends_to[0] + peer[role].sends_to[1] != 3 end;

invariant "a copy never votes"
  forall role: Role do peer[role].known = committed & process[2].is_misplaced -> peer[role].sends_to[0] != 2 end;

invariant "an update cuts no member off"
  process[1].has_replicated & process[1].is_confirmed[LEADER] & process[1].known = committed &
  process[2].state = UNSTARTED -> may_reverse(LEADER, 1);

-- Otherwise it cannot elect a leader with the moved member, while the former leader is down.
invariant "the follower knows an answered update" answered <= peer[FOLLOWER].known;

cover "a restarted peer reaches the member at its former URL"
  peer[FOLLOWER].known = UPDATES & peer[FOLLOWER].dialed = 0 & peer[FOLLOWER].sends_to[0] = 1;
