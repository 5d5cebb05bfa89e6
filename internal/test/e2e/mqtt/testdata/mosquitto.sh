#!/bin/bash
# mosquitto's tools, from the folder in the argument. clients_test.go says what the program does.
set -euo pipefail
PATH=$1:$PATH
options=(-h 127.0.0.1 -p "$PORT" -V "${VERSION/4/311}")
[ "$SCHEME" = mqtt ] || options+=(--cafile "$CA")
if [ -n "${CERT:-}" ]; then
  options+=(--cert "$CERT" --key "$CERT")
else
  options+=(-u fleet -P "$PASSWORD")
fi

mosquitto_sub "${options[@]}" -i "$ID" -q 2 -t "commands/$ID" -t commands/ready -C 4 -W 120 -F '%q %p' | {
  read -r # the retained message shows that the subscriptions stand
  for qos in 0 1 2; do
    mosquitto_pub "${options[@]}" -q $qos -t "data/$ID" -m "data-$qos"
  done
  cat
}
