-- The set-up of root in a new cluster (members/initial_root.h). Leaders change at any time, and lose any end of the
-- log that is not applied. A member may be started without the flag at any time, and then serves clients.

const
  -- Bounds
  ENTRIES: 7;  -- Not yet applied.
  -- Rules
  AWAITS_ITS_LOG: true;      -- The leader checks the state only when it has applied all entries.
  CHECKS_THE_REVISION: true; -- The role of the set-up does not count after a later change.
  SERVES_AFTER_SET_UP: true; -- With the flag.

type
  Command: enum { add_mark, add_root, enable, delete_mark, write, disable };
  Place: 1..ENTRIES;

var
  log: array [Place] of Command;
  size: 0..ENTRIES;
  has_mark: boolean;
  has_root: boolean;
  is_enabled: boolean;
  was_written: boolean;
  was_disabled: boolean;

function is_new(): boolean;
begin return !was_written & (!has_root | (has_mark & !(CHECKS_THE_REVISION & was_disabled))); end;

procedure append(command: Command);
begin size := size + 1; log[size] := command; end;

procedure drop_last();
begin log[size] := add_mark; size := size - 1; end;

startstate "new"
begin
  clear log; size := 0;
  has_mark := false; has_root := false; is_enabled := false; was_written := false; was_disabled := false;
end;

rule "set up" is_new() & (size = 0 | !AWAITS_ITS_LOG) & size + 4 <= ENTRIES ==>
begin append(add_mark); append(add_root); append(enable); append(delete_mark); end;

rule "lose an entry" size > 0 ==> begin drop_last(); end;
rule "a client writes" size < ENTRIES ==> begin append(write); end;
rule "a client disables" size < ENTRIES ==> begin append(disable); end;

rule "apply" size > 0 ==>
begin
  assert log[1] = write | log[1] = disable | !(was_written | was_disabled) "the set-up follows no client";
  switch log[1]
    case add_mark: has_mark := true;
    case add_root: has_root := true;
    case enable: is_enabled := true;
    case delete_mark: has_mark := false;
    case write: was_written := true;
    case disable: was_disabled := was_disabled | is_enabled; is_enabled := false;
  end;
  for place: 2..ENTRIES do log[place - 1] := log[place]; end;
  drop_last();
end;

invariant "no member with the flag serves a new cluster without a login"
  (SERVES_AFTER_SET_UP & is_new()) | is_enabled | was_written | was_disabled;
