# Runs its arguments. As process 1, the shell also collects the orphans of a killed server.
"$@" &
trap 'kill $!' TERM INT
wait $! || wait $!
