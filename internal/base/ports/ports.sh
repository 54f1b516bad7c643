# shellcheck shell=bash
# For scripts that source this file: free_port sets $port to a port of 127.0.0.1, which no other process gets until
# the script has ended. Call it in the script's own shell, not in $(...).
# With PORTS_IN_A_ROW=1 in the environment, the first 12 ports follow each other.
ports_module=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
reserved_ports=()
free_port() {
	if [ ${#reserved_ports[@]} = 0 ]; then
		# shellcheck disable=SC2207
		reserved_ports=($(cd "$ports_module" && ${GO:-go} run ./reserve $$ 12))
		[ ${#reserved_ports[@]} = 12 ] || {
			echo "no free ports" >&2
			exit 1
		}
	fi
	port=${reserved_ports[0]}
	reserved_ports=("${reserved_ports[@]:1}")
}
