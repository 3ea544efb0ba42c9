"""Every command of the programs: those that change something as steps of one story, and the others in a
list. A function among the steps prepares the following ones."""

import dataclasses
import enum
import shutil

from machines import TREE
from release.released_site import LAPTOP, SPARE
from stack import wait_for
from walk_site import OUTSIDE, WEB


class Kind(enum.Enum):
    SETS = enum.auto()  # It stores something, and a repetition changes nothing.
    MAKES_NEW = enum.auto()  # It exists to make something new each time.
    MAKES_ONCE = enum.auto()  # It makes a node in an empty folder. A repetition fails, and changes nothing.
    ACTS = enum.auto()  # It stores nothing that the test can see, and neither does a repetition.


@dataclasses.dataclass(frozen=True)
class Step:
    line: str
    consent: str = ""  # The options with which a script agrees, if the change needs that.
    on: str = LAPTOP
    kind: Kind = Kind.SETS
    code: int = 0
    until: str = ""  # This succeeds once the site has finished what the command began.
    shows: str = ""  # Its output is part of the state.
    compares_site: bool = True  # This is false if the site cannot answer before the command.

    @property
    def typed(self):
        return self.line.replace("custos-coordinator ",
                                 "custos-coordinator --config /etc/custos/coordinator.toml ")


YES = "--yes"
N1, N2, N3, WEB_1, WEB_2, WEB_3 = "n1", "n2", "n3", "web-1", "web-2", "web-3"
NODE = "--node https://n1.example.org"
SECRET = "--passphrase-file secret"


def new(line, consent="", **more):
    return Step(line, consent, kind=Kind.MAKES_NEW, **more)


def act(line, consent="", **more):
    return Step(line, consent, kind=Kind.ACTS, **more)


def run(script, on=LAPTOP):
    """Prepares the next steps with a script, which is repeated until it succeeds."""
    def prepare(site):
        attempts = []

        def succeeds():
            attempts.append(site.machines[on].run(script, check=False))
            return attempts[-1].returncode == 0
        try:
            wait_for(script, succeeds)
        finally:
            if attempts[-1].returncode != 0:
                print(attempts[-1].stdout, attempts[-1].stderr)
    return prepare


def give(script, file, *, source=LAPTOP, to):
    """Writes what a script prints into a private file on another machine."""
    def prepare(site):
        target = site.machines[to].home / file
        target.write_text(site.machines[source].run(script).stdout)
        target.chmod(0o600)
    return prepare


def carry(file, source, to):
    return lambda site: shutil.copy(site.machines[source].home / file, site.machines[to].home)


def member(path):
    """Returns the end of a pipe that prints one member of a JSON document."""
    return f"python3 -c 'import json, sys; print(json.load(sys.stdin){path})'"


def remember(words, path, file):
    return run(f"custos --json {words} | {member(path)} > {file}")


def boot(name, kernel, arguments="", firmware=1):
    def prepare(site):
        host = site.booted[name]
        host.power_off()
        host.firmware = firmware
        host.install(kernel, arguments)
        host.measure_boot()
        host.machine.run("systemctl start custos-host")
        run(f"custos host list --refused | grep -w {name}")(site)
    return prepare


def joined(name):
    return (give("custos host join-token", "token", to=name),
            run("custos-host join --token-file token || [ $? = 1 ]", name),
            run(f"custos host list --refused | grep -w {name}"))


def lose_token(device, kind):
    """Deletes the tokens of a bound volume of web-1, and gives that host the ciphertext from the register."""
    newest = 'import json, sys; print(max(json.load(sys.stdin), key=lambda key: key["made"])["id"])'
    tokens = f"cryptsetup luksDump {device} | sed -n 's/^ *\\([0-9]*\\): custos.*/\\1/p'"
    return (run(f"id=$(custos --json key list --kind {kind} | python3 -c '{newest}')\n"
                f"custos key recover $id --out {kind}.ckek"),
            *(carry(f"{kind}.ckek{ending}", LAPTOP, WEB_1) for ending in ("", ".context")),
            run(f"for id in $({tokens}); do cryptsetup token remove --token-id $id {device}; done", WEB_1))


