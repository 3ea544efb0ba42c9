#include "runtime/usage/examples.hpp"

#include "runtime/usage/key_examples.hpp"
#include "runtime/usage/server_examples.hpp"

#include <string_view>

namespace custos::runtime::usage {

namespace {

// In the order of `custos --help`: behind # a command, then what to know, then, indented, what to
// type. A command that the program lacks is not shown.
constexpr std::string_view all_examples = R"(
# custos status
  custos status
  custos status --json
  custos status --ignore hosts-away
  custos status --check
# custos cluster
  custos cluster init --name prod --node-name n1 --addresses n1.example.org
  custos cluster token --node https://n1.example.org --out n2.token
  custos cluster status
# custos cluster init
  custos cluster init --name prod --node-name n1 --addresses n1.example.org --admin-dir ~/custos
  custos cluster init --name prod --node-key tpm --node-key-pcrs 7
# custos cluster join
  custos cluster join --token-file n2.token --node-name n2
  custos cluster join --token-file n2.token --replace
# custos cluster end-era
  custos cluster end-era 5f1c0e9a7b3d48c2a6e4f08d1b92c377
# custos cluster recover
  custos cluster recover --data-dir /var/lib/custos-node --name ann --out-dir ~/custos
# custos cluster rotate-node-key
  custos cluster rotate-node-key --data-dir /var/lib/custos-node --node-key tpm
# custos cluster token
  custos cluster token --node https://n1.example.org --out n2.token
# custos cluster certificate
  custos cluster certificate --name ann --role administrator --node https://n1.example.org --out-dir ~/custos
  custos cluster certificate --name bob --role auditor --node https://n1.example.org
# custos cluster status
  custos cluster status
  custos cluster status --node https://n1.example.org
# custos cluster leave
  custos cluster leave --node https://n3.example.org
# custos cluster renew-certificate
  custos cluster renew-certificate --node https://n1.example.org
# custos cluster rotate-data-key
  custos cluster rotate-data-key --node https://n1.example.org
# custos cluster rekey
  custos cluster rekey
  custos cluster rekey --secret-file new-secret
  custos cluster rekey --show
  custos cluster rekey --finish
# custos cluster remove
  custos cluster remove n3
# custos cluster set-address
  custos cluster set-address keys-2.example.org
# custos cluster transfer
  custos cluster transfer n2
# custos cluster enable
  custos cluster enable
# custos cluster disable
  custos cluster disable
# custos cluster remediate
  custos cluster remediate
# custos cluster use-log
  custos cluster use-log etcd --node https://n1.example.org
  custos cluster use-log etcd --recover --node https://n1.example.org
# custos coordinator
  custos coordinator list
# custos coordinator list
  custos coordinator list
# custos coordinator remove
  custos coordinator remove n3
# custos coordinator withdraw-old-keys
  custos coordinator withdraw-old-keys
# custos coordinator use-log
  custos coordinator use-log etcd
# custos restore
  custos restore backups --passphrase-file secret --take-over
  custos restore backups --passphrase-file secret --trial
# custos recover
  custos recover
# custos backup enable
  custos backup enable
  custos backup enable --replace --secret-file new-secret
# custos backup daily
  custos backup daily --keep 30
# custos backup watch
  custos backup watch --keep 20
# custos backup destination
  custos backup destination show
# custos backup destination set
  custos backup destination set s3://backups/prod --credentials s3.ini --endpoint https://s3.example.org
  custos backup destination set sftp://custos@vault.example.org/prod --credentials key --known-hosts hosts
# custos backup destination show
  custos backup destination show
# custos backup destination remove
  custos backup destination remove
# custos backup rehearse
  custos backup rehearse --passphrase-file secret
  custos backup rehearse s3://backups/prod --credentials s3.ini --passphrase-file secret
# custos backup open-key
  custos backup open-key backups /dev/sdb2 --passphrase-file secret --out disk.key
# custos server
  custos server remove n3
# custos server remove
  custos server remove n3
# custos server set-aside
  custos server set-aside
# custos inventory
  custos inventory add-cluster prod --type trust-authority
  custos inventory add-member prod n1 --url https://n1.example.org --certificate ca.crt
  custos inventory list
# custos inventory list
  custos inventory list
# custos inventory add-cluster
  custos inventory add-cluster prod --type trust-authority
  custos inventory add-cluster web --type trusted
# custos inventory add-member
  custos inventory add-member prod n1 --url https://n1.example.org --certificate ca.crt
# custos inventory remove-member
  custos inventory remove-member prod n3
# custos services
  custos services register --trust-authority-cluster prod --service-ca ca.crt --address n1.example.org:443
  custos services use --trust-authority-cluster prod
  custos services drift
# custos services register
  custos services register --trust-authority-cluster prod --service-ca ca.crt --address n1.example.org:443 --address n2.example.org:443
# custos services follow
  custos services follow prod
  custos services follow --stop
# custos services use
  custos services use --trust-authority-cluster prod
# custos services list
  custos services list
# custos services forget
  custos services list
  custos services forget ID --kind kms
# custos services drift
  custos services drift
  custos services drift --deep
# custos services remediate
  custos services remediate
  custos services remediate --host web-1
# custos services strip
  custos services strip
# custos services leave
  custos services list
  custos services leave ID --kind attestation
# custos services export
  custos services export --file services.json
# custos services import
  custos services import --file services.json
  custos services import --from-coordinator https://blue.example.org --from-ca blue-ca.pem --from-cert blue.crt --from-key blue.key
# custos task
  custos --task cluster remediate
  custos task list
  custos task show ID
# custos task list
  custos task list
# custos task show
  custos task show ID --json
# custos task cancel
  custos task cancel ID
# custos host
  custos host join-token --out web.token
  custos host list --refused
  custos host verdict web-1
# custos host list
  custos host list
  custos host list --refused
  custos host list --boot-problems
  custos host list --limit 100
  custos host list --without kernel=6.1.0-18
  custos host list --with argument=apparmor=0
# custos host show
  custos host show web-1
# custos host status
  custos host status
# custos host verdicts
  custos host verdicts
# custos host join-token
  custos host join-token --out web.token
  custos host join-token --uses 20 --life-seconds 86400 --out rack.token
# custos host remove
  custos host remove web-1
# custos host verdict
  custos host verdict web-1
# custos host approve
  custos host approve
  custos host approve db-3 --like
  custos host approve db-3 --boot 8f14e45fceea167a5a36dedd4bea2543 --yes
  custos host approve web-1 --as-image web --like
# custos host reject
  custos host reject db-3 --reason "nobody has updated this host"
# custos host attest
  custos host attest web-1
# custos host forget
  custos host forget web-1
  custos host attest web-1
# custos host bind
  custos host bind web-1 --ek web-1-ek.der
  custos host bind --list fleet.csv
# custos host quarantine
  custos host quarantine web-1 --reason 'stolen in May'
  custos host quarantine web-1 off
  custos host quarantine web-1 on --nodes https://n1.example.org
# custos host rename
  custos host rename web-1 web-01
# custos host replace-tpm
  custos host replace-tpm web-1
# custos host give-keys
  custos host give-keys web-1 web-2
  custos host give-keys web-1 web-2 --undo
# custos host admit
  custos host admit web-1
# custos trust
  custos trust add-ca maker --file maker-ca.pem
  custos trust deny stolen --ek ek.pem --reason stolen
  custos trust list
# custos trust fetch-ca
  custos trust fetch-ca https://pki.example.org/issuing-ca.crt
# custos trust add-ca
  custos trust add-ca maker --file maker-ca.pem
  custos trust add-ca maker --file maker-ca.pem --crl maker.crl
# custos trust import-cas
  cabextract -d makers TrustedTpm.cab
  custos trust import-cas makers --makers Infineon,STMicro
# custos trust add-ek
  custos trust add-ek web-1 --file web-1-ek.pem
# custos trust list
  custos trust list
# custos trust show
  custos trust show maker
  custos trust show web-1 --kind ek
# custos trust remove
  custos trust remove maker
  custos trust remove web-1 --kind ek
# custos trust deny
  custos trust deny stolen --ek ek.pem --reason 'stolen in May'
  custos trust deny lost --host web-1
  custos trust deny old-firmware --manufacturer STM --firmware id:0007
# custos trust allow
  custos trust allow stolen
# custos trust add-crl
  custos trust add-crl maker --file maker.crl
# custos trust settings
  custos trust settings
  custos trust settings --require-crls true --audit-only clock
# custos image
  custos image export --name web --image-version 12.8
  custos image import web-12.8.custos-image.tgz
  custos image explain web-1
# custos image export
  custos image export --name web --image-version 12.8
  custos image export --name web --event-log web-1.bin --event-log web-2.bin
# custos image predict
  custos image predict web --image-version 12.9 --package linux-image-6.1.0-42-amd64.deb
# custos image updates
  custos image updates web on --signer debian.pem
# custos image secure-boot
  custos image secure-boot web --certificate uefi-ca-2023.crt --revocations
# custos image firmware
  custos image firmware web
  custos image firmware web --from web-1
  custos image firmware web --withdraw 5c1e09a7b3d2
  custos image firmware web --approve 5c1e09a7b3d2
# custos image retire
  custos image retire web --after-days 30
# custos image import
  custos image import web-12.8.custos-image.tgz
  custos image import web-12.8.custos-image.tgz --keep 3 --trusted-key images.pub
# custos image list
  custos image list
# custos image show
  custos image show web
  custos image show web 12.8 --json
# custos image explain
  custos image explain web-1
  custos image explain --event-log web-1.bin web-12.8.custos-image.tgz
# custos image diff
  custos image diff web-12.8 web-12.9
  custos image diff web web-12.9.custos-image.tgz
# custos image simulate
  custos image simulate --remove web-12.8
  custos image simulate --add web-12.9.custos-image.tgz --settings require_crls=true
# custos image audit
  custos image audit web-12.9 on
  custos image audit web-12.9 off
# custos image delete
  custos image simulate --remove web-12.8
  custos image delete web 12.8
# custos provider
  custos provider create disk --server kms1.example.org:5696
  custos provider trust-server disk
  custos provider status disk
# custos provider create
  custos provider create disk --server kms1.example.org:5696,kms2.example.org:5696
  custos provider create lab --native --host-pattern 'web-*' --rotation-days 90
# custos provider set
  custos provider set disk --claim secure_boot=true --claim status=affirming
  custos provider set disk --calls-per-second 5 --burst 20 --grace-seconds 0
  custos provider set disk --images none --rotation-days 365
# custos provider list
  custos provider list
# custos provider show
  custos provider show disk
# custos provider delete
  custos provider delete disk
# custos provider status
  custos provider status disk
# custos provider csr
  custos provider csr disk --out disk.csr
# custos provider client-certificate
If the provider already has a certificate, a new one becomes its next certificate. Nodes use
that as soon as every key server accepts it.
  custos provider client-certificate disk --generate --out next.crt
  custos provider status disk
  custos provider client-certificate disk --promote
# custos provider trust-server
  custos provider trust-server disk
  custos provider trust-server disk --certificate kms-ca.pem --replace
# custos provider password
  custos provider password disk --file password
# custos provider primary-key
  custos provider primary-key disk --create
  custos provider primary-key disk --id 42
# custos provider rotate
  custos provider rotate disk
# custos provider retire
  custos provider retire-check lab
  custos provider retire lab --key ID
# custos provider confirm-backup
  custos backup create --node https://n1.example.org --out prod.custos-backup --recipient backup.pub
  custos provider confirm-backup lab prod.custos-backup --recipient-key backup.key
# custos provider retire-check
  custos provider retire-check disk --days 90
# custos provider why
  custos provider why disk web-1
# custos software
  custos software trust debian --keyring debian.gpg --codenames trixie
  custos software list
# custos software list
  custos software list
  custos software list --package xz-utils --package-version 5.6.0-0.2
# custos software rules
  custos software rules
# custos software packages
  custos software packages openssl
# custos software trust
  custos software trust debian --keyring debian.gpg --codenames trixie
# custos software distrust
  custos software distrust debian
# custos software add
  custos software add our-app_1.4_amd64.deb
# custos software remove
  custos software remove our-app 1.3
# custos software allow
  custos software allow web-2:/etc/cron.daily/logrotate --group web
  custos software allow ./nightly-report
# custos software disallow
  custos software disallow /etc/cron.daily/logrotate
# custos software ban
  custos software ban xz-utils 5.6.0-0.2
# custos software unban
  custos software unban xz-utils 5.6.0-0.2
# custos host-group
  custos host-group create web --hosts 'web-*',proxy1
  custos provider set disk --host-groups web
# custos host-group create
  custos host-group create web --hosts 'web-*',proxy1
  custos provider set disk --host-groups web
# custos host-group set
  custos host-group set web --add proxy2
  custos host-group set web --hosts 'web-*'
# custos host-group list
  custos host-group list
# custos host-group get
  custos host-group get web
# custos host-group delete
  custos host-group delete web
# custos eventlog
  custos eventlog show /sys/kernel/security/tpm0/binary_bios_measurements
# custos eventlog replay
  custos eventlog replay web-1.bin --json
# custos eventlog show
  custos eventlog show web-1.bin
  custos eventlog show /sys/kernel/security/tpm0/binary_bios_measurements --os-log /run/log/systemd/tpm2-measure.log
# custos evidence
  custos evidence verify --ak ak.pem --attest quote.bin --signature quote.sig --nonce 9009
# custos evidence verify
  custos evidence verify --ak ak.tpmt --attest quote.bin --signature quote.sig --nonce 9009 --pcrs pcrs.json --eventlog web-1.bin
# custos ek
  custos ek verify --cert ek.der --ca /etc/tpm-cas
# custos ek verify
  custos ek verify --cert ek.der --ca /etc/tpm-cas
  custos ek verify --cert ek.der --ca /etc/tpm-cas --crl maker.crl --require-crls
# custos kmip
  custos kmip ping kms1.example.org --cert disk.crt --key disk.key --ca kms-ca.pem
  custos kmip decode session.ttlv
# custos kmip decode
Exit codes: 0 shown, 65 malformed (the error names the offset), 66 file not found.
  custos kmip decode session.ttlv
  custos kmip decode - --json < response.bin
  custos kmip decode session.ttlv --reencode
# custos kmip ping
--cert and --key are yours for the key server, --ca is whom you trust.
Exit codes: 0 all is well, 69 not reached, 77 trust or password refused, 1 key refused.
  custos kmip ping kms1.example.org --cert disk.crt --key disk.key --ca kms-ca.pem
  custos kmip ping kms1.example.org:5696 --cert disk.crt --key disk.key --ca kms-ca.pem --key-id 7 --json
# custos token
  custos token keys
  custos token rotate
  custos token inspect token.jwt
# custos token inspect
  custos token inspect token.jwt
# custos token verify
  custos token verify token.jwt --issuer https://n1.example.org --ca ca.crt --audience custos-keys
  custos token verify token.jwt --jwks keys.json
# custos token rotate
  custos token rotate
  custos token rotate --algorithm PS256 --signs-in-seconds 3600
# custos token keys
  custos token keys
# custos token forget
  custos token keys
  custos token forget KID
# custos backup
  custos backup create --node https://n1.example.org --out prod.custos-backup --recipient backup.pub
  custos backup verify prod.custos-backup --recipient-key backup.key
# custos backup create
  custos backup create
  custos backup create --node https://n1.example.org --out prod.custos-backup --recipient backup.pub
  custos backup create --from-coordinator --out coordinator.custos-backup --passphrase-file passphrase
# custos backup inspect
  custos backup inspect prod.custos-backup
# custos backup verify
  custos backup verify prod.custos-backup --recipient-key backup.key
# custos backup show
  custos backup show prod.custos-backup --recipient-key backup.key
# custos backup restore
  custos backup restore prod.custos-backup --recipient-key backup.key --data-dir /var/lib/custos-node --admin-dir ~/custos --take-over
# custos backup restore-object
  custos backup restore-object prod.custos-backup provider/disk --recipient-key backup.key
# custos principal
  custos principal export --file principal.json
  custos principal import --file principal.json
# custos principal export
  custos principal export --file principal.json
# custos principal import
  custos principal import --file principal.json --alias blue
# custos apply
  custos apply -f trust.yaml --dry-run
  custos apply -f trust.yaml --prune
# custos undo
  custos undo
  custos undo 12
# custos export
  custos export -o trust.yaml
# custos vcenter
  custos vcenter import --from https://vcenter.example.org --from-ca vmca.pem --from-user administrator@vsphere.local -o trust.yaml
  custos apply -f trust.yaml --dry-run
# custos vcenter import
  custos vcenter import --from https://vcenter.example.org --from-ca vmca.pem --from-user administrator@vsphere.local -o trust.yaml
  custos vcenter import --from https://vcenter.example.org --from-fingerprint SHA256 --from-user administrator@vsphere.local --cluster prod
# custos user
  custos user add alice --roles Auditor
  custos user list
# custos user add
  custos user add alice --roles Auditor
# custos user set-password
  custos user set-password alice
# custos user roles
  custos user roles alice --set Auditor,images
# custos user list
  custos user list
# custos user remove
  custos user remove alice
# custos role
  custos role set images --privileges Custos.ReadInventory,TrustedAdmin.ConfigureHostMetadata
  custos user roles alice --set images
# custos role list
  custos role list
# custos role set
  custos role set images --privileges Custos.ReadInventory,TrustedAdmin.ConfigureHostMetadata
# custos role remove
  custos role remove images
# custos admin
  custos admin add ann --role operator
  custos admin list
# custos admin add
  custos admin add ann --role administrator --out-dir ~/custos
  custos admin add bob --role auditor
# custos admin token
  custos admin token ann --role operator
# custos admin list
  custos admin list
# custos admin remove
  custos admin remove ann
  custos admin remove ann --key-id 3f9c01d27ab4
# custos server list
  custos server list
# custos server token
  custos server token
# custos sign-in
  custos sign-in show
# custos sign-in set
  custos sign-in set https://id.example.org --client-id custos --client-secret-file secret --group ops=operator
# custos sign-in show
  custos sign-in show
# custos sign-in log-out
  custos sign-in log-out
# custos sign-in remove
  custos sign-in remove
# custos admin close-list
  custos admin close-list
# custos admin policy
  custos admin policy --lapse-days 90
  custos admin policy --second-factor on
# custos admin unlock
  custos admin unlock 123456
# custos audit
  custos audit tail --all-nodes --follow
  custos audit verify --node https://n1.example.org
# custos audit tail
  custos audit tail --actor web-1
  custos audit tail --all-nodes --follow
  custos audit tail --node https://n1.example.org --action 'key.*' --lines 50
# custos audit verify
  custos audit verify
  custos audit verify --log n2
  custos audit verify /srv/audit/n1 /var/lib/custos-node/audit --trust ca.pem
  custos audit verify --node https://n1.example.org --save-checkpoint n1.jws
  custos audit verify --node https://n1.example.org --checkpoint n1.jws --save-checkpoint n1.jws
# custos audit archive
  custos audit archive /var/lib/custos-node/audit --to /srv/audit/n1
# custos audit export
  custos audit export --since 2026-01-01 --until 2026-02-01 > january.jsonl
  custos audit export --since 2026-01-01 --until 2026-02-01 --format csv > january.csv
# custos audit changes
  custos audit changes
  custos audit changes --since yesterday
# custos report
  custos report --since "90 days" -o report.html
  custos report --since 2026-01-01 --until 2026-04-01 --format csv > q1.csv
# custos events
  custos events --follow
  custos events --json
# custos demo
Needs no TPM, no root access and no configuration, and removes all its files at the end.
  custos demo
  custos demo --keep
# custos completion
  source <(custos completion bash)
  custos completion fish | source
# custos init
Run it as root on the first server. Repeat it after a failure, or to get new tokens.
  custos init prod
  custos --json init prod --secret-file -
  custos init prod --address 192.0.2.10 --node-key file
# custos join
  custos join TOKEN
# custos login
  custos login TOKEN
  custos login --local
  custos --site lab login lab.token
# custos password
  custos password
  custos password --second-factor
# custos user second-factor
  custos user second-factor alice
# custos user require-second-factor
  custos user require-second-factor on
# custos role privileges
  custos role privileges
# custos join-token
  custos join-token list
# custos join-token list
  custos join-token list
# custos join-token revoke
  custos join-token revoke 3f9a1c0b7d2e4f58
# )";

void add_below(CLI::App& app, const std::string& path) {
  for (auto* const c : app.get_subcommands({})) {
    const auto command = path + " " + c->get_name();
    c->footer(examples_of(command));
    add_below(*c, command);
  }
}

} // namespace

std::string examples_of(const std::string& command) {
  const auto heading = "\n# " + command + "\n";
  const auto text = command.starts_with("custos-")      ? server_examples
                    : command.starts_with("custos key") ? key_examples
                                                        : all_examples;
  const auto found = text.find(heading);
  if (found == std::string_view::npos)
    return "";
  const auto begin = found + heading.size();
  std::string out(text.substr(begin, text.find("\n# ", begin) - begin));
  const auto first = out.starts_with("  ") ? 0 : out.find("\n  ") + 1;
  return out.insert(first, first == 0 ? "Examples:\n" : "\nExamples:\n");
}

void add_examples(CLI::App& app) {
  add_below(app, app.get_name());
}

} // namespace custos::runtime::usage
