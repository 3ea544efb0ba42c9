# The token from `custos host join-token`. Keep it in Ansible Vault or pass it in the environment.
custos_join_token: "{{ lookup('ansible.builtin.env', 'CUSTOS_JOIN_TOKEN') }}"

# The machines must have a package repository with these packages.
custos_packages:
  - custos-host

# The join is repeated this often while the coordinator or the nodes cannot be reached.
custos_join_retries: 12

# If this is true, a host that has joined but still needs an approval fails the play.
custos_require_attested: false

# If this is true, hosts that have joined use the token too, and so enter its host group.
custos_join_again: false
