"""Copies tables with connectorx, and prints the rows, the seconds and the CPU seconds. The imports do not count.

usage: load.py URL iceberg|parquet FOLDER PARTITIONS TABLE...
       load.py URL clickhouse HTTP_URL PARTITIONS TABLE...
"""

import base64
import resource
import sys
import time
import urllib.parse
import urllib.request

import connectorx
import pyarrow
import pyarrow.parquet
import pyiceberg.io.pyarrow  # noqa: F401  pyiceberg would import it during the first write
from pyiceberg.catalog.sql import SqlCatalog


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_SELF)
    return usage.ru_utime + usage.ru_stime


def read(url: str, table: str, partitions: int) -> pyarrow.Table:
    query = f"select * from {table}"
    if partitions == 1:
        return connectorx.read_sql(url, query, return_type="arrow")
    return connectorx.read_sql(url, query, return_type="arrow", partition_on="id", partition_num=partitions)


def insert(url: str, table: str, rows: pyarrow.Table) -> None:
    body = pyarrow.BufferOutputStream()
    with pyarrow.ipc.new_stream(body, rows.schema) as stream:
        stream.write_table(rows)

    query = f"INSERT INTO copy.{table.split('.')[1]} ({', '.join(rows.column_names)}) FORMAT ArrowStream"
    login = urllib.parse.urlsplit(url).netloc.rpartition("@")[0]
    headers = {"Content-Type": "application/octet-stream", "Authorization": "Basic " + base64.b64encode(login.encode()).decode()}
    url = url.replace(login + "@", "", 1)
    request = urllib.request.Request(f"{url}&query={urllib.parse.quote(query)}", memoryview(body.getvalue()), headers)
    with urllib.request.urlopen(request) as response:
        response.read()


def main(url: str, target: str, folder: str, partitions: str, *tables: str) -> None:
    began, cpu_before, count = time.time(), cpu_seconds(), 0
    if target == "iceberg":
        catalog = SqlCatalog("peer", uri=f"sqlite:///{folder}/catalog.db", warehouse=f"file://{folder}")
        catalog.create_namespace(tables[0].split(".")[0])

    for table in tables:
        rows = read(url, table, int(partitions))
        count += rows.num_rows
        if target == "iceberg":
            catalog.create_table(table, rows.schema).append(rows)
        elif target == "clickhouse":
            insert(folder, table, rows)
        else:
            pyarrow.parquet.write_table(rows, f"{folder}/{table}.parquet")

    print(count, time.time() - began, cpu_seconds() - cpu_before)


main(*sys.argv[1:])
