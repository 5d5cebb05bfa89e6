"""Prints each column of a file of CSV or JSON lines with its values, as Python's standard library reads them."""
import csv
import json
import sys

with open(sys.argv[1], newline="", encoding="utf-8") as f:
    rows = list(csv.DictReader(f, strict=True)) if sys.argv[1].endswith(".csv") else [json.loads(line) for line in f]
for name in rows[0]:
    print(name, *(ascii(row[name]) for row in rows), sep=" | ")
