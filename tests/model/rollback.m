-- One leader and one member, whose directory may go back in time or be copied (decisions: Directories that go back in
-- time, Reversed connections). The original runs at the member's URL, and the copy elsewhere.
--
-- The leader sends on the connection that it has dialed or that was reversed. It receives on the connection that it has
-- admitted. A log is a number: how many of the leader's entries it has. Messages may be late or lost.

const
  -- Bounds
  ENTRIES: 1;

  -- Rules

  -- A member acknowledges only synced entries.
  ACKNOWLEDGES_AFTER_SYNC: true;
  -- The leader only sends a reminder, and the member compares it with its log. Otherwise it is an order to stop.
  MEMBER_DECIDES: true;
  -- A member ignores a reminder from an older term.
  IGNORES_REMINDER_OF_OLD_TERM: true;
  -- The leader never resends acknowledged entries.
  NEVER_RESENDS_ACKNOWLEDGED: true;
  -- A reversal requires a failed dial that started after the peer connected.
  REVERSES_AFTER_FAILED_CALL: true;
  -- A reversal requires the registered name and URLs.
  REVERSES_ONLY_WITH_SAME_FLAGS: true;
  -- While one process of a member responds, all others are rejected.
  REFUSES_OTHER_RUNS: true;
  -- A process that was rejected gets no reversed connection.
  REFUSED_RUN_NEVER_REVERSES: true;

  -- Assumptions

  -- The leader neither changes nor restarts after the lost acknowledgement.
  LEADER_REMEMBERS: true;
  -- A copy with identical flags is rejected once before the original becomes unreachable.
  CLONE_IS_NOTICED: true;

type
  Index: 0..ENTRIES;
  Run: enum { NONE, ORIGINAL, COPY };
  Process: record
    runs: boolean;
    held: Index;
    synced: Index;
    has_later_term: boolean;
    was_refused: boolean;
  end;

var
  process: array [Run] of Process;
  copy_has_same_flags: boolean;
  can_dial: boolean;  -- The network lets the leader reach the URL.

  -- The leader
  match: Index;
  sends_to: Run;
  is_reversed: boolean;
  admitted: Run;
  last_call: enum { NOT_FAILED, FAILED_BEFORE_ADMISSION, FAILED_SINCE_ADMISSION };

  -- Messages, each undefined while there is none
  previous_index: Index;  -- An append.
  accepted_index: Index;
  rejected_hint: Index;
  reminded_index: Index;

  -- Only the invariants use the next two variables.
  is_rolled_back: boolean;
  lost_index: Index;  -- The acknowledgement that the leader had and the rollback took, or 0.

function answers_at_url(): boolean;
begin return can_dial & process[ORIGINAL].runs; end;

procedure close_outgoing();
begin sends_to := NONE; is_reversed := false; undefine previous_index; undefine reminded_index; end;

procedure open_outgoing(run: Run; reversed: boolean);
begin
  close_outgoing();
  sends_to := run; is_reversed := reversed; last_call := NOT_FAILED;
  if REFUSES_OTHER_RUNS & admitted != run then admitted := NONE; end;
end;

procedure stop(run: Run);
begin
  process[run].runs := false; process[run].held := process[run].synced; process[run].was_refused := false;
  if sends_to = run then close_outgoing(); end;
  if admitted = run then admitted := NONE; end;
end;

startstate "the original runs"
begin
  clear process; process[ORIGINAL].runs := true;
  copy_has_same_flags := false; can_dial := true;
  match := 0; admitted := NONE; last_call := NOT_FAILED; close_outgoing();
  undefine accepted_index; undefine rejected_hint;
  is_rolled_back := false; lost_index := 0;
end;

-- Faults and operators

rule "the original crashes" process[ORIGINAL].runs ==> begin stop(ORIGINAL); end;
rule "the original starts" !process[ORIGINAL].runs ==> begin process[ORIGINAL].runs := true; end;
rule "the route to the URL changes" true ==> begin can_dial := !can_dial; end;
rule "the outgoing connection breaks" sends_to != NONE ==> begin close_outgoing(); end;
rule "the incoming connection breaks" admitted != NONE ==> begin admitted := NONE; end;

