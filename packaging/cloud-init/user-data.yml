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
  # The join is repeated while the agent, the coordinator or the nodes cannot be reached. It prints
  # the host's status only if the host has joined, even if that host still needs an approval.
  - |
    for _ in $(seq 60); do
      joined=
      status=$(custos-host join - </run/custos-join-token)
      if [ $? -le 1 ] && ! echo "$status" | grep -q '"retryable": *true'; then
        joined=$status
        break
      fi
      sleep 5
    done
    rm /run/custos-join-token
    [ -n "$joined" ]
