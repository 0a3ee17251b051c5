# supervise.sh LOG COMMAND...: runs the command, ends its process group, and prints its times.
# The group stays in this session, as Linux applies priorities only within one (autogroup).
log=$1
shift
stop() {
  kill -TERM -- "-$job"
  for _ in {1..50}; do kill -0 -- "-$job" && sleep 0.1 || break; done
}
trap stop TERM INT HUP
set -m
"$@" >"$log" 2>&1 </dev/null &
job=$!
set +m
wait "$job"
code=$?
kill -KILL -- "-$job"
LC_ALL=C
times
exit "$code"