def forgotten(server):
    """Returns a script that succeeds once the coordinator has dropped this server and its services."""
    return ("custos inventory list > known; custos --cluster fleet services list >> known\n"
            f"! grep -w {server} known")


def attested(name):
    return f"custos host attest {name}"


def new_tpm(site):
    host = site.booted[WEB_2]
    host.power_off()
    host.replace_tpm()
    host.measure_boot()
    host.machine.run("systemctl start custos-host")
    run(f"custos host list --refused | grep -w {WEB_2}")(site)


FIRST_STEPS = (
    new("custos init prod --node-key file --secret-file secret", on=N1),  # Each run makes new tokens.
    give("cat secret", "secret", source=N1, to=LAPTOP),
    give("custos admin token lea --role administrator", "token", source=N1, to=LAPTOP),
    Step("custos login token"),
    new("custos host join-token"),
    give("custos host join-token", "token", to=WEB_1),
    Step("custos-host join --token-file token", on=WEB_1, code=1),  # Its boot is not approved yet.
    Step("custos host approve web-1 --as-image web", YES),
    run("custos-host attest", WEB_1),
    Step("custos-host get-key data --format hex --force", on=WEB_1),
    *joined(WEB_2),
    Step("custos host approve web-2", "--yes --trust-tpm", until=attested(WEB_2)),
    *joined(WEB_3),
    run("custos host approve web-3 --yes --trust-tpm && custos host attest web-3"),
    run("custos-host get-key data --format hex", WEB_2),
    run("[ $(custos --json key list | grep -c '\"id\"') = 2 ]"),
)

ON_A_HOST = (
    run("head --bytes 32 /dev/urandom > own.key", WEB_1),
    Step("custos-host put-key --provider disk --ciphertext out/own.ckek --in own.key", on=WEB_1),
    act("custos-host rewrap", on=WEB_1),
    Step("custos-host bind /dev/vdb --password-file phrase", on=WEB_1),
    new("custos-host bind /dev/vdb --password-file phrase --replace", YES, on=WEB_1),
    act("custos-host refresh-volumes", on=WEB_1),
    *lose_token("/dev/vdb", "disk"),
    Step("custos-host restore-volume /dev/vdb --ciphertext disk.ckek", on=WEB_1),
    Step("custos-host unbind /dev/vdb --password-file phrase", on=WEB_1),
    run("custos-host bind /dev/vdb --password-file phrase", WEB_1),
    Step("custos-host unbind /dev/vdb", YES, on=WEB_1),
    Step("custos-host bind-root /dev/vda2 --password-file phrase", on=WEB_1),
    act("custos-host refresh-root", on=WEB_1),
    run("cryptsetup luksDump /dev/vda2 | sed -n '/: custos$/,$s/.*Keyslot: *//p' | sed 1q > slot", WEB_1),
    *lose_token("/dev/vda2", "root"),
    Step("custos-host restore-root /dev/vda2 --ciphertext root.ckek --key-slot $(cat slot)", on=WEB_1),
    Step("custos-host unbind-root /dev/vda2 --password-file phrase", on=WEB_1),
    Step("custos-host software on --no-rebuild", on=WEB_1, shows="ls /etc/apt/apt.conf.d"),
    act("custos-host software upload --if-needed", on=WEB_1),
    Step("custos-host software off --no-rebuild", YES, on=WEB_1, shows="ls /etc/apt/apt.conf.d"),
    new("custos-transit add backups", on=WEB_1),
    Step("custos-transit remove backups", YES, on=WEB_1),
)

