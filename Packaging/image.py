#!/usr/bin/env python3
"""Writes a container image of one layer: an OCI archive that also has the manifest of `docker save`.

Usage: image.py ROOT NAME:TAG VERSION ARCHITECTURE ARCHIVE

ROOT holds the program and its libraries; this adds the user and its folders. The same files and SOURCE_DATE_EPOCH give
the same archive. Older Docker engines need the second manifest.

The image needs no container engine and no base image. It has no shell, so each step of the Helm chart is one `rialto`
command. A node's directory must be a subfolder of its volume: a restore ends by renaming a directory into place, which
cannot replace a mount point. `/var/lib/dpkg/status.d` lists its Debian packages for vulnerability scanners.
"""

import gzip
import hashlib
import io
import json
import os
import sys
import tarfile
import time
from pathlib import Path

# A number, so that Kubernetes can tell that it is not root. The chart and the Compose file name it, too.
USER = 65532
HOME = "var/lib/rialto"
EPOCH = int(os.environ["SOURCE_DATE_EPOCH"])
SYSTEM_FILES = {
    "etc/passwd": f"root:x:0:0::/:/sbin/nologin\nrialto:x:{USER}:{USER}::/{HOME}:/sbin/nologin\n",
    "etc/group": f"root:x:0:\nrialto:x:{USER}:\n",
    "etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
}
# Debian's names, where they differ from those of the OCI.
ARCHITECTURES = {"armhf": "arm", "i386": "386", "ppc64el": "ppc64le"}


def normalised(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid = entry.gid = USER if entry.name == HOME else 0
    entry.uname = entry.gname = ""
    entry.mtime = EPOCH
    entry.mode = {HOME: 0o700, "tmp": 0o1777}.get(entry.name, 0o755 if entry.mode & 0o100 else 0o644)
    return entry


def layer_of(root: Path) -> bytes:
    for folder in ("etc", "tmp", HOME):
        (root / folder).mkdir(parents=True, exist_ok=True)
    for name, text in SYSTEM_FILES.items():
        (root / name).write_text(text)
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        for path in sorted(root.iterdir()):
            archive.add(path, path.name, filter=normalised)
    return layer.getvalue()


def digest(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


def path_of(content: bytes) -> str:
    return "blobs/" + digest(content).replace(":", "/")


def descriptor(kind: str, content: bytes) -> dict[str, object]:
    return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": digest(content), "size": len(content)}


def encoded(value: object) -> bytes:
    return json.dumps(value, sort_keys=True).encode()


def configuration(layer: bytes, version: str, architecture: str) -> bytes:
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(EPOCH))
    labels = {"title": "Rialto", "description": "A peer-to-peer order book", "version": version}
    return encoded(
        {
            "created": created,
            "architecture": ARCHITECTURES.get(architecture, architecture),
            "os": "linux",
            "config": {
                "User": f"{USER}:{USER}",
                "Entrypoint": ["/usr/bin/rialto"],
                "Env": ["PATH=/usr/bin", "TMPDIR=/tmp"],
                "WorkingDir": f"/{HOME}",
                "ExposedPorts": {"7001/tcp": {}},
                "Labels": {f"org.opencontainers.image.{key}": value for key, value in labels.items()},
            },
            "rootfs": {"type": "layers", "diff_ids": [digest(layer)]},
            "history": [{"created": created, "created_by": "Scripts/package"}],
        }
    )


def main(root: str, name: str, version: str, architecture: str, target: str) -> None:
    layer = layer_of(Path(root))
    config = configuration(layer, version, architecture)
    packed = gzip.compress(layer, compresslevel=4, mtime=0)
    manifest = encoded(
        {
            "schemaVersion": 2,
            "mediaType": "application/vnd.oci.image.manifest.v1+json",
            "config": descriptor("config.v1+json", config),
            "layers": [descriptor("layer.v1.tar+gzip", packed)],
        }
    )
    names = {"io.containerd.image.name": name, "org.opencontainers.image.ref.name": name}
    index = {"schemaVersion": 2, "manifests": [descriptor("manifest.v1+json", manifest) | {"annotations": names}]}
    files = {path_of(blob): blob for blob in (packed, config, manifest)} | {
        "oci-layout": encoded({"imageLayoutVersion": "1.0.0"}),
        "index.json": encoded(index),
        "manifest.json": encoded([{"Config": path_of(config), "RepoTags": [name], "Layers": [path_of(packed)]}]),
    }
    with tarfile.open(target, "w") as archive:
        for path, content in files.items():
            entry = tarfile.TarInfo(path)
            entry.size, entry.mtime = len(content), EPOCH
            archive.addfile(entry, io.BytesIO(content))


if __name__ == "__main__":
    if len(sys.argv) != 6:
        sys.exit(__doc__)
    main(*sys.argv[1:])
