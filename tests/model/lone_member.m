-- The first member of a grown cluster, whose --initial-cluster names only itself. If it loses its directory, it can
-- bootstrap a second cluster with the same id. It listens first, but the real members may be down. So it also stops when
-- they call later, and then stays stopped.
-- The model also has --force-new-cluster on an empty directory, and restores.
--
-- One "other" member stands for all members that were added later.

const
  -- Bounds
  DIRECTORIES: 4;  -- How many the first member's URL sees.

  -- Rules

  -- A process waits for connections from existing members before it bootstraps. It may skip that on loopback.
  LISTENS_FOR_CALLERS: true;
  -- A process that has exited for such a connection leaves the file "rejoining", and never bootstraps alone.
  REMEMBERS_CALL: true;
  -- A member that has exited as a second cluster leaves a mark, and never starts again.
  MARKS_EXIT: true;
  -- A caller may have another cluster id, as after a restore of its whole cluster.
  ACCEPTS_OTHER_CLUSTER_ID: true;
  -- A lone member exits if a peer's member list has another data id at its URL.
  STOPS_FOR_OTHER_DATA_ID: true;
  -- A lone member reads a peer's member list even if the peer asks for another member id.
  GETS_LIST_WHATEVER_ID_IS_CALLED: true;
  -- A restored member does not exit because of a peer's member list.
  STOPS_ONLY_IF_FROM_NOTHING: true;
  -- A member that has ever had a peer does not exit because of a peer's member list.
  STOPS_ONLY_IF_NEVER_HAD_PEER: true;
  -- --force-new-cluster refuses an empty directory if the flags name other members.
  FORCE_NEEDS_DATA: true;

type
  DataId: 0..DIRECTORIES;  -- 0 is none. A cluster is named by the data id that began it.

var
  first: record
    data_id: DataId;
    cluster: DataId;
    is_from_nothing: boolean;  -- It was neither restored nor added.
    had_peer: boolean;
    has_initial_id: boolean;   -- The member id that follows from the flags. A replacement has another one.
    has_removed_other: boolean;
    was_called: boolean;       -- It has exited for a call, with or without data.
    runs: boolean;
  end;
  other: record
    cluster: DataId;
    listed_data_id: DataId;    -- At the first member's URL.
    lists_initial_id: boolean;
    has_initial_cluster_id: boolean;  -- The cluster id that follows from the first member's flags.
    runs: boolean;
  end;
  draws: DataId;

function is_split(): boolean;
begin return first.runs & other.runs & first.cluster != other.cluster; end;

procedure make_directory();
begin
  draws := draws + 1;
  clear first;
  first.data_id := draws; first.cluster := draws; first.has_initial_id := true; first.runs := true;
end;

procedure list_first();
begin other.listed_data_id := first.data_id; other.lists_initial_id := first.has_initial_id; end;

startstate "nothing runs"
begin clear first; clear other; draws := 0; end;

rule "add the other member" first.runs & other.cluster = 0 ==>
begin
  first.had_peer := true; other.cluster := first.cluster; other.runs := true; other.has_initial_cluster_id := true;
  list_first();
end;

rule "restore the whole cluster" first.runs & other.cluster = first.cluster ==>
begin other.has_initial_cluster_id := false; end;

rule "add a member that never calls" first.runs ==> begin first.had_peer := true; end;

rule "wipe the first member" first.data_id != 0 ==> begin clear first; end;
rule "wipe the other member" other.cluster != 0 ==> begin clear other; end;
rule "stop or start the first member" first.data_id != 0 & !(MARKS_EXIT & first.was_called) ==>
begin first.runs := !first.runs; end;
rule "stop or start the other member" other.cluster != 0 ==> begin other.runs := !other.runs; end;

alias can_begin: first.data_id = 0 & draws < DIRECTORIES do
  -- This is also a start with --force-new-cluster and flags that name only this member.
  ruleset is_on_loopback: boolean do
    rule "bootstrap alone" can_begin & !(REMEMBERS_CALL & first.was_called) ==>
    begin
      if !is_on_loopback & LISTENS_FOR_CALLERS & other.runs then
        first.was_called := true;
      else
        assert !first.was_called "an exit for a call holds across restarts";
        make_directory();
        first.is_from_nothing := true;
        assert is_on_loopback | !is_split() "no cluster begins beside a member that calls";
      end;
    end;
  end;

  rule "force a cluster with flags that name the other member" can_begin & !FORCE_NEEDS_DATA ==>
  begin make_directory(); first.had_peer := true; first.has_removed_other := true; end;

  rule "restore a backup" can_begin ==> begin make_directory(); end;

  ruleset is_list_current: boolean do
    rule "replace the first member" can_begin & other.runs ==>
    begin
      make_directory();
      first.cluster := other.cluster; first.had_peer := true; first.has_initial_id := false;
      if is_list_current then list_first(); end;
    end;
  end;
end;

rule "the other member calls" first.runs & other.runs ==>
var is_empty_twin: boolean;
begin
  is_empty_twin := is_split() & first.is_from_nothing & !first.had_peer;
  assert !first.has_removed_other "an empty store expels no member";
  if STOPS_FOR_OTHER_DATA_ID & other.listed_data_id != first.data_id &
     (ACCEPTS_OTHER_CLUSTER_ID | other.has_initial_cluster_id) &
     (GETS_LIST_WHATEVER_ID_IS_CALLED | other.lists_initial_id = first.has_initial_id) &
     (first.is_from_nothing | !STOPS_ONLY_IF_FROM_NOTHING) & (!first.had_peer | !STOPS_ONLY_IF_NEVER_HAD_PEER)
  then
    first.runs := false; first.was_called := true;
  end;
  assert is_empty_twin -> !first.runs "a member that bootstrapped alone stops when its cluster calls";
  assert first.runs | is_empty_twin "a member list stops no other member";
end;

invariant "an exit for a call holds across restarts" !(first.runs & first.was_called);

cover "a second cluster begins" is_split();