BOOTS = (
    lambda site: site.booted[WEB_3].install("6.1.0-2"),
    Step("custos-host announce", on=WEB_3, code=75),  # The next boot waits for approval.
    boot(WEB_3, "6.1.0-2"),
    Step("custos host approve --all", YES, until=attested(WEB_3)),
    boot(WEB_3, "6.1.0-2", "init=/bin/sh"),
    Step("custos host reject web-3 --reason shell"),
    remember("host approve web-3 --dry-run", '[0]["boot"]', "boot"),
    Step("custos host approve web-3", "--yes --boot $(cat boot)", until=attested(WEB_3)),
    Step("custos host approve web-3 --withdraw", YES),
    boot(WEB_3, "6.1.0-1", firmware=2),
    Step("custos image firmware web --from web-3", YES),
    remember("host approve web-3 --dry-run", '[0]["boot"]', "boot"),
    run("custos host approve web-3 --yes --boot $(cat boot) && custos host attest web-3"),
    run("custos image export --host web-2 --name spare --image-version 1 --out spare.tgz"),
    Step("custos image import spare.tgz"),
    Step("custos image retire spare --after-days 30"),
    Step("custos image updates spare on --signer in/maker.crt", YES),
    Step("custos image secure-boot spare --certificate in/maker.crt", YES),
    Step("custos image audit spare on", YES),
    Step("custos image delete spare"),
)

HOSTS = (
    Step("custos host quarantine web-2 --reason stolen"),
    Step("custos host quarantine web-2 off", YES, until=attested(WEB_2)),
    run("custos host quarantine web-2"),
    remember("undo", '[0]["number"]', "number"),
    Step("custos undo $(cat number)", YES, until=attested(WEB_2)),
    Step("custos host-group create web --hosts web-1,web-2"),
    Step("custos host-group set web --add web-3"),
    Step("custos host give-keys web-2 web-3"),
    Step("custos host give-keys web-2 web-3 --undo", YES),
    new_tpm,
    Step("custos host replace-tpm web-2", YES),
    run("custos host approve web-2 --yes --trust-tpm && custos host attest web-2"),
    Step("custos host give-keys web-2 web-1 --move", YES),
    Step("custos host rename web-3 web-4", until=attested("web-4")),
    Step("custos host bind web-9 --ek in/web.pub"),
    Step("custos host forget web-9", YES),
    act("custos host admit web-1"),
    run("custos host join-token --uses 77"),
    run("custos --json join-token list | python3 -c 'import json, sys; print(*(one[\"id\"] for one in "
        "json.load(sys.stdin) if one[\"uses\"] == 77))' > token-id"),
    Step("custos join-token revoke $(cat token-id)", YES),
    Step("custos host remove web-4", YES),
)

TRUST = (
    Step("custos trust add-ca maker --file in/maker.crt"),
    Step("custos trust add-crl maker --file in/maker.crl"),
    Step(f"custos trust fetch-ca http://{OUTSIDE}:8080/issuer.crt"),
    run("mkdir -p makers/Other/RootCA && cp in/other-maker.crt makers/Other/RootCA"),
    Step("custos trust import-cas makers"),
    Step("custos trust add-ek spare --file in/web.pub"),
    Step("custos trust remove spare --kind ek"),
    Step("custos trust deny lost --host web-1", YES),
    Step("custos trust allow lost", YES, until=attested(WEB_1)),
    Step("custos trust settings --token-life-seconds 7200"),
    Step("custos trust settings --open-enrolment true", YES),
    Step("custos trust settings --open-enrolment false"),
    Step("custos software trust debian --keyring in/keyring.asc --codenames stable"),
    Step("custos software distrust debian"),
    Step("custos software add in/tool_1.0_all.deb"),
    Step("custos software ban tool 1.0"),
    Step("custos software unban tool 1.0", YES),
    Step("custos software remove tool 1.0"),
    Step("custos software allow /usr/bin/true"),
    Step("custos software disallow /usr/bin/true"),
    run("custos --json token keys > signing-keys"),
    new("custos token rotate --signs-in-seconds 3600"),
    run("custos --json token keys | grep -o '\"kid\": \"[^\"]*' | cut -d '\"' -f 4 > kids\n"
        "for kid in $(cat kids); do grep -qe $kid signing-keys || echo $kid > kid; done"),
    Step("custos token forget $(cat kid)", YES),
)

