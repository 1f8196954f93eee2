"""File systems that fill up or fail. They need root."""

import os
import subprocess
import tempfile
import unittest

from cluster import skip

DISK_BYTES = 160 << 20  # RocksDB allocates tens of MiB for each log at once


class SmallDisks:
    """Directories that are file systems of `size` bytes each."""

    def __init__(self, count, size=DISK_BYTES):
        self.size = size
        self.root = tempfile.mkdtemp(prefix="gyre-test-disks-")
        self.paths = [os.path.join(self.root, str(i)) for i in range(count)]

    def __enter__(self):
        for path in self.paths:
            os.mkdir(path)
            mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={self.size}", "gyre-test", path],
                                     capture_output=True, text=True, check=False)
            if mounted.returncode != 0:
                self.__exit__()
                skip("small disks need root to mount: " + mounted.stderr.strip())
        return self

    def __exit__(self, *_):
        for path in self.paths:
            if os.path.ismount(path):
                subprocess.run(["umount", path], check=True)
            os.rmdir(path)
        os.rmdir(self.root)

    def fill(self, index, spare=0):
        """Takes all space but `spare` bytes with a file of its own."""
        with open(os.path.join(self.paths[index], "filler"), "ab", buffering=0) as filler:
            while True:
                free = os.statvfs(self.paths[index])
                left = free.f_bavail * free.f_bsize - spare
                if left <= 0:
                    return
                try:
                    filler.write(b"\0" * min(left, 1 << 20))
                except OSError:
                    return

    def resize(self, index: int, option: str) -> None:
        """`option` is one of tmpfs, such as size=1G or nr_inodes=100."""
        subprocess.run(["mount", "-o", f"remount,{option}", self.paths[index]], check=True)

    def free(self, index):
        os.remove(os.path.join(self.paths[index], "filler"))


class Faulty:
    """A file system that turns read-only, as ext4 does after an error. To be used where mounts are this test's own."""

    def __init__(self, place):
        self.image = place + ".disk"
        self.place = place
        self.device = ""

    def __enter__(self):
        with open(self.image, "wb") as image:
            image.truncate(400 << 20)
        os.mkdir(self.place)
        self.run("mkfs.ext4", "-q", self.image)
        self.device = self.run("losetup", "--show", "-f", self.image).strip()
        try:
            self.run("mount", "-o", "errors=remount-ro", self.device, self.place)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        if os.path.ismount(self.place):
            self.run("umount", self.place)
        self.run("losetup", "-d", self.device)

    @staticmethod
    def run(*words):
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise unittest.SkipTest(f"{' '.join(words)}: {done.stderr.strip()}")
        return done.stdout

    def fail(self):
        with open(f"/sys/fs/ext4/{os.path.basename(self.device)}/trigger_fs_error", "w", encoding="utf-8") as trigger:
            trigger.write("1")
