#!/bin/bash
# work_queue.sh ITEM adds an item. Without one, it waits for the oldest item, removes it and prints it.
# shellcheck source=examples/curl/store.sh
source "$(dirname "$0")/store.sh"

if (($# > 0)); then
  exec curl -fsS -X PUT "$url/keys/queue/$SRANDOM-$SRANDOM" -H 'If-None-Match: *' --data-raw "$1"
fi
while true; do
  read=$(call kv/range "{\"key\": \"$(encode queue/)\", \"range_end\": \"$(encode queue0)\",
    \"sort_target\": \"CREATE\", \"sort_order\": \"ASCEND\", \"limit\": 1}")
  if ! key=$(jq -e '.kvs[0].key' <<<"$read"); then
    wait_for_change queue/ "$(jq -r .header.revision <<<"$read")"
    continue
  fi
  # Several workers may read the same item, but only one deletes it.
  deleted=$(call kv/deleterange "{\"key\": $key}" | jq -r .deleted)
  [[ $deleted != 1 ]] || exec jq -r '.kvs[0].value // "" | @base64d' <<<"$read"
done