PROVIDERS = (
    Step("custos provider create lab --native"),
    run(f"custos backup create {NODE} --out lab.backup --recipient in/web.pub"),
    Step("custos provider confirm-backup lab lab.backup --recipient-key in/web.key"),
    Step("custos provider set lab --claim status=affirming"),
    Step("custos provider set lab --claim status=none", YES),
    Step("custos provider set disk --hosts wbe-1", YES),
    Step("custos provider set disk --hosts none", YES),
    remember("provider show lab", '["custos"]["primary_keys"][0]["id"]', "old-key"),
    new("custos provider rotate lab"),
    new("custos backup create"),
    Step("custos provider retire lab --key $(cat old-key) --force", YES),
    run(f"custos backup create {NODE} --out with-lab.backup --recipient in/web.pub"),
    Step("custos provider delete lab", YES),
    Step("custos backup restore-object with-lab.backup provider/lab --recipient-key in/web.key"),
    remember("key list --search own.ckek", '[0]["id"]', "key"),
    Step("custos key revoke $(cat key) --reason sold", YES),
    Step("custos key unrevoke $(cat key)", YES),
    Step("custos key recover $(cat key) --out out/own.ckek"),
    Step("custos key forget $(cat key)", YES),
    run(f"{TREE}/tests/system/start_kmip_server.sh kmip 5696 > kmip.pid 2>&1", N1),
    Step("custos provider create far --server localhost:5696", on=N1),
    new("custos provider csr far --out far.csr", on=N1),
    run(f"{TREE}/tests/system/make_client_cert.sh kmip far /root/far.csr", N1),
    Step("custos provider client-certificate far --certificate kmip/far.crt", on=N1),
    Step("custos provider trust-server far --certificate kmip/ca.crt", on=N1),
    new("custos provider primary-key far --create", on=N1),
    run("custos provider set far --username custos", N1),
    Step("custos provider password far --file phrase", on=N1),
    run("custos provider delete far --yes", N1),
    run("custos export --out trust.yaml && sed -i 's/token_life_s: 7200/token_life_s: 3600/' trust.yaml"),
    Step("custos apply --file trust.yaml"),
    run("sed -i 's/open_enrolment: false/open_enrolment: true/' trust.yaml"),
    Step("custos apply --file trust.yaml", YES),
    run("custos trust settings --open-enrolment false"),
    Step("custos host-group delete web"),
)

PEOPLE = (
    new("custos admin token ann --role operator"),
    Step("custos admin add bob --role auditor --out-dir out"),
    Step("custos admin remove bob", YES),
    Step("custos admin policy --lapse-days 90"),
    Step("custos admin policy --open-list", YES),
    Step("custos admin close-list", YES),
    Step("custos password --password-file phrase"),
    Step("custos role set readers --privileges Custos.ReadInventory"),
    Step("custos user add eve --roles Auditor --password-file phrase"),
    Step("custos user roles eve --set Auditor,readers"),
    Step("custos role set readers --privileges Custos.ReadInventory,TrustedAdmin.ManageTrustedHosts", YES),
    act("custos user set-password eve --password-file other-phrase", YES),
    new("custos user second-factor eve"),
    Step("custos user remove eve", YES),
    Step("custos role remove readers"),
    Step("custos user require-second-factor on"),
    Step("custos user require-second-factor off", YES),
    Step(f"custos sign-in set {WEB} --client-id custos --group ops=operator --provider-ca in/web.crt"),
    act("custos sign-in log-out"),
    Step("custos sign-in remove", YES),
)

