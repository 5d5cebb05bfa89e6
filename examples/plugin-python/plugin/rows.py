"""Writes and reads the rows of batches."""

import io

NO_TIME = -1


def encode(route, value):
    """Returns a row that has the batch's base timestamp, and neither a key nor headers."""
    time_delta = offset = null_key = header_count = uvarint(0)
    row = uvarint(route) + time_delta + offset + null_key + uvarint(len(value) + 1) + value + header_count
    return uvarint(len(row)) + row


def decode(batch):
    """Yields the id of the route, the offset and the value of each row."""
    rows = io.BytesIO(batch.rows)
    for _ in range(batch.count):
        row = io.BytesIO(rows.read(read_uvarint(rows)))
        route = read_uvarint(row)
        read_uvarint(row)  # the timestamp
        offset = read_uvarint(row)
        read_blob(row)  # the key
        yield route, offset, read_blob(row)


def uvarint(number):
    encoded = bytearray()
    while number >= 0x80:
        encoded.append(number & 0x7F | 0x80)
        number >>= 7
    encoded.append(number)
    return bytes(encoded)


def read_uvarint(reader):
    number = shift = 0
    while True:
        byte = reader.read(1)[0]
        number |= (byte & 0x7F) << shift
        if byte < 0x80:
            return number
        shift += 7


def read_blob(reader):
    length = read_uvarint(reader)
    return reader.read(length - 1) if length else None
