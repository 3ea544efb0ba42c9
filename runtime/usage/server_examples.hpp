#pragma once
// The examples of custos-host and custos-coordinator, in the format that examples.cpp describes.

#include <string_view>

namespace custos::runtime::usage {

inline constexpr std::string_view server_examples = R"(
# custos-host get-key
  custos-host get-key data | sha256sum
  custos-host get-key --ciphertext volume.ckek --create --provider disk | cryptsetup luksFormat --key-file - /dev/vdb
  custos-host get-key --ciphertext volume.ckek | cryptsetup open --key-file - /dev/vdb data
# custos-host token
  custos-host token --audience vault | vault write auth/jwt/login role=web jwt=-
# custos-host software
  custos-host software on
# custos-host software on
  custos-host software on
# custos-host software off
  custos-host software off
# custos-host software upload
  custos-host software upload
# custos-transit add
  custos-transit add sops --token-file ~/.vault-token
  custos-transit add vault --host-group vault --replace
# custos-transit remove
  custos-transit remove sops
# custos-transit list
  custos-transit list
# custos-host put-key
  custos-host put-key --provider disk --ciphertext db.ckek --in db.key
# custos-host exec
  custos-host exec --key db=db.ckek -- server --key-file {db}
# custos-host inspect
  custos-host inspect
  custos-host inspect --bundle machine.json
# custos-host status
  custos-host status
# custos-host attest
  custos-host attest
# custos-host join
  custos-host join - < web.token
  custos-host join - --url https://web-1.example.org:8441 < web.token
# custos-host announce
  custos-host announce
# custos-host rewrap
  custos-host rewrap
# custos-host bind
  custos-host bind /dev/vdb
  custos-host bind /dev/vdb --from-clevis
  custos-host bind rpool/guests
# custos-host unbind
  custos-host unbind /dev/vdb
  custos-host unbind rpool/guests
# custos-host open-datasets
  custos-host open-datasets
# custos-host may-start-guests
  custos-host may-start-guests
# custos-host restore-volume
  custos-host restore-volume /dev/vdb --ciphertext data.ckek
# custos-host refresh-volumes
  custos-host refresh-volumes
# custos-host unlock-volume
  custos-host unlock-volume --device /dev/vdb --token-id 0 < metadata.json
# custos-host bind-root
  custos-host bind-root /dev/vda2
  custos-host bind-root /dev/vda2 --recovery-recipient recovery.pub
  custos-host bind-root /dev/vda2 --replace
  custos-host bind-root /dev/vdb1 --key-file /etc/keys/data.key
# custos-host unbind-root
  custos-host unbind-root /dev/vda2
  custos-host unbind-root UUID=0d3c4f0e-6a1b-4c57-9f0a-2b7e5d1c8a34
# custos-host restore-root
  custos-host restore-root /dev/vda2 --ciphertext root.ckek
# custos-host show-recovery-key
  custos-host show-recovery-key /dev/vda2 --recipient-key recovery.key
# custos-host check-boot
  custos-host check-boot
  custos-host check-boot --output json
# custos-host refresh-root
  custos-host refresh-root
# custos-host prepare-initramfs
  custos-host prepare-initramfs > unchecked-mounts
# custos-host unlock-root
  custos-host unlock-root --run-dir /run/custos-root
# custos-host check-root
  custos-host check-root --root-dir /sysroot
# custos-host await-approval
  custos-host await-approval
# custos-host leave-initramfs
  custos-host leave-initramfs
# custos-host vm
  custos-host vm encrypt db-1
  custos-host vm list
# custos-host vm encrypt
  custos-host vm encrypt db-1
  custos-host vm encrypt db-1 --provider databases
# custos-host vm list
  custos-host vm list
# custos-host completion
  source <(custos-host completion bash)
  custos-host completion fish | source
# custos-coordinator join
  custos-coordinator --config /etc/custos/coordinator.toml join https://n1.example.org:8443
# custos-coordinator separate
  custos-coordinator --config /etc/custos/coordinator.toml separate
# custos-coordinator protect-keys
  custos-coordinator --config /etc/custos/coordinator.toml protect-keys tpm
# custos-coordinator user
  custos-coordinator --data-dir /var/lib/custos-coordinator user add alice --roles TrustedAdmin
# custos-coordinator user add
  custos-coordinator --data-dir /var/lib/custos-coordinator user add alice --roles TrustedAdmin
# custos-coordinator user set-password
  custos-coordinator --data-dir /var/lib/custos-coordinator user set-password alice
# )";

} // namespace custos::runtime::usage
