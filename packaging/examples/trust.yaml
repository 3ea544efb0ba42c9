# A trust authority cluster and the trusted cluster that uses it, for one coordinator:
#
#   custos apply -f trust.yaml --dry-run     what would change
#   custos apply -f trust.yaml               change it
#
# Two coordinators have a file each: leave out what the other one has. Names of files are relative
# to this one. The other members are in docs/authority/changes.md.
custos: 1

trust_authority_clusters:
  prod:
    nodes:
      n1: {url: "https://n1.example.org", certificate: {file: ca.crt}}

    # Whom to refuse, whoever vouches for them.
    denials:
      tpm-fail:
        manufacturer: "id:53544D20"
        firmware: "id:00490004"
        reason: TPM-FAIL

    # Makers of TPMs. A file may hold several certificates.
    tpm_cas:
      maker:
        certificates: [{file: maker-ca.pem}]
        profile: tcg

    # Single TPMs, by the certificate or the public key of their endorsement key.
    endorsement_keys:
      web-1: {public_key: {file: web-1-ek.pem}}

    # What is not named here keeps its value; with --prune it gets the default.
    settings:
      token_life_s: 14400
      ek_certificate_dates: ek_may_expire

    # What hosts may boot: files of `custos image export`.
    base_images:
      web: {file: web-12.8.custos-image.tgz, audit_only: false}

    host_groups:
      web: {description: Web servers, hosts: ["web-*", proxy1]}

    key_providers:
      disk:
        servers:
          - {name: kms1, host: kms1.example.org}
          - {name: kms2, host: kms2.example.org, port: 5696}
        trusted_peer_certificates: [{file: kms-ca.pem}]
        # Secrets are never in this file, only where they are: {file: …} or {environment: …}.
        username: custos
        password: {environment: KMS_PASSWORD}
        client_certificate: {file: disk.crt}
        private_key: {file: disk.key}
        access: {images: [web], host_groups: [web]}
        rotation: {interval_days: 365}
      # Without key servers: the cluster holds the primary keys.
      lab:
        type: native
        access: {images: [], hosts: [lab-1]}

# Services that trusted clusters may use. `custos services export` of the trust authority's
# coordinator writes this too: services: {file: services.json}
services:
  attestation:
    "n1.example.org:443":
      {trusted_ca: [{file: ca.crt}], group: prod, trust_authority_cluster: prod}
  kms:
    "n1.example.org:443":
      {trusted_ca: [{file: ca.crt}], group: prod, trust_authority_cluster: prod}

trusted_clusters:
  fleet:
    # What its hosts use, by address.
    services:
      attestation: ["n1.example.org:443"]
      kms: ["n1.example.org:443"]
    hosts:
      web-1: {url: "https://web-1.example.org", certificate: {file: web-1.crt}}
