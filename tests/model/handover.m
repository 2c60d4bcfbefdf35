-- A leader hands over to a better-connected voter, or steps down because it cannot replicate (members/health.h). Links
-- and disks may be broken in any way, and stay so. Neither rule may cost the cluster its leader or a member its
-- service, and leadership must come to rest. The model has no time, so a back-off never ends.

const
  -- Bounds
  VOTERS: 4;
  -- Rules
  KEEPS_ALL_VOTERS: true;  -- The successor reaches each voter that the leader reaches.
  GAINS_A_VOTER: true;     -- And one more.
  NEEDS_DISKS: true;       -- Of the quorum without the leader.
  NEEDS_CONTACT: true;     -- Within that quorum.
  BACKS_OFF: true;         -- A member that has acted does not act again, and is not chosen.

type
  Voter: 1..VOTERS;

var
  is_cut: array [Voter] of array [Voter] of boolean;
  hangs: array [Voter] of boolean;
  has_acted: array [Voter] of boolean;
  leader: Voter;
  changes: 0..VOTERS;

function reached(one: Voter): 0..VOTERS;
var count: 0..VOTERS;
begin
  count := 0;
  for other: Voter do if !is_cut[one][other] then count := count + 1; end; end;
  return count;
end;

function has_quorum(one: Voter; needs_disks: boolean; needs_contact: boolean): boolean;
var count: 0..VOTERS;
begin
  count := 0;
  for other: Voter do
    if other != leader & !(needs_disks & hangs[other]) & !(needs_contact & is_cut[one][other]) then
      count := count + 1;
    end;
  end;
  return count * 2 > VOTERS;
end;

function may_follow(one: Voter): boolean;
begin return one != leader & !is_cut[leader][one] & !hangs[one] & !(BACKS_OFF & has_acted[one]); end;

procedure pass_to(one: Voter);
begin has_acted[leader] := true; leader := one; changes := changes + 1; end;

startstate "all is well"
begin clear is_cut; clear hangs; clear has_acted; leader := 1; changes := 0; end;

ruleset one: Voter do
  rule "hang a disk" changes = 0 ==> begin hangs[one] := true; end;

  ruleset other: Voter do
    rule "cut a link" changes = 0 & one < other ==> begin is_cut[one][other] := true; is_cut[other][one] := true; end;
  end;

  rule "hand over" may_follow(one) &
    (!KEEPS_ALL_VOTERS | forall other: Voter do is_cut[one][other] -> is_cut[leader][other] end) &
    (!GAINS_A_VOTER | exists other: Voter do is_cut[leader][other] & !is_cut[one][other] end) ==>
  begin
    assert reached(one) > reached(leader) "a handover serves more members";
    pass_to(one);
  end;

  -- Any leader may fail to replicate. Its own log is longer, so it refuses its vote.
  rule "step down" may_follow(one) & has_quorum(one, NEEDS_DISKS, NEEDS_CONTACT) ==>
  begin
    assert has_quorum(one, true, true) "the successor can be elected";
    pass_to(one);
  end;
end;

invariant "leadership comes to rest" changes < VOTERS;
