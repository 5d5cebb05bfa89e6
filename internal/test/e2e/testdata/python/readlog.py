"""Reads a broker's commit log with nothing but docs/internals/formats: prints a line for each record batch.

    python3 readlog.py DATA-DIRECTORY

The broker must be stopped. A line is: topic, partition, first offset, last offset. Batches that were moved to the cold log or
deleted are not taken into account.
"""

import json
import pathlib
import struct
import sys

BLOCK = 4096
HEADER = struct.Struct(">BBBBIIIQIIQ")  # of a frame: 40 bytes
MORE = 0x01  # flag: more frames of the same append group follow
FILLING, OPENED, BATCH, TOPIC = 0x01, 0x02, 0x03, 0x10
KNOWN = {FILLING, OPENED, BATCH, 0x04, 0x05, 0x0B, TOPIC, 0x12, 0x13, 0x14, 0x15}


def crc32c_table():
    table = []
    for value in range(256):
        for _ in range(8):
            value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
        table.append(value)
    return table


CRC_TABLE = crc32c_table()


def crc32c(*parts):
    crc = 0xFFFFFFFF
    for part in parts:
        for byte in part:
            crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def uvarint(data, at):
    value = shift = 0
    while True:
        byte = data[at]
        at += 1
        value |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            return value, at


def message(data):
    """Yields the fields of a Protocol Buffers message as (number, value)."""
    at = 0
    while at < len(data):
        tag, at = uvarint(data, at)
        if tag & 7 == 0:
            value, at = uvarint(data, at)
        elif tag & 7 == 2:
            length, at = uvarint(data, at)
            value, at = data[at : at + length], at + length
        else:
            raise ValueError(f"field {tag >> 3} has wire type {tag & 7}")
        yield tag >> 3, value


class Segment:
    def __init__(self, path, log_id):
        self.data = path.open("rb")
        header = self.data.read(64)
        magic, self.format, store = struct.unpack(">8sHB", header[:11])
        self.first, self.epoch, self.capacity = struct.unpack(">QIQ", header[32:52])
        if magic != b"PSTKLOG\0" or self.format != 1 or store != 0 or header[16:32] != log_id:
            raise ValueError(f"{path} is no segment of this log")
        if struct.unpack(">I", header[60:64])[0] != crc32c(header[:60]):
            raise ValueError(f"{path} has a damaged header")

    def frame(self, position):
        """Returns (kind, flags, epoch, queue, payload, next position), or None where no valid frame begins."""
        self.data.seek(BLOCK + position - self.first)
        header = self.data.read(HEADER.size)
        if len(header) < HEADER.size:
            return None
        magic, length, kind, flags, size, crc, epoch, at, queue, payload_crc, _ = HEADER.unpack(header)
        if magic != 0xB7 or length < 5 or at != position:
            return None
        header += self.data.read(length * 8 - HEADER.size)
        end = position + (length * 8 + size + 7) // 8 * 8
        if kind == FILLING:
            return kind, flags, epoch, queue, b"", end
        payload = self.data.read(size)
        uncovered = payload[:21] if kind == BATCH else b""
        if len(payload) < size or crc != crc32c(header[:8], header[12:], uncovered):
            return None
        if kind == BATCH:
            payload_crc, payload_part = struct.unpack(">I", payload[17:21])[0], payload[21:]
        else:
            payload_part = payload
        if payload_crc != crc32c(payload_part):
            return None
        return kind, flags, epoch, queue, payload, end


def frames(directory):
    """Yields (kind, queue, payload) of all complete append groups of the main log."""
    meta = json.loads((directory / "meta").read_text())
    log_id = bytes.fromhex(meta["log_uuid"])
    epoch, group = None, []
    for path in sorted((directory / "log").glob("*.log")):
        segment = Segment(path, log_id)
        position = segment.first
        while position < segment.first + segment.capacity:
            frame = segment.frame(position)
            if frame is None:
                return
            kind, flags, frame_epoch, queue, payload, position = frame
            if kind == OPENED or epoch is None:
                epoch = frame_epoch
            if frame_epoch != epoch:
                return
            if kind == FILLING or kind >= 0x80:
                continue
            if kind not in KNOWN:
                raise ValueError(f"frame kind {kind:#x} is not known")
            group.append((kind, queue, payload))
            if not flags & MORE:
                yield from group
                group = []


def main(directory):
    partitions = {}  # queue: (topic, partition)
    for kind, queue, payload in frames(pathlib.Path(directory)):
        if kind == TOPIC:
            fields = list(message(payload[1:]))
            name = next(value for number, value in fields if number == 3).decode()
            for created in (dict(message(value)) for number, value in fields if number == 4):
                for i in range(created.get(2, 0)):
                    partitions[created.get(3, 0) + i] = name, created.get(1, 0) + i
        elif kind == BATCH:
            first, last_delta = struct.unpack(">Q", payload[:8])[0], struct.unpack(">I", payload[23:27])[0]
            topic, partition = partitions[queue]
            print(topic, partition, first, first + last_delta)


main(sys.argv[1])
