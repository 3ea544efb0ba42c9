#!/usr/bin/env python3
"""Runs the manual's blocks for Ceph with Debian's radosgw. Run by ctest; --binaries is the folder of the
programs."""

import base64
import email.utils
import hmac
import http.client
import os
import pathlib
import re
import subprocess

from integration_site import Site, blocks, main

import debian_packages
from stack import wait_for

PACKAGES = ("ceph-mon", "ceph-osd", "radosgw")
CONTENT = b"correct-horse-battery " * 100
START_CEPH = """ldconfig
id ceph || useradd --system ceph
mkdir -p /etc/ceph /var/lib/ceph/{mon/ceph-a,osd/ceph-0} /var/log/ceph /var/run/ceph
id=$(cat /proc/sys/kernel/random/uuid)
cat >/etc/ceph/ceph.conf <<EOF
[global]
fsid = $id
mon_host = v2:127.0.0.1:3300
public_addr = 127.0.0.1
keyring = /etc/ceph/keyring
osd_objectstore = memstore
osd_pool_default_size = 1
osd_pool_default_pg_num = 1
osd_crush_chooseleaf_type = 0
paxos_propose_interval = 0.05
rgw_frontends = beast endpoint=127.0.0.1:7480
rgw_crypt_require_ssl = false
EOF
ceph-authtool -C /etc/ceph/keyring -g -n mon. --cap mon 'allow *'
for name in client.admin client.rgw.a osd.0; do
  ceph-authtool /etc/ceph/keyring -g -n $name --cap mon 'allow *' --cap osd 'allow *' --cap mgr 'allow *'
done
chown ceph /etc/ceph/keyring /var/log/ceph /var/run/ceph
monmaptool --create --addv a '[v2:127.0.0.1:3300]' --fsid $id monmap
ceph-mon --mkfs -i a --monmap monmap --keyring /etc/ceph/keyring
ceph-mon -f -i a >/var/log/mon.log 2>&1 &
ceph osd create
ceph-osd -i 0 --mkfs
ceph-osd -f -i 0 >/var/log/osd.log 2>&1 &
radosgw-admin user create --uid test --display-name test --access-key access --secret secret
"""


def download():
    """The packages are only unpacked, because installing them would start services."""
    planned = subprocess.run(["apt-get", "--simulate", "install", "--no-install-recommends", *PACKAGES],
                             check=True, capture_output=True, text=True).stdout
    root = debian_packages.cached(*PACKAGES, *re.findall(r"^Inst (\S+)", planned, re.MULTILINE))
    os.environ["CUSTOS_CEPH"] = str(root)


def s3(method, path, body=b"", **amz):
    """Returns the status and body of a call with a version 2 signature. The status is 0 without a gateway."""
    headers = {f"x-amz-{name.replace('_', '-')}": value for name, value in sorted(amz.items())}
    date = email.utils.formatdate(usegmt=True)
    signed = "\n".join([method, "", "", date, *(f"{name}:{value}" for name, value in headers.items()), path])
    signature = base64.b64encode(hmac.digest(b"secret", signed.encode(), "sha1")).decode()
    connection = http.client.HTTPConnection("127.0.0.1", 7480, timeout=60)
    try:
        connection.request(method, path, body,
                           {**headers, "Date": date, "Authorization": f"AWS access:{signature}"})
        response = connection.getresponse()
        return response.status, response.read()
    except ConnectionRefusedError:
        return 0, b""
    finally:
        connection.close()


class Ceph(Site):
    def test_the_gateway_stores_and_reads_an_encrypted_object(self):
        unpacked = pathlib.Path(os.environ["CUSTOS_CEPH"])
        self.set_up_site("transit", {"rgw-1": []})
        gateway = self.on["rgw-1"]
        self.stack.run("cp", "--archive", *unpacked.glob("usr/*"), *unpacked.glob("lib"),
                       gateway.root / "usr")
        gateway.run(START_CEPH)
        group, setup = blocks("Encrypt objects in Ceph")
        self.administer(group)
        gateway.run(setup + "radosgw -f -n client.rgw.a --setuser ceph >/var/log/rgw.log 2>&1 &")
        wait_for("the gateway creates a bucket", lambda: s3("PUT", "/bucket")[0] == 200, 180)
        self.assertEqual(s3("PUT", "/bucket/plain", CONTENT), (200, b""))
        self.assertEqual(s3("PUT", "/bucket/secret", CONTENT, server_side_encryption="aws:kms",
                            server_side_encryption_aws_kms_key_id="photos"), (200, b""), gateway.logs())

        def stored(name):
            rados = "rados -p default.rgw.buckets.data"
            gateway.run(f"{rados} get $({rados} ls | grep _{name}$) {name}")
            return (gateway.home / name).read_bytes()
        self.assertEqual(stored("plain"), CONTENT)
        self.assertEqual(len(stored("secret")), len(CONTENT))
        self.assertNotIn(b"horse", stored("secret"))
        gateway.run("systemctl restart custos-transit")
        self.assertEqual(s3("GET", "/bucket/secret"), (200, CONTENT))
        self.stack.custos("host", "quarantine", "rgw-1")
        wait_for("the object is refused", lambda: s3("GET", "/bucket/secret")[0] >= 400)
        self.assertEqual(s3("GET", "/bucket/plain"), (200, CONTENT))


if __name__ == "__main__":
    main(download)
