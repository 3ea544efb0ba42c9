- name: Install the agent
  ansible.builtin.package:
    name: "{{ custos_packages }}"

- name: Start the agent
  ansible.builtin.systemd:
    name: custos-host
    enabled: true
    state: started

# Exit code 1 means that the host is not attested.
- name: Read the host's state
  ansible.builtin.command: custos-host status
  register: custos_status
  changed_when: false
  failed_when: custos_status.rc not in [0, 1]

- name: Join the trusted cluster
  when:
    - not ansible_check_mode
    - (custos_status.stdout | from_json).state == "unconfigured" or "host-not-admitted" in custos_status.stdout
      or custos_join_again | bool
  block:
    - name: Check that there is a token
      ansible.builtin.assert:
        that: custos_join_token | length > 0
        fail_msg: There is no token. Set custos_join_token or CUSTOS_JOIN_TOKEN.
        quiet: true

    # The token goes to standard input, so that other users cannot see it in the process list.
    - name: Send the token
      ansible.builtin.command:
        cmd: custos-host join -
        stdin: "{{ custos_join_token }}"
      register: custos_join
      until:
        - custos_join.rc in [0, 1]
        - not ((custos_join.stdout or "{}") | from_json).get("retryable")
      retries: "{{ custos_join_retries }}"
      delay: 5
      changed_when: true
      ignore_errors: true
      failed_when: false
      no_log: true

    # The command prints the host's status only if the host has joined.
    - name: Report a failed join
      ansible.builtin.fail:
        msg: "{{ custos_join.stderr }} {{ custos_join.stdout }}"
      when: custos_join is failed or not custos_join.stdout

- name: Check that the host is attested
  ansible.builtin.command: custos-host attest
  changed_when: false
  when: custos_require_attested | bool