SERVICES = (
    act("custos services remediate"),
    run("custos principal export --file principal.json"),
    Step("custos principal import --file principal.json"),
    run("custos services export --file services.json"),
    Step("custos services follow --stop"),
    Step("custos services register --trust-authority-cluster prod --service-ca in/web.crt "
         "--address n9.example.org:443 --kind kms"),
    run("custos --json services list | python3 -c 'import json, sys; print(*(one[\"service\"] for one in "
        "json.load(sys.stdin) if \"n9.\" in str(one)))' > service"),
    Step("custos services use --service $(cat service) --kind kms"),
    Step("custos services leave $(cat service) --kind kms"),
    Step("custos services forget $(cat service) --kind kms"),
    act("custos services import --file services.json"),
    act("custos services strip", YES),
    Step("custos services follow prod"),
    run("custos services remediate && custos host attest web-1"),
    run("custos --task cluster remediate > task && custos task show $(cat task) | grep SUCCEEDED"),
    act("custos task cancel $(cat task)", code=1),
    Step("custos inventory add-cluster lab --type trusted"),
    Step("custos inventory add-member lab lab-1 --url https://127.0.0.1:1 --certificate in/web.crt", YES,
         shows="custos inventory list"),
    Step("custos inventory remove-member lab lab-1", YES, shows="custos inventory list"),
)

BACKUPS = (
    new("custos backup daily", on=N1, shows="ls /var/backups/custos"),
    run("umask 077; printf '[default]\\naws_access_key_id = a\\naws_secret_access_key = b\\n' > s3.ini"),
    Step("custos backup destination set s3://vault/prod --credentials s3.ini --no-check "
         f"--endpoint {WEB}"),
    Step("custos backup destination remove"),
    act(f"custos backup rehearse /var/backups/custos {SECRET}", on=N1),
    new("custos backup enable --replace --secret-file out/secret", YES),
    give("cat out/secret", "secret", to=SPARE),
    act("custos audit archive /var/lib/custos-node/audit --to archive", on=N1),
)

NODES = "custos --json cluster status --node n1"
THREE_SERVERS = (
    *(one for name in (N2, N3) for one in (give("custos server token", "token", to=name),
                                           run("custos join $(cat token) --node-key file", name))),
    run("[ $(custos --json coordinator list | grep -c '\"votes\": true') = 3 ]"),
    run("custos --cluster fleet services drift"),
)
SERVERS = (
    Step("custos cluster disable", YES, shows="custos trust settings"),
    Step("custos cluster enable", YES),
    act("custos cluster remediate"),
    new(f"custos cluster certificate --name script --role auditor --out-dir out {NODE}"),
    new(f"custos cluster rotate-data-key {NODE}"),
    new(f"custos cluster renew-certificate {NODE}",
        shows="openssl s_client -connect n1.example.org:443 2>&1 | grep -A 5 BEGIN"),
    new("custos cluster token --out out/cluster.token"),
    new("custos server token --out out/server.token"),
    give("custos server token", "token", to=N2),
    Step("custos join $(cat token) --node-key file", on=N2),
    *THREE_SERVERS[2:],
    Step("custos cluster transfer n2", shows=f"{NODES} | grep '\"leader\":'"),
    run("custos cluster transfer n1"),
    act("custos cluster set-address n3.example.org", on=N3),
    act("custos coordinator withdraw-old-keys", YES),
    Step(f"custos cluster use-log etcd {NODE}"),
    Step("custos coordinator use-log etcd"),
    run(f"custos coordinator use-log embedded && custos cluster use-log embedded {NODE}"),
    *(run("systemctl stop custos-coordinator custos-node", name) for name in (N2, N3)),
    Step("custos recover", YES, on=N1, compares_site=False, shows=f"{NODES} | grep cluster_id"),
    Step("custos-coordinator separate", on=N2, shows="ls /var/lib/custos-coordinator"),
    act("custos-coordinator protect-keys file", on=N2),
    run("custos server set-aside --yes", N2),
    Step("custos server set-aside", YES, on=N3, shows="ls /var/lib"),
    *THREE_SERVERS,
    run("systemctl stop custos-coordinator", N3),
    Step("custos coordinator remove n3", YES),
    Step("custos cluster leave --node https://n3.example.org", YES, until=forgotten(N3)),
    run("custos server set-aside --yes", N3),
    give("custos cluster token", "token", to=N3),
    Step("custos cluster join --token-file token --node-name n4 --addresses n3.example.org --node-key file "
         "--data-dir out/n4", on=N3, kind=Kind.MAKES_ONCE),
    Step("custos cluster remove n4", YES),
    Step("custos server remove n2", YES, until=forgotten(N2)),
    run("custos backup daily && tar --create --file backups.tar --directory /var/backups custos", N1),
    carry("backups.tar", N1, SPARE),
    run("tar --extract --file backups.tar", SPARE),
    run("mv .config/custos/context former-login", N1),
    Step("custos login --local", on=N1),
    run(f"custos backup create {NODE} --out cluster.backup --recipient in/web.pub", N1),
    Step("custos backup restore cluster.backup --recipient-key in/web.key --data-dir out/restored "
         "--admin-dir out/restored-admin --node-name n9 --addresses n9.example.org --node-key file",
         "--take-over", on=N1, kind=Kind.MAKES_ONCE),
    Step(f"custos restore custos {SECRET} --node-key file --trial", on=SPARE),
    new("custos cluster rekey", YES),
)

