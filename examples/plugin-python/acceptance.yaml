# For penstock-acceptance. $DIR is a new folder for each connector.
- connector: python-source
  config: {file: $DIR/in.txt, topic: lines}
  wrong: {file: relative.txt}
  produce: cat >> "$DIR/in.txt"

- connector: python-sink
  config: {file: $DIR/out.txt}
  wrong: {file: relative.txt}
  read: cat "$DIR/out.txt"
