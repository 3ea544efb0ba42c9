#cloud-config
# Installs the agent and joins Custos at the first boot. Replace REPOSITORY-URL, REPOSITORY-KEY (the
# output of `gpg --armor --export`, each line indented) and HOST-TOKEN.
#
# Many clouds let every local user read the user data. Create the token with no more --uses and
# --life-seconds than you need, and revoke it when the machines have joined.
apt:
  preserve_sources_list: true
  sources:
    custos:
      source: deb [signed-by=$KEY_FILE] REPOSITORY-URL stable main
      key: |
        REPOSITORY-KEY
packages:
  - custos-host
write_files:
  - path: /run/custos-join-token
    permissions: "0600"
    content: HOST-TOKEN
runcmd:
  # Exit code 1 means that the host has joined and waits for an approval. 69 and 75 mean that the
  # coordinator cannot be reached yet.
  - |
    for _ in $(seq 60); do
      status=0
      custos-host join - </run/custos-join-token || status=$?
      case $status in 69 | 75) sleep 5 ;; *) break ;; esac
    done
    rm /run/custos-join-token
    [ $status -le 1 ]
