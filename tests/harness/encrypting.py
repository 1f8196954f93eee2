"""A second implementation of the encrypted backup format, after docs/design/backup-format.md, and JSON to store in it."""

import hashlib
import json
import random
import subprocess

from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDFExpand

from cluster import kv_pb2

PASSPHRASE = "correct horse"
WITH_PASSPHRASE = {"GYRE_PASSPHRASE_COMMAND": "echo " + PASSPHRASE}


class Key:
    def __init__(self, secret):
        self.secret = secret
        self.header = b"gyre\4" + self.derive(b"id")[:8]

    @staticmethod
    def of_passphrase(passphrase, cost, salt):
        return Key(hashlib.scrypt(passphrase.encode(), salt=salt, n=2**cost, r=8, p=1, dklen=32, maxmem=2**29))

    @staticmethod
    def of_file(file, passphrase):
        assert hashlib.sha256(file[:-32]).digest() == file[-32:]
        return Key(Key.of_passphrase(passphrase, file[13], file[14:38]).open(file[38:-32], file[:38]))

    def derive(self, info):
        return HKDFExpand(SHA256(), 32, info).derive(self.secret)

    def seal(self, content, context, salt):
        return salt + AESGCM(self.derive(b"box" + salt)).encrypt(bytes(12), content, context)

    def open(self, box, context):
        return AESGCM(self.derive(b"box" + box[:24])).decrypt(bytes(12), box[24:], context)

    def file(self, passphrase, cost, salt):
        start = self.header + bytes([cost]) + salt
        file = start + Key.of_passphrase(passphrase, cost, salt).seal(self.secret, start, salt)
        return file + hashlib.sha256(file).digest()

    def open_object(self, name, sealed):
        assert sealed[:13] == self.header
        return self.open(sealed[13:], b"object" + name.removeprefix("encrypted-").encode())

    def open_chunk(self, sha256, sealed):
        frame = self.open(sealed, b"chunk" + sha256)
        return subprocess.run(["zstd", "-d"], input=frame, stdout=subprocess.PIPE, check=True, timeout=60).stdout


SAMPLE_KEY = Key(bytes(range(32)))


def cheap_key_files():
    """Contents by name. A repository that begins with them opens in a millisecond, for tests of many commands."""
    file = SAMPLE_KEY.file(PASSPHRASE, 4, bytes([1] * 24))
    return {f"encrypted-keys/{hashlib.sha256(file).hexdigest()[:16]}.{copy}": file for copy in ("key", "spare")}


def load_orders(node, number, **fields):
    """Compact JSON of about 430 bytes, with random ids, times and amounts."""
    chance = random.Random(1)
    words = ["".join(chance.choices("etaoinshrdlcum", k=chance.randint(4, 9))) for _ in range(500)]

    def put(i):
        first, last, street, city = chance.sample(words, 4)
        order = {"id": chance.randbytes(16).hex(), "created_at": 1_700_000_000 + chance.randrange(10**7),
                 "status": chance.choice(("paid", "shipped", "returned")), "currency": "EUR",
                 "customer": {"name": f"{first} {last}", "email": f"{first}@example.com",
                              "address": {"street": f"{street} {chance.randrange(200)}", "city": city}},
                 "items": [{"sku": chance.randrange(10**6), "title": chance.choice(words), "quantity": chance.randint(1, 5),
                            "price": chance.randrange(10**4) / 100} for _ in range(chance.randint(1, 5))]}
        return {"put": kv_pb2.PutRequest(key=b"order-%d" % i, value=json.dumps(order, separators=(",", ":")).encode(), **fields)}

    for begin in range(0, number, 1000):
        replies = node.session([put(i) for i in range(begin, min(number, begin + 1000))])
        assert all(reply.code == 0 for reply in replies), [reply for reply in replies if reply.code != 0][:3]
