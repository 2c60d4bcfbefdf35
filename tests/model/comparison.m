-- The comparison of states at a start (maintenance/state_vote.h). Voters start with any states, and restart at any time.
-- A state changes only while its member is down, and only if the others still have the majority's. Messages are
-- arbitrarily late, but a hash counts only at a point after the start of the member that judges.

const
  -- Bounds
  MEMBERS: 4;
  -- Rules
  NEEDS_A_MAJORITY: true;    -- Half of the voters are not enough.
  ONLY_SERVING_RESPOND: true; -- The hash of a member in doubt vouches for no other.
  FORGETS_OLD_POINTS: true;  -- A verdict at a point before the start says nothing about the state since.

type
  Member: scalarset(MEMBERS);
  Hash: 0..1;

var
  state: array [Member] of Hash;
  serves: array [Member] of boolean;
  agreed_earlier: array [Member] of boolean;  -- At a point before its last start.

function holders(hash: Hash): 0..MEMBERS;
var count: 0..MEMBERS;
begin
  count := 0;
  for member: Member do if state[member] = hash then count := count + 1; end; end;
  return count;
end;

startstate "stopped"
begin for member: Member do state[member] := 0; serves[member] := false; agreed_earlier[member] := false; end; end;

ruleset member: Member do
  rule "a directory changes" !serves[member] &
    (forall other: Member do !serves[other] | state[other] != state[member] end |
     (holders(state[member]) - 1) * 2 > MEMBERS) ==>
  begin state[member] := 1 - state[member]; end;

  rule "a majority agrees"
    holders(state[member]) * 2 > MEMBERS | (!NEEDS_A_MAJORITY & holders(state[member]) * 2 = MEMBERS) ==>
  begin serves[member] := true; end;

  ruleset peer: Member do
    rule "a peer responds" peer != member & state[peer] = state[member] & (serves[peer] | !ONLY_SERVING_RESPOND) ==>
    begin serves[member] := true; end;
  end;

  rule "an old verdict" agreed_earlier[member] & !FORGETS_OLD_POINTS ==> begin serves[member] := true; end;
  rule "restart" serves[member] ==> begin serves[member] := false; agreed_earlier[member] := true; end;
end;

invariant "members with different states do not both serve"
  forall one: Member do forall other: Member do !serves[one] | !serves[other] | state[one] = state[other] end end;
