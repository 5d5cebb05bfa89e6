"""Checks that a filter on the column v finds the rows that a whole scan has. The arguments are metadata files."""

import sys

from pyiceberg.expressions import EqualTo, IsNaN, IsNull
from pyiceberg.table import StaticTable

failures = []
for path in sys.argv[1:]:
    table = StaticTable.from_metadata(path)
    rows = table.scan().to_arrow().to_pylist()
    for text, value in {repr(row["v"]): row["v"] for row in rows}.items():
        condition = IsNull("v") if value is None else IsNaN("v") if value != value else EqualTo("v", value)
        got = sorted(table.scan(row_filter=condition).to_arrow()["id"].to_pylist())
        want = sorted(row["id"] for row in rows if repr(row["v"]) == text)
        if got != want:
            failures.append(f"v = {text} finds {got}, want {want}, with {table.spec()!r} in {path}")

sys.exit("\n".join(failures) or None)