BY_HAND = (
    Step("custos cluster init --name lab --addresses n3.example.org --data-dir out/lab --admin-dir out/admin "
         "--node-key file", on=N3, kind=Kind.MAKES_ONCE),
    new("custos cluster recover --data-dir out/lab --name ann --out-dir out/ann", on=N3),
    new("custos cluster rotate-node-key --data-dir out/lab --node-key file", on=N3),
    Step("custos-coordinator user add eve --roles Auditor --password-file phrase", on=N3, kind=Kind.ACTS),
    act("custos-coordinator user set-password eve --password-file other-phrase", YES, on=N3),
)

STEPS = (*FIRST_STEPS, *ON_A_HOST, *BOOTS, *HOSTS, *TRUST, *PROVIDERS, *PEOPLE, *SERVICES, *BACKUPS, *SERVERS,
         *BY_HAND)

# These need a counterpart or a disaster that the story lacks, so only the named test runs them.
ELSEWHERE = {
    "custos admin unlock": ("coordinator/accepted_keys_test.py", "test_a_stolen_key_file_yields_no_secret"),
    "custos backup watch": ("years/offsite_test.py", "test_the_site_comes_back_from_the_object_store"),
    "custos cluster end-era": ("years/eras_test.py",
                               "test_two_restores_that_do_not_know_of_each_other_are_rivals"),
    "custos-coordinator join": ("coordinator/takeover_site_test.py",
                                "test_only_a_coordinator_of_the_same_side_can_join"),
    "custos-host vm encrypt": ("vm/libvirt_test.py", "test_the_life_of_a_machine"),
}

# These read, or write only the output that was asked for.
STORE_NOTHING = {f"custos {words.strip()}" for words in """
    admin list, audit changes, audit export, audit tail, audit verify, backup destination show,
    backup inspect, backup open-key, backup show, backup verify, cluster status, completion,
    coordinator list, demo, ek verify, eventlog replay, eventlog show, events, evidence verify, export,
    host attest, host list, host show, host status, host verdict, host verdicts, host-group get,
    host-group list, image diff, image explain, image export, image list, image predict, image show,
    image simulate, inventory list, join-token list, key list, key show, kmip decode, kmip ping,
    principal export, provider list, provider retire-check, provider show, provider status, provider why,
    report, role list, role privileges, server list, services drift, services export, services list,
    sign-in show, software list, software packages, software rules, status, task list, task show,
    token inspect, token keys, token verify, trust list, trust show, user list, vcenter import
    """.split(",")}
STORE_NOTHING |= {f"custos-host {words.strip()}" for words in """attest, check-boot, completion, exec,
    inspect, may-start-guests, show-recovery-key, status, token, vm list""".split(",")}
STORE_NOTHING.add("custos-transit list")
# The boot runs these, and they only open or close volumes.
STORE_NOTHING |= {f"custos-host {words.strip()}" for words in """await-approval, check-root, leave-initramfs,
    open-datasets, prepare-initramfs, unlock-root, unlock-volume""".split(",")}
