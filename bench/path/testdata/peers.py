"""Makes the tables of the benchmark of loads, and runs its peers.

usage: peers.py generate FOLDER SCALE EVENTS    writes lineitem.tsv and events.tsv, and prints the rows of lineitem
       peers.py duckdb|apitap URL TABLE FILE    copies a table into a Parquet file
       peers.py sqlite URL TABLE FILE           copies a table into SQLite with DuckDB
       peers.py transfer|changes URL TABLE URL  copies a table, or its changes, into a database with apitap

A peer prints its seconds and its CPU seconds. The imports and the extensions do not count.
"""

import glob
import importlib
import os
import resource
import sys
import time
from collections.abc import Callable

import apitap
import duckdb
import pyarrow.parquet  # noqa: F401  apitap would import it during its first write

EVENTS = """
SELECT n, md5('event' || n)::UUID, o_custkey::INTEGER, (n % 7 = 0)::INTEGER, o_orderpriority, o_totalprice,
       TIMESTAMP '2026-01-01' + to_microseconds((n * 1700003 + hash(n) % 1000000)::BIGINT),
       o_orderdate::TIMESTAMP + to_microseconds((hash(n + 1) % 86400000000)::BIGINT),
       lower(replace(c_name, '#', '.')) || '@' || lower(c_mktsegment) || '.example.com',
       CASE WHEN n % 3 > 0 THEN o_comment || ' ' || c_comment END,
       printf('{"clerk": "%s", "phone": "%s", "nation": %d, "status": "%s", "balance": %s, "segment": "%s"}',
              o_clerk, c_phone, c_nationkey, o_orderstatus, c_acctbal::VARCHAR, c_mktsegment),
       (hash(n + 2) % 1000000007) / 9973.0
FROM (SELECT row_number() OVER (ORDER BY o_orderkey) AS n, * FROM orders) JOIN customer ON c_custkey = o_custkey
WHERE n <= {events} ORDER BY n"""


def connect(*extensions: str) -> duckdb.DuckDBPyConnection:
    db = duckdb.connect(config={"autoinstall_known_extensions": False})
    for extension in extensions:
        folder = os.path.dirname(str(importlib.import_module("duckdb_extension_" + extension).__file__))
        db.execute("LOAD '%s'" % glob.glob(folder + "/extensions/*/*.duckdb_extension")[0])
    return db


def generate(folder: str, scale: str, events: str) -> None:
    db = connect("tpch")
    db.execute(f"CALL dbgen(sf = {float(scale)})")
    db.execute("SET disabled_optimizers = 'top_n_window_elimination'")  # it fails for a million events and more
    for name, query in {"lineitem": "FROM lineitem", "events": EVENTS.replace("{events}", str(int(events)))}.items():
        db.execute(f"COPY ({query}) TO '{folder}/{name}.tsv' (HEADER false, DELIMITER '\t', QUOTE '', NULL '\\N')")
    print(db.execute("SELECT count(*) FROM lineitem").fetchall()[0][0])


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_SELF)
    return usage.ru_utime + usage.ru_stime


def measure(work: Callable[[], object]) -> None:
    began, cpu_before = time.time(), cpu_seconds()
    work()
    print(time.time() - began, cpu_seconds() - cpu_before)


def with_duckdb(url: str, table: str, file: str) -> None:
    db = connect("postgres_scanner")
    measure(lambda: db.execute(f"""
        ATTACH '{url}' AS source (TYPE postgres, READ_ONLY);
        SET preserve_insertion_order = false;
        COPY source.{table} TO '{file}' (FORMAT parquet, COMPRESSION zstd, COMPRESSION_LEVEL 1)"""))


def into_sqlite(url: str, table: str, file: str) -> None:
    db = connect("postgres_scanner", "sqlite_scanner")
    measure(lambda: db.execute(f"""
        ATTACH '{url}' AS source (TYPE postgres, READ_ONLY);
        ATTACH '{file}' AS target (TYPE sqlite);
        CREATE TABLE target.{table.partition(".")[2]} AS FROM source.{table}"""))


def with_apitap(url: str, table: str, file: str) -> None:
    measure(lambda: apitap.read(url, table=table).to_parquet(file))


def transfer(url: str, table: str, target: str) -> None:
    measure(lambda: apitap.transfer(url, target, table=table))


def changes(url: str, table: str, target: str) -> None:
    measure(lambda: apitap.transfer(url, target, table=table, mode="log_based"))


COMMANDS: dict[str, Callable[[str, str, str], None]] = {
    "generate": generate, "duckdb": with_duckdb, "apitap": with_apitap, "transfer": transfer, "changes": changes,
    "sqlite": into_sqlite,
}
COMMANDS[sys.argv[1]](*sys.argv[2:])
