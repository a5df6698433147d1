"""Minimal Redis and Kafka clients that can send requests of any size, or leave their replies unread."""
import socket
import struct
import time
import zlib
from typing import Iterable, Optional, Union

PATIENCE = 300
Word = Union[bytes, str, int]


class Refused(Exception):
    """The server has answered with an error."""


def command(*words: Word) -> bytes:
    encoded = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(encoded) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in encoded)


class Connection:
    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb", 1 << 18)

    def read(self, count: int) -> bytes:
        data = self.input.read(count)
        if len(data) < count:
            raise ConnectionError("the server closed the connection")
        return data


class Redis(Connection):
    def __call__(self, *words: Word) -> None:
        self.send(command(*words))

    def send(self, commands: bytes, replies: int = 1) -> None:
        """Sends encoded commands, and discards their replies. Raises the first error."""
        self.socket.sendall(commands)
        while replies > 0:
            line = self.input.readline()
            replies -= 1
            if not line:
                raise ConnectionError("the server closed the connection")
            if line[0] == ord("-"):
                raise Refused(line[1:-2].decode(errors="replace"))
            if line[0] == ord("*"):
                replies += max(0, int(line[1:]))
            elif line[0] == ord("$") and int(line[1:]) >= 0:
                self.read(int(line[1:]) + 2)


def pack(layout: str, *values: int) -> bytes:
    return struct.pack(">" + layout, *values)


def string(text: str) -> bytes:
    return pack("h", len(text)) + text.encode()


def sized(data: bytes) -> bytes:
    return pack("i", len(data)) + data


def array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return pack("i", len(listed)) + b"".join(listed)


def varint(value: int) -> bytes:
    rest, encoded = (value << 1) ^ (value >> 63), bytearray()
    while rest >= 0x80:
        encoded.append(rest & 0x7F | 0x80)
        rest >>= 7
    return bytes(encoded) + bytes([rest])


def shifted(crc: int) -> int:
    for _ in range(8):
        crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc


CRC_TABLE = [shifted(byte) for byte in range(256)]


def record_batch(values: list[bytes], is_compressed: bool = False) -> bytes:
    bodies = (b"\0\0" + varint(i) + varint(-1) + varint(len(value)) + value + b"\0" for i, value in enumerate(values))
    records = b"".join(varint(len(body)) + body for body in bodies)
    if is_compressed:
        gzip = zlib.compressobj(wbits=31)
        records = gzip.compress(records) + gzip.flush()
    now = int(time.time() * 1000)
    checked = pack("hiqqqhii", is_compressed, len(values) - 1, now, now, -1, -1, -1, len(values)) + records
    crc = 0xFFFFFFFF
    for byte in checked:
        crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ (crc >> 8)
    return pack("q", 0) + sized(pack("ibI", -1, 2, crc ^ 0xFFFFFFFF) + checked)


class Kafka(Connection):
    def send(self, api: int, version: int, body: bytes) -> None:
        self.socket.sendall(sized(pack("hhi", api, version, 0) + string("load") + body))

    def call(self, api: int, version: int, body: bytes) -> bytes:
        self.send(api, version, body)
        return self.read(int.from_bytes(self.read(4), "big"))[4:]

    def create(self, topic: str, partitions: int, settings: Optional[dict[str, str]] = None) -> None:
        """Creates a topic. The server may still be creating its keyspace."""
        configs = array(string(name) + string(value) for name, value in (settings or {}).items())
        request = array([string(topic) + pack("ih", partitions, -1) + array([]) + configs]) + pack("i", 10_000)
        for _ in range(100):
            if self.call(19, 0, request)[-2:] == b"\0\0":
                return
            time.sleep(0.2)
        raise Refused(f"the topic {topic} cannot be created")

    def produce(self, topic: str, batch: bytes, partitions: int = 1) -> None:
        batches = array(pack("i", partition) + sized(batch) for partition in range(partitions))
        response = self.call(0, 3, pack("hhi", -1, -1, 60_000) + array([string(topic) + batches]))
        first = 4 + len(string(topic)) + 4
        for partition in range(partitions):
            error = struct.unpack_from(">ih", response, first + 22 * partition)[1]
            if error:
                raise Refused("MESSAGE_TOO_LARGE: the limit of a batch" if error == 10 else f"error {error}")


def fetch_all(topic: str, partitions: int) -> bytes:
    """The body of a Fetch request of version 4 that asks for as many bytes as the protocol can express."""
    largest = 2**31 - 1
    wanted = array(pack("iqi", partition, 0, largest) for partition in range(partitions))
    return pack("iiiib", -1, 100, 1, largest, 0) + array([string(topic) + wanted])
