"""Makes the files of the benchmark of copies, and copies them with DuckDB.

usage: files.py generate FILE ROWS    writes a file whose name is that of a shape, with the extension of a format
       files.py copy SOURCE TARGET    prints its seconds and its CPU seconds, without those for loading the extensions
       files.py count TARGET

A source or a target is a file, or the URL of PostgreSQL for its table orders.
"""

import glob
import importlib
import os
import sys
import time

import duckdb

ORDERS = """
SELECT n AS id, (hash(n) % 100000)::INTEGER AS customer, ['new', 'paid', 'shipped', 'returned'][1 + n % 4] AS status,
       (hash(n + 1) % 10000000 / 100)::DECIMAL(12, 2) AS total, TIMESTAMP '2026-01-01' + to_seconds(n * 7) AS created,
       DATE '2026-01-01' + (n % 900)::INTEGER AS due, 'user' || hash(n) % 100000 || '@example.com' AS email,
       md5(n::TEXT) AS token, CASE WHEN n % 3 < 2 THEN 'Please ring twice, and leave it at door ' || n % 1000 END AS note
FROM numbers"""

WIDE = ", ".join(
    f"(hash(n + {i}) % 1000)::INTEGER AS n{i}, CASE WHEN (n + {i}) % 5 = 0 THEN 'v' || n % 97 END AS s{i}, "
    f"DATE '2026-01-01' + ((n + {i}) % 900)::INTEGER AS d{i}, (hash(n - {i}) % 100000 / 100)::DECIMAL(10, 2) AS m{i}"
    for i in range(25))

SHAPES = {
    "orders": ORDERS,
    "wide": f"SELECT {WIDE} FROM numbers",
    "nested": f"SELECT id, {{'id': customer, 'email': email}} AS customer, [{{'sku': token, 'total': total}}] AS items FROM ({ORDERS})",
}

db = duckdb.connect(config={"autoinstall_known_extensions": False})
db.execute("SET enable_progress_bar = false")
for extension in "postgres_scanner", "excel":
    folder = os.path.dirname(str(importlib.import_module("duckdb_extension_" + extension).__file__))
    db.execute("LOAD '%s'" % glob.glob(folder + "/extensions/*/*.duckdb_extension")[0])


def relation(place: str) -> str:
    if "://" not in place:
        return f"'{place}'"
    db.execute(f"ATTACH '{place}' AS server (TYPE postgres)")
    return "server.orders"


def write(query: str, target: str) -> None:
    options = {".parquet": "(COMPRESSION zstd, COMPRESSION_LEVEL 1)", ".xlsx": "(HEADER true)"}.get(os.path.splitext(target)[1], "")
    db.execute(f"CREATE TABLE {relation(target)} AS {query}" if "://" in target else f"COPY ({query}) TO '{target}' {options}")


command, first, second = (sys.argv + [""])[1:4]
if command == "generate":
    db.execute(f"CREATE VIEW numbers AS FROM range({int(second)}) t (n)")
    write(SHAPES[os.path.basename(first).partition(".")[0]], first)
elif command == "copy":
    db.execute(f"SET preserve_insertion_order = {'://' not in first}")
    began, cpu_before = time.time(), time.process_time()
    write("FROM " + relation(first), second)
    print(time.time() - began, time.process_time() - cpu_before)
else:
    print(db.execute("SELECT count(*) FROM " + relation(first)).fetchall()[0][0])
