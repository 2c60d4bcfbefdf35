# shellcheck shell=bash
# How many jobs ./dev runs at once: one for each usable core, as far as the memory allows. The cgroup's limits count,
# because a container sees all cores and all memory of its host. Tests give ROOT, a folder with a /proc and a /sys.

# The largest unit needs about this much memory to compile.
job_bytes=1500000000

# Prints the directories of this process's cgroup and of those above it. A container may see only the top one.
cgroup_directories() {  # CONTROLLER ROOT
  local controllers path
  [[ -r $2/proc/self/cgroup ]] || return 0
  # Each line is "number:controllers:path". Version 2 names no controllers.
  while IFS=: read -r _ controllers path; do
    [[ -z $controllers || ,$controllers, == *,$1,* ]] || continue
    path+=/
    while [[ $path == /* ]]; do
      path=${path%/*}
      echo "$2/sys/fs/cgroup${controllers:+/$1}$path"
    done
  done <"$2/proc/self/cgroup"
}

usable_bytes() {  # ROOT
  local bytes directory file limit used
  bytes=$(($(awk '$1 == "MemAvailable:" { print $2 }' "$1/proc/meminfo") * 1024))
  while read -r directory; do
    for file in "$directory"/memory.{max,high,limit_in_bytes}; do
      [[ -r $file ]] || continue
      limit=$(<"$file")
      [[ $limit != max ]] || continue
      # The page cache does not count, because the kernel frees it on demand.
      used=$(grep -sE '^(anon|total_rss) ' "$directory/memory.stat" || echo 0)
      bytes=$(smaller "$bytes" $((limit - ${used#* })))
    done
  done < <(cgroup_directories memory "$1")
  echo "$bytes"
}

usable_cores() {  # ROOT
  local cores directory quota period
  cores=$(nproc)
  while read -r directory; do
    # Version 2 has the quota and the period in one file, and version 1 in two. No limit is "max" or -1.
    read -r quota period <<<"$(cat "$directory"/cpu.{max,cfs_quota_us,cfs_period_us} 2>/dev/null | tr '\n' ' ')"
    if [[ $quota == [1-9]* ]] && ((quota < cores * period)); then cores=$(((quota + period - 1) / period)); fi
  done < <(cgroup_directories cpu "$1")
  echo "$cores"
}

smaller() { echo $(($1 < $2 ? $1 : $2)); }

usable_jobs() {  # ROOT
  local fitting=$(($(usable_bytes "$1") / job_bytes))
  smaller "$(usable_cores "$1")" $((fitting > 0 ? fitting : 1))
}