ruleset kept: Index do alias original: process[ORIGINAL] do
  rule "the directory goes back" !is_rolled_back & !original.runs & kept < original.synced ==>
  begin
    is_rolled_back := true;
    original.held := kept; original.synced := kept; original.has_later_term := false;
    if kept < match then lost_index := match; end;
  end;

  rule "a later leader replaces entries" original.runs & !original.has_later_term & kept <= original.synced ==>
  begin original.has_later_term := true; original.held := kept; original.synced := kept; end;
end; end;

rule "the leader forgets" !LEADER_REMEMBERS ==> begin match := 0; end;

ruleset same_flags: boolean do
  rule "a copy starts" !process[COPY].runs ==>
  begin process[COPY].runs := true; copy_has_same_flags := same_flags; end;
end;

-- Connections

rule "dial the URL" sends_to = NONE ==>
begin
  if answers_at_url() then
    open_outgoing(ORIGINAL, false);
  elsif !(CLONE_IS_NOTICED & admitted = COPY & copy_has_same_flags & !process[COPY].was_refused) then
    last_call := admitted = NONE ? FAILED_BEFORE_ADMISSION : FAILED_SINCE_ADMISSION;
  end;
end;

rule "the URL answers again" is_reversed & answers_at_url() ==> begin open_outgoing(ORIGINAL, false); end;

ruleset run: Run do alias p: process[run] do
  rule "call the leader" p.runs & admitted != run ==>
  begin
    if REFUSES_OTHER_RUNS & sends_to != NONE & sends_to != run then
      p.was_refused := true;
    else
      admitted := run;
      if last_call = FAILED_SINCE_ADMISSION then last_call := FAILED_BEFORE_ADMISSION; end;
    end;
  end;

  rule "reverse a connection"
    p.runs & admitted = run & sends_to = NONE &
    (REVERSES_AFTER_FAILED_CALL ? last_call = FAILED_SINCE_ADMISSION : last_call != NOT_FAILED) &
    (run = ORIGINAL | copy_has_same_flags | !REVERSES_ONLY_WITH_SAME_FLAGS) &
    !(p.was_refused & REFUSED_RUN_NEVER_REVERSES)
  ==>
  begin open_outgoing(run, true); end;

  -- The member

  rule "sync" p.synced < p.held ==> begin p.synced := p.held; end;

  rule "receive an append" sends_to = run & !isundefined(previous_index) & !p.has_later_term ==>
  begin
    if previous_index > p.held then
      if admitted = run then rejected_hint := p.held; end;
    elsif previous_index = p.held & p.held < ENTRIES then
      assert run != ORIGINAL | p.held >= lost_index "a member that lost an acknowledged entry never catches up";
      p.held := p.held + 1;
    end;
    undefine previous_index;
  end;

  rule "acknowledge" p.runs & sends_to = run & admitted = run & !p.has_later_term ==>
  begin
    assert run = ORIGINAL "a copy never votes";
    accepted_index := ACKNOWLEDGES_AFTER_SYNC ? p.synced : p.held;
  end;

  rule "receive a reminder" sends_to = run & !isundefined(reminded_index) ==>
  begin
    if !MEMBER_DECIDES | (p.held < reminded_index & !(p.has_later_term & IGNORES_REMINDER_OF_OLD_TERM)) then
      assert run = COPY | is_rolled_back "a member with a sound disk never stops";
      stop(run);
    end;
    undefine reminded_index;
  end;
end; end;

-- The leader

ruleset previous: Index do
  rule "send an append" sends_to != NONE & (previous >= match | !NEVER_RESENDS_ACKNOWLEDGED) ==>
  begin previous_index := previous; end;
end;

rule "receive an acknowledgement" !isundefined(accepted_index) ==>
begin
  if accepted_index > match then match := accepted_index; end;
  undefine accepted_index;
end;

rule "receive a rejection" !isundefined(rejected_hint) ==>
begin
  if rejected_hint < match & sends_to != NONE then reminded_index := match; end;
  undefine rejected_hint;
end;

invariant "the leader hears only the run that it sends to"
  admitted = NONE | sends_to = NONE | admitted = sends_to;

cover "a rollback is reminded on a reversed connection" lost_index > 0 & is_reversed & !isundefined(reminded_index);
