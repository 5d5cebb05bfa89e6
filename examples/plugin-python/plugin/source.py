"""A source that reads the lines of a file that only grows."""

import asyncio
import json

import grpc

import connect_pb2 as pb
import rows

DESCRIPTION = pb.Description(
    protocol=1,
    name="python-source",
    version="0.1.0",
    doc="Reads the lines of a file that only grows.",
    kind=pb.Description.SOURCE,
    config=[
        pb.Key(name="file", required=True, format="path", doc="File to read. It must never be replaced."),
        pb.Key(name="topic", required=True, doc="Topic that the lines go to."),
    ],
)

SCHEMA_ID = ROUTE_ID = 1
MAX_LINE_BYTES = 512 << 10
POLL_SECONDS = 0.1
LAST_ACK_SECONDS = 30


class Task:
    def __init__(self, stream, options):
        self.stream = stream
        self.path = options.config.values["file"]
        self.topic = options.config.values["topic"]
        self.max_batch_bytes = options.max_batch_bytes

        self.partition = {"file": self.path}
        self.next = 0  # the byte at which the next line begins
        for position in options.committed:
            if json.loads(position.partition) == self.partition:
                self.next = json.loads(position.offset)["next"]

        self.credit = 0
        self.last_sent = self.last_acknowledged = 0  # ids of batches
        self.is_stopping = False

    async def run(self):
        await self.send(opened=pb.Done())
        await self.send(schema=pb.Schema(id=SCHEMA_ID, type=pb.Schema.STRING))
        await self.send(route=pb.Route(id=ROUTE_ID, topic=self.topic, value_schema=SCHEMA_ID))

        receiving = asyncio.create_task(self.receive())
        try:
            while not self.is_stopping and not receiving.done():
                if self.credit <= 0 or not await self.send_batch():
                    await asyncio.wait([receiving], timeout=POLL_SECONDS)
            await asyncio.wait([receiving], timeout=LAST_ACK_SECONDS)
            await self.send(closed=pb.Done())
        finally:
            receiving.cancel()

    async def send(self, **message):
        await self.stream.write(pb.FromSource(**message))

    async def receive(self):
        """Handles the worker's messages until it has stopped the task and acknowledged all batches."""
        while not self.is_stopping or self.last_acknowledged < self.last_sent:
            message = await self.stream.read()
            if message is grpc.aio.EOF:
                return
            match message.WhichOneof("msg"):
                case "credit":
                    self.credit += message.credit.bytes
                case "ack":
                    self.last_acknowledged = message.ack.batch
                case "stop":
                    self.is_stopping = True

    async def send_batch(self):
        """Sends the next lines with the offset that follows them, and returns whether it has sent any."""
        lines = await asyncio.to_thread(self.read_lines)
        if not lines or self.is_stopping:
            return False

        self.next += sum(map(len, lines))
        self.last_sent += 1
        encoded = b"".join(rows.encode(ROUTE_ID, line.rstrip(b"\r\n")) for line in lines)
        self.credit -= len(encoded)

        batch = pb.Batch(id=self.last_sent, count=len(lines), base_timestamp=rows.NO_TIME, rows=encoded)
        offset = {"next": self.next}
        batch.positions.add(rows=len(lines), partition=json.dumps(self.partition), offset=json.dumps(offset))
        await self.send(batch=batch)
        return True

    def read_lines(self):
        """Returns the complete lines for one batch."""
        lines, size = [], 0
        with open(self.path, "rb") as file:
            file.seek(self.next)
            while size < self.max_batch_bytes and (line := file.readline(MAX_LINE_BYTES)).endswith(b"\n"):
                lines.append(line)
                size += len(line)

        if not lines and len(line) == MAX_LINE_BYTES:
            raise ValueError(f"the line at byte {self.next} of {self.path} is longer than {MAX_LINE_BYTES} bytes")
        return lines
