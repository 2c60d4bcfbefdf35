-- A leader hands over to a better-connected voter, or steps down because it cannot replicate (members/health.h). Links
-- are cut or lose large packets, and stay so. Each rule looks at one step only, but together they must bring leadership
-- to rest. The model has no back-off, because a back-off ends, and so can only slow a cycle down.

const
  -- Bounds
  VOTERS: 5;
  -- Rules
  KEEPS_ALL_VOTERS: true;    -- The successor reaches each voter that the leader reaches.
  GAINS_A_VOTER: true;       -- And one more.
  NEEDS_BLOCKED_LINKS: true; -- A leader steps down only for voters that lose its large packets.
  NEEDS_A_QUORUM: true;      -- They are a quorum.
  NEEDS_PROBES: true;        -- They exchange large packets with the successor.
  -- Assumptions
  ONE_KIND_OF_FAULT: true;   -- With both kinds at once, each rule can undo the other.

type
  Voter: 1..VOTERS;
  Link: enum { OPEN, BLOCKED, CUT };

var
  link: array [Voter] of array [Voter] of Link;
  has_led: array [Voter] of boolean;
  leader: Voter;

function may_break(kind: Link): boolean;
begin
  return !has_led[1] & kind != OPEN & (!ONE_KIND_OF_FAULT |
    forall one: Voter do forall other: Voter do link[one][other] = OPEN | link[one][other] = kind end end);
end;

function would_vote(one: Voter): boolean;
begin return one != leader & (link[leader][one] = BLOCKED | !NEEDS_BLOCKED_LINKS & link[leader][one] = OPEN); end;

-- The code also demands probes between these voters, so it acts in fewer cases.
function has_electors(candidate: Voter): boolean;
var count: 0..VOTERS;
begin
  count := 0;
  for one: Voter do
    if would_vote(one) & (link[candidate][one] = OPEN | !NEEDS_PROBES) then count := count + 1; end;
  end;
  return count * 2 > VOTERS | !NEEDS_A_QUORUM;
end;

procedure pass_to(one: Voter);
begin has_led[leader] := true; leader := one; end;

startstate "all is well"
begin clear link; clear has_led; leader := 1; end;

ruleset one: Voter do
  ruleset other: Voter; kind: Link do
    rule "break a link" one < other & may_break(kind) ==> begin link[one][other] := kind; link[other][one] := kind; end;
  end;

  rule "hand over" one != leader & link[leader][one] != CUT &
    (!KEEPS_ALL_VOTERS | forall other: Voter do link[one][other] = CUT -> link[leader][other] = CUT end) &
    (!GAINS_A_VOTER | exists other: Voter do link[leader][other] = CUT & link[one][other] != CUT end) ==>
  begin pass_to(one); end;

  rule "step down" would_vote(one) & has_electors(one) ==> begin pass_to(one); end;
end;

invariant "no member leads twice" !has_led[leader];
