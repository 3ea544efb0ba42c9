# Lets every machine of the inventory join Custos. The token comes from `custos host join-token`.
- name: Join Custos
  hosts: all
  become: true
  roles:
    - custos_host
