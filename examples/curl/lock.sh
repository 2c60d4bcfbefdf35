#!/bin/bash
# lock.sh COMMAND... runs the command while it holds the lock "job".
# shellcheck source=examples/curl/store.sh
source "$(dirname "$0")/store.sh"

(($# > 0)) || fail 'usage: lock.sh COMMAND...'
begin_session
call lock/lock "{\"name\": \"$(encode job)\", \"lease\": $lease}" >/dev/null
"$@" <&0 &
wait $!
