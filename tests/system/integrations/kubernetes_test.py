#!/usr/bin/env python3
"""Runs the manual's blocks for Kubernetes with kube-apiserver and etcd. Each test continues the one before.
Run by ctest; --binaries is the folder of the programs."""

import base64
import shutil

from integration_site import Site, blocks, main, rotate

import conda_forge
import etcd_cluster
from stack import Failed, wait_for

SECRET = "correct-horse-battery"
PORTS = {"cp-1": 6441, "cp-2": 6442, "web-1": 6441}
READ = "kubectl get secret db -o jsonpath={.data.password} --request-timeout 20s | base64 -d"


def programs():
    etcd_cluster.programs()
    return conda_forge.environment("kubernetes-server=1.34.3", "kubernetes-client=1.34.3",
                                   dependencies=False) / "bin"


class Kubernetes(Site):
    @classmethod
    def setUpClass(cls):
        both = [programs() / "kubectl", programs() / "kube-apiserver"]
        cls.set_up_site("kubernetes", {"cp-1": both, "cp-2": both, "web-1": both[:1]})
        cls.etcd = etcd_cluster.EtcdCluster(cls.folder / "etcd", members=1)
        cls.addClassCleanup(cls.etcd.close)
        for name, machine in cls.on.items():
            machine.run("mkdir -p /etc/kubernetes /pki")
            for file in ("ca.crt", "etcd.crt", "etcd.key"):
                shutil.copy(cls.etcd.folder / file, machine.root / "pki")
            machine.run(f"""echo test,admin,1,system:masters >/pki/tokens
kubectl config set-cluster test --server https://127.0.0.1:{PORTS[name]} --certificate-authority /pki/ca.crt
kubectl config set-credentials admin --token test
kubectl config set-context test --cluster test --user admin
kubectl config use-context test""")

    def stop_server(self, name):
        self.on[name].run("[ ! -e pid ] || kill -KILL $(cat pid); rm -f pid")
        wait_for("the API server has ended", lambda: self.on[name].run(
            f"exec 3<>/dev/tcp/127.0.0.1/{PORTS[name]}", check=False).returncode != 0)

    def restart_server(self, name, until="/readyz"):
        self.stop_server(name)
        self.on[name].run(f"""kube-apiserver --encryption-provider-config=/etc/kubernetes/encryption.yaml \
  --authentication-config=/etc/kubernetes/authentication.yaml --token-auth-file=/pki/tokens \
  --etcd-servers=https://127.0.0.1:{self.etcd.members['e1']['client']} --etcd-cafile=/pki/ca.crt \
  --etcd-certfile=/pki/etcd.crt --etcd-keyfile=/pki/etcd.key --tls-cert-file=/pki/etcd.crt \
  --tls-private-key-file=/pki/etcd.key --bind-address=127.0.0.1 --advertise-address=127.0.0.1 \
  --secure-port={PORTS[name]} --endpoint-reconciler-type=none --service-account-key-file=/pki/etcd.crt \
  --service-account-signing-key-file=/pki/etcd.key --service-account-issuer=https://localhost \
  --service-cluster-ip-range=10.0.0.0/24 --authorization-mode=RBAC >/var/log/custos-apiserver.log 2>&1 &
echo $! >pid""")
        try:
            wait_for(f"{name} answers {until}", lambda: self.health(name, until) == "ok", 180)
        except Failed as e:
            raise Failed(f"{e}: {self.health(name, until)}{self.on[name].logs()}") from None

    def health(self, name, path):
        return self.stack.run("curl", "--silent", "--noproxy", "*", "--cacert", self.etcd.folder / "ca.crt",
                              "--oauth2-bearer", "test", f"https://127.0.0.1:{PORTS[name]}{path}",
                              check=False).stdout

    def stored(self):
        return self.etcd.contents()["/registry/secrets/default/db"]

    def assert_reads(self, name):
        self.assertEqual(self.on[name].run(READ).stdout, SECRET)

    def wait_logged(self, name, text, times=1):
        log = self.on[name].root / "var/log/custos-kubernetes.log"
        wait_for(f"the plug-in logs {text}", lambda: log.read_text().count(text) >= times)

    def test_1_a_secret_is_not_in_etcd_in_clear(self):
        group, setup, _ = blocks("Encrypt Kubernetes secrets")
        self.administer(group)
        for name in ("cp-1", "cp-2"):
            self.on[name].run(setup + blocks("Log in to Kubernetes")[0])
        self.restart_server("cp-1")
        wait_for("the namespace exists", lambda: "/registry/namespaces/default" in self.etcd.contents())
        self.on["cp-1"].run(f"kubectl create secret generic db --from-literal password={SECRET}")
        self.assertTrue(self.stored().startswith(b"k8s:enc:kms:v2:custos:"))
        self.assertNotIn(SECRET.encode(), b"".join(self.etcd.contents().values()))
        self.assert_reads("cp-1")

    def test_2_a_host_logs_in(self):
        self.administer(blocks("Log in to Vault")[0])
        web = self.on["web-1"]
        shown = wait_for("the API server has the issuer's keys", lambda: (
            done := web.run(blocks("Log in to Kubernetes")[1], check=False)).returncode == 0 and done.stdout)
        self.assertRegex(shown, r"custos:web-1\n.*\[custos:web ")
        for token in ("$(custos-host token --audience vault)",
                      self.stack.hosts["web-1"]["reporting"].read_text().strip()):
            self.assert_fails(web, f"kubectl --token {token} auth whoami", "Unauthorized")

    def test_3_a_host_outside_the_group_gets_no_key(self):
        self.on["web-1"].run("systemctl start custos-kubernetes")
        self.wait_logged("web-1", "web-1 is not in the host group kubernetes")
        self.on["web-1"].run("systemctl stop custos-kubernetes")

    def test_4_it_is_readable_after_a_restart_and_a_rotation_and_on_a_second_host(self):
        self.on["cp-1"].run("systemctl restart custos-kubernetes")
        self.wait_logged("cp-1", "kubernetes.ready", 2)
        old = rotate(self.stack, "kubernetes")
        self.wait_logged("cp-1", "kubernetes.ready", 3)
        self.restart_server("cp-1")
        self.assert_reads("cp-1")
        self.assertIn(old.encode(), self.stored())
        check = self.stack.custos("provider", "retire-check", "kubernetes", check=False)
        self.assertEqual(check.returncode, 75)
        self.assertIn("Kubernetes or transit clients use this provider", check.stdout)

        self.on["cp-1"].run(blocks("Encrypt Kubernetes secrets")[2])
        self.assertNotIn(old.encode(), self.stored())
        self.stack.custos("provider", "retire", "kubernetes", "--key", old, "--force", "--yes")
        self.wait_logged("cp-2", "kubernetes.ready", 2)
        self.restart_server("cp-2")
        self.assert_reads("cp-2")

    def test_4b_no_history_of_the_manual_makes_a_secret_unreadable(self):
        host, names = self.on["cp-1"], ["db"]
        self.stop_server("cp-2")

        def restart_service():
            for name in "cp-1", "cp-2":
                log = (self.on[name].root / "var/log/custos-kubernetes.log").read_text()
                self.on[name].run("systemctl restart custos-kubernetes")
                self.wait_logged(name, "kubernetes.ready", log.count("kubernetes.ready") + 1)

        def restart_program():
            self.restart_server("cp-1")

        def reencrypt():
            restart_program()
            host.run(blocks("Encrypt Kubernetes secrets")[2])

        def write_and_read():
            names.append(f"db-{len(names)}")
            host.run(f"kubectl create secret generic {names[-1]} --from-literal password={SECRET}")
            read = host.run("kubectl get secrets -o jsonpath={.items[*].data.password}").stdout
            self.assertEqual([base64.b64decode(one).decode() for one in read.split()], [SECRET] * len(names))

        self.live_through("kubernetes", restart_service, restart_program, reencrypt, write_and_read)

    def test_5_a_refused_host_reads_only_until_a_restart(self):
        self.stack.custos("host", "quarantine", "cp-1")
        self.boot_another_kernel("cp-2")
        self.restart_server("cp-2", until="/livez/ping")
        self.assertRegex(self.health("cp-2", "/healthz/kms-providers"), "rpc error.*(not attested|agent)")
        self.assert_fails(self.on["cp-2"], READ, "InternalError")
        self.stop_server("cp-2")
        wait_for("the quarantine shows", lambda: "quarantine" in self.health("cp-1", "/readyz/kms-providers"))
        self.assert_reads("cp-1")


if __name__ == "__main__":
    main(programs)
