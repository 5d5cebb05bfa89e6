"""A sink that appends the values of records to a file, as lines."""

import asyncio
import os

import grpc

import connect_pb2 as pb
import rows

DESCRIPTION = pb.Description(
    protocol=1,
    name="python-sink",
    version="0.1.0",
    doc="Appends the values of records to a file.",
    kind=pb.Description.SINK,
    config=[pb.Key(name="file", required=True, format="path", doc="File to append to.")],
)

CREDIT_BYTES = 4 << 20
NOT_TEXT = pb.Failure(kind=pb.Failure.DATA, message="the value is not text: set value.converter to StringConverter")


class Task:
    def __init__(self, stream, options, health):
        self.stream = stream
        self.health = health
        self.path = options.config.values["file"]
        self.routes = {}  # by id
        self.text_schemas = {0}  # ids of schemas whose values need no decoding; without a schema they are JSON

    async def run(self):
        await self.send(opened=pb.Done())
        await self.send(credit=pb.Credit(bytes=CREDIT_BYTES))

        while (message := await self.stream.read()) is not grpc.aio.EOF:
            match message.WhichOneof("msg"):
                case "schema" if message.schema.type in (pb.Schema.STRING, pb.Schema.BYTES):
                    self.text_schemas.add(message.schema.id)
                case "route":
                    self.routes[message.route.id] = message.route
                case "assign":
                    await self.send(assigned=message.assign)
                case "batch":
                    await self.write(message.batch)
                case "flush":  # every batch is durable already
                    await self.send(flushed=pb.Done())
                case "revoke":
                    await self.send(revoked=message.revoke)
                case "lost":
                    await self.send(revoked=message.lost)
                case "stop":
                    await self.send(closed=pb.Done())
                    return

    async def send(self, **message):
        await self.stream.write(pb.FromSink(**message))

    async def write(self, batch):
        lines = []
        for route_id, offset, value in rows.decode(batch):
            route = self.routes[route_id]
            if value is None:
                lines.append(b"null\n")
            elif route.value_schema in self.text_schemas:
                lines.append(value + b"\n")
            else:
                topic = route.read_from or route.topic
                record = pb.PartitionOffset(topic=topic, partition=route.partition, offset=offset)
                await self.send(failed=pb.Failed(record=record, failure=NOT_TEXT))

        await self.health.wait_until_heard()
        await asyncio.to_thread(self.append, b"".join(lines))

        await self.send(durable=pb.Offsets(partitions=batch.next_offsets))
        await self.send(credit=pb.Credit(bytes=len(batch.rows)))

    def append(self, text):
        with open(self.path, "ab") as file:
            file.write(text)
            file.flush()
            os.fsync(file.fileno())
